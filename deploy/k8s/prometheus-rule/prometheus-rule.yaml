# Generated from deploy/prometheus/oncegate.rules.yml by: go test ./deploy/k8s -update
#
# The alerts contain Prometheus's templates, so a Helm chart must read this file with .Files.Get.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: oncegate
spec:
  groups:
    - name: oncegate
      rules:
        - alert: OncegateDown
          expr: |
            (group by (job, namespace) (last_over_time(oncegate_build_info[1d]))
                unless group by (job, namespace) (oncegate_build_info))
              or absent(last_over_time(oncegate_build_info[1d]))
          for: 5m
          labels: {severity: page}
          annotations:
            summary: "Prometheus cannot scrape any oncegate replica{{ with $labels.job }} of {{ . }}{{ end }}."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegate-is-not-running'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

        - alert: OncegateStoreUnavailable
          # The last condition detects a full store that accepts some writes but no new claims.
          expr: |
            min by (job, namespace, instance) (oncegate_store_up) == 0
              or min by (job, namespace, instance) (oncegate_store_usable) == 0
              or max by (job, namespace, instance) (min_over_time(oncegate_journal_depth[10m])) > 0
              or (sum by (job, namespace, instance) (increase(oncegate_deliveries_total{result=~"unavailable|unclaimed"}[2m]))
                  > sum by (job, namespace, instance) (increase(oncegate_deliveries_total{result=~"fresh|accepted"}[2m]))
                and sum by (job, namespace, instance) (increase(oncegate_store_errors_total[2m])) > 0
                and sum by (job, namespace, instance) (increase(oncegate_store_errors_total[2m] offset 2m)) > 0)
          for: 2m
          labels: {severity: page}
          annotations:
            summary: "{{ $labels.instance }} cannot use its store. Webhooks are being rejected or forwarded without a claim."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#the-store-is-unreachable-or-its-disk-is-full'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

        - alert: OncegateBypassed
          expr: max by (job, namespace, route) (oncegate_failing{kind="bypassed"}) > 0
          labels: {severity: page}
          annotations:
            summary: "Requests for {{ $labels.route }} can bypass oncegate, so duplicates can reach the app."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegate-is-bypassed'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

        - alert: OncegateUnverified
          expr: max by (job, namespace, route) (oncegate_failing{kind="signatures"}) > 0
          for: 5m
          labels: {severity: page}
          annotations:
            summary: "Signatures on {{ $labels.route }} are failing, and none succeed. The secret may have changed."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#signatures-are-failing'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/rejected?route={{ $labels.route | urlquery }}'

        - alert: OncegateRejected
          expr: max by (job, namespace, route) (oncegate_failing{kind=~"rejected|refused"}) > 0
          labels: {severity: page}
          annotations:
            summary: "Deliveries on {{ $labels.route }} are rejected until you act. Run `oncegate status`."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#verified-deliveries-were-rejected'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/rejected?route={{ $labels.route | urlquery }}'

        - alert: OncegateAppFailing
          expr: max by (job, namespace, route) (oncegate_failing{kind=~"app|errors|agent|retries"}) > 0
          for: 1m
          labels: {severity: page}
          annotations:
            summary: "The app is unreachable or keeps failing on {{ $labels.route }}."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#events-keep-failing'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/events?status=unknown,held,failed&route={{ $labels.route | urlquery }}'

        - alert: OncegateEventsHeld
          expr: max by (job, namespace, route) (oncegate_failing{kind=~"held|dead"}) > 0
          for: 5m
          labels: {severity: page}
          annotations:
            summary: "Events on {{ $labels.route }} are held or dead, and need a decision."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#events-are-held-or-dead'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/waiting'

        - alert: OncegateBacklog
          expr: max by (job, namespace, route) (oncegate_failing{kind=~"inbox|inbox_full|queue"}) > 0
          for: 5m
          labels: {severity: page}
          annotations:
            summary: "The inbox or queue {{ $labels.route }} is behind, stopped or nearly full."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#the-inbox-or-the-queue-is-behind'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/inbox'

        # This covers every failure in `oncegate status` that no alert above reports.
        - alert: OncegateNeedsAttention
          expr: |
            max by (job, namespace, route, kind) (oncegate_failing{kind!~"bypassed|signatures|rejected|refused|app|errors|agent|retries|held|dead|inbox|inbox_full|queue"}) > 0
              unless on (job, namespace) (oncegate_store_up == 0 or oncegate_store_usable == 0)
          for: 5m
          labels: {severity: page}
          annotations:
            summary: "oncegate reports the failure '{{ $labels.kind }}'{{ with $labels.route }} on {{ . }}{{ end }}. Run `oncegate status`."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#runbook'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/'

        # Anyone can forge a rejected delivery, so these warnings never page. Each lasts for a day.
        - alert: OncegateWarning
          expr: max by (job, namespace, route, kind) (oncegate_warning{kind!~"reruns|not_ready"}) > 0
          labels: {severity: ticket}
          annotations:
            summary: "oncegate reports the warning '{{ $labels.kind }}'{{ with $labels.route }} on {{ . }}{{ end }}. Run `oncegate status`."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#runbook'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/'

        # The metric has the warning not_ready only if a route turns browsers away, or has skipped a tenant's copy of an event.
        - alert: OncegateAppMissesRequests
          expr: max by (job, namespace, route) (oncegate_warning{kind="not_ready"}) > 0
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.route }} keeps requests from the app: browsers are sent to its URL, or events arrive at several addresses. Run `oncegate status`."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#runbook'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

        - alert: OncegatePossibleDuplicate
          expr: |
            sum by (job, namespace, scope) (increase(oncegate_possible_second_runs_total[15m])) > 0
              or sum by (job, namespace, scope) (oncegate_possible_second_runs_total and on (job, instance) time() - process_start_time_seconds < 900) > 0
              or sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="unclaimed"}[15m])) > 0
              or sum by (job, namespace, route) (oncegate_deliveries_total{result="unclaimed"} and on (job, instance) time() - process_start_time_seconds < 900) > 0
              or sum by (job, namespace, instance) (increase(oncegate_lost_records_total[15m])) > 0
              or sum by (job, namespace, instance) (oncegate_lost_records_total and on (job, instance) time() - process_start_time_seconds < 900) > 0
          labels: {severity: ticket}
          annotations:
            summary: "An event{{ with or $labels.scope $labels.route }} in {{ . }}{{ end }} may have taken effect twice."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#events-ran-again-or-without-protection'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/events'

        - alert: OncegateMaintenanceFailing
          expr: |
            sum by (job, namespace, instance) (increase(oncegate_config_reloads_total{result="failed"}[1h])) > 0
              or sum by (job, namespace, instance) (increase(oncegate_background_errors_total[5m])) > 0
          for: 15m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.instance }} could not reload its configuration or clean up the store."
            runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#a-reload-or-a-cleanup-failed'
            dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'
