# Prometheus alerts for oncegate. Load this file with rule_files in prometheus.yml.
#
# Alerts with `severity: page` need immediate attention, because events are being rejected,
# delayed or lost. Alerts with `severity: ticket` can wait.
#
# Each alert has a runbook_url and a dashboard_url. By default, they point to the Debian
# package's copy of docs/guides/runbook.md and to 127.0.0.1:9181. To change them, set the
# external labels oncegate_docs (the URL of the docs folder) and oncegate_dashboard (your
# admin_url) in prometheus.yml.
#
# The `instance` label identifies a replica. The `job` and `namespace` labels identify an
# app. Only the leader replica reports claim counts.
#
# Some rules also check a counter's absolute value shortly after startup, because increase()
# misses a counter that is already 1 at the first scrape.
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
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatedown'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

      # This covers every failure in `oncegate status` that has no alert of its own below.
      - alert: OncegateNeedsAttention
        expr: |
          max by (job, namespace, route, kind) (oncegate_failing{kind!~"store|bypassed|public_url|signatures|rejected|dead|inbox|inbox_full|queue"}) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "oncegate reports the failure '{{ $labels.kind }}'{{ with $labels.route }} on {{ . }}{{ end }}. Run `oncegate status`."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateneedsattention'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/'

      - alert: OncegateBypassed
        expr: max by (job, namespace, route) (oncegate_failing{kind="bypassed"}) > 0
        labels: {severity: page}
        annotations:
          summary: "Requests for {{ $labels.route }} can bypass oncegate, so duplicates can reach the app."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatebypassed'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateProbeFailing
        expr: min by (job, namespace, route) (oncegate_probes{responder="none"}) > 0
        for: 20m
        labels: {severity: ticket}
        annotations:
          summary: "The public URL of {{ $labels.route }} does not respond to probes, so a bypass would go unnoticed."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateprobefailing'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateStoreUnavailable
        # The last condition detects a full store that accepts some writes but no new claims.
        expr: |
          min by (job, namespace, instance) (oncegate_store_up) == 0
            or min by (job, namespace, instance) (oncegate_store_usable) == 0
            or (sum by (job, namespace, instance) (increase(oncegate_deliveries_total{result=~"unavailable|unclaimed"}[2m]))
                > sum by (job, namespace, instance) (increase(oncegate_deliveries_total{result=~"fresh|accepted"}[2m]))
              and sum by (job, namespace, instance) (increase(oncegate_store_errors_total[2m])) > 0
              and sum by (job, namespace, instance) (increase(oncegate_store_errors_total[2m] offset 2m)) > 0)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot use its store. Webhooks are being rejected or forwarded without a claim."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatestoreunavailable'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

      - alert: OncegateUnknownTooLong
        expr: |
          max by (job, namespace, scope) (oncegate_unknown_oldest_seconds) > 1800
            or max by (job, namespace, scope) (min_over_time(oncegate_claims{scope="_OTHER",state="unknown"}[30m])) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "An event in {{ $labels.scope }} has had an unknown outcome for over 30 minutes. Check whether it took effect."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunknowntoolong'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/events?status=unknown,held&sort=deadline&scope={{ $labels.scope | urlquery }}'

      - alert: OncegateUnfinished
        expr: max by (job, namespace, scope) (oncegate_unfinished_claims) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} events in {{ $labels.scope }} are not done, and their sender has stopped retrying."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunfinished'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/waiting?scope={{ $labels.scope | urlquery }}'

      - alert: OncegatePossibleSecondRun
        expr: |
          sum by (job, namespace, scope) (increase(oncegate_possible_second_runs_total[15m])) > 0
            or sum by (job, namespace, scope) (oncegate_possible_second_runs_total and on (job, instance) time() - process_start_time_seconds < 900) > 0
        labels: {severity: ticket}
        annotations:
          summary: "An event in {{ $labels.scope }} was retried after an unknown outcome. Check whether it took effect twice."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatepossiblesecondrun'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/report?within=24h'

      - alert: OncegateAppFailing
        expr: |
          sum by (job, namespace, route) (rate(oncegate_deliveries_total{result=~"failed|unreached|unknown"}[10m]))
            > 0.2 * sum by (job, namespace, route) (rate(oncegate_deliveries_total{result=~"fresh|failed|unreached|unknown"}[10m]))
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "Over 20% of the attempts on {{ $labels.route }} fail or do not reach the app."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateappfailing'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/events?status=unknown,held,failed&route={{ $labels.route | urlquery }}'

      - alert: OncegateUnverified
        expr: max by (job, namespace, route) (oncegate_failing{kind="signatures"}) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Signatures on {{ $labels.route }} are failing, and none succeed. The secret may have changed."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunverified'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/rejected?route={{ $labels.route | urlquery }}'

      - alert: OncegateRejected
        expr: max by (job, namespace, route) (oncegate_failing{kind="rejected"}) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Verified deliveries on {{ $labels.route }} were rejected. Run `oncegate status --rejected`."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegaterejected'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/rejected?route={{ $labels.route | urlquery }}'

      - alert: OncegateMismatch
        expr: |
          sum by (job, namespace, route) (increase(oncegate_payload_mismatches_total[1h])) > 0
            or sum by (job, namespace, route) (oncegate_payload_mismatches_total and on (job, instance) time() - process_start_time_seconds < 3600) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Deliveries on {{ $labels.route }} reused an event key with a different payload. Check that the key is a unique event ID."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatemismatch'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/rejected?route={{ $labels.route | urlquery }}'

      - alert: OncegateOlderHeld
        expr: sum by (job, namespace, route) (increase(oncegate_order_exceptions_total{result="older_held"}[1h])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "An event on {{ $labels.route }} is held because a newer event for the same object has already taken effect."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateolderheld'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/waiting?route={{ $labels.route | urlquery }}'

      - alert: OncegateOverload
        expr: sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="overload"}[5m])) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Deliveries on {{ $labels.route }} are being rejected because too many are in progress."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateoverload'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/rejected?route={{ $labels.route | urlquery }}'

      # Any unauthenticated client can trigger this alert, so it does not page.
      - alert: OncegateUnread
        expr: sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="unread"}[5m])) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Deliveries on {{ $labels.route }} are being rejected because they arrive faster than oncegate can verify them."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunread'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/rejected?route={{ $labels.route | urlquery }}'

      - alert: OncegateUnclaimed
        expr: |
          sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="unclaimed"}[15m])) > 0
            or sum by (job, namespace, route) (oncegate_deliveries_total{result="unclaimed"} and on (job, instance) time() - process_start_time_seconds < 900) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Deliveries on {{ $labels.route }} were forwarded without a claim and may have run twice."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunclaimed'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateNoDeliveries
        expr: |
          sum by (job, namespace, route) (increase(oncegate_deliveries_total{by="",result!~"unverified|malformed"}[1d])) == 0
            and sum by (job, namespace, route) (increase(oncegate_deliveries_total{by="",result!~"unverified|malformed"}[7d] offset 1d)) > 100
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.route }} has received no valid deliveries for a day. The provider may have disabled the endpoint."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatenodeliveries'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateLateDuplicates
        expr: |
          sum by (job, namespace, route) (increase(oncegate_duplicate_age_seconds_count[1d]))
            - sum by (job, namespace, route) (increase(oncegate_duplicate_age_seconds_bucket{le=~"86400([.]0)?"}[1d])) > 20
        labels: {severity: ticket}
        annotations:
          summary: "Duplicates on {{ $labels.route }} are arriving more than a day after the first delivery."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatelateduplicates'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateSlowApp
        expr: sum by (job, namespace, route) (increase(oncegate_slow_responses_total[30m])) > 5
        labels: {severity: ticket}
        annotations:
          summary: "The app responds on {{ $labels.route }} after the sender has timed out, which causes duplicates."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateslowapp'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateInboxFilling
        expr: |
          max by (job, namespace, scope) (sum without (state) (oncegate_inbox_events) / oncegate_inbox_events_limit) >= 0.8
            or max by (job, namespace, scope) (oncegate_inbox_size_bytes / oncegate_inbox_size_limit_bytes) >= 0.8
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The inbox of {{ $labels.scope }} is {{ $value | humanizePercentage }} full. A full inbox rejects new events."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxfilling'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateInboxMostlyDead
        expr: max by (job, namespace, scope) (oncegate_inbox_events{state="dead"} / ignoring (state) oncegate_inbox_events_limit) > 0.5
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Dead events fill over half of the inbox of {{ $labels.scope }}. Retry or discard them."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxmostlydead'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/waiting?status=dead&scope={{ $labels.scope | urlquery }}'

      - alert: OncegateInboxDead
        expr: max by (job, namespace, scope) (oncegate_inbox_events{state="dead"}) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The inbox has stopped retrying {{ $value }} events in {{ $labels.scope }}, and their sender will not resend them."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxdead'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/waiting?status=dead&scope={{ $labels.scope | urlquery }}'

      - alert: OncegateInboxBehind
        expr: |
          max by (job, namespace, scope) (oncegate_inbox_overdue_seconds) > 900
            unless max by (job, namespace, scope) (oncegate_inbox_paused + oncegate_inbox_breaker_open) > 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "An event in {{ $labels.scope }} has been waiting for a worker for {{ $value | humanizeDuration }}."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxbehind'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateInboxBreakerOpen
        expr: |
          max by (job, namespace, scope) (oncegate_inbox_breaker_open) == 1
            and max by (job, namespace, scope) (oncegate_inbox_events{state!="dead"}) > 0
            unless max by (job, namespace, scope) (oncegate_inbox_paused) == 1
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "The app is failing for all events in {{ $labels.scope }}. They are waiting in the inbox."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxbreakeropen'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateInboxPaused
        expr: max by (job, namespace, scope) (oncegate_inbox_paused + oncegate_inbox_draining) > 0
        for: 1h
        labels: {severity: page}
        annotations:
          summary: "The inbox of {{ $labels.scope }} has been paused or draining for an hour."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxpaused'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateInboxUnrouted
        expr: min by (job, namespace) (oncegate_inbox_unrouted) > 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} inbox events cannot be delivered because no route uses their scope."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxunrouted'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateOutOfOrder
        expr: |
          sum by (job, namespace, scope) (increase(oncegate_inbox_out_of_order_total[30m])) > 0
            or sum by (job, namespace, object) (increase(oncegate_object_locks_total{holder="delivery",result=~"bypassed|lost"}[30m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Events in {{ or $labels.scope $labels.object }} ran out of order, or concurrently for the same object."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateoutoforder'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/objects'

      - alert: OncegateOrderUnreadable
        expr: sum by (job, namespace, route, result) (increase(oncegate_order_exceptions_total{result=~"unstamped|too_many_objects"}[30m])) > 5
        labels: {severity: ticket}
        annotations:
          summary: "The ordering rules cannot be applied to some deliveries on {{ $labels.route }}: {{ $labels.result }}."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateorderunreadable'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegatePendingWrites
        expr: max by (job, namespace, instance) (oncegate_journal_depth) > 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} writes waiting for the store. Do not delete its state directory."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatependingwrites'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

      - alert: OncegateJournalBroken
        expr: |
          sum by (job, namespace, instance) (increase(oncegate_journal_errors_total[15m])) > 0
            or sum by (job, namespace, instance) (oncegate_journal_errors_total and on (job, instance) time() - process_start_time_seconds < 900) > 0
            or sum by (job, namespace, instance) (oncegate_journal_errors_total and on (job, instance) min_over_time(oncegate_journal_depth[10m]) > 0) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot save its pending writes to disk. Do not stop it."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatejournalbroken'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

      - alert: OncegateLeasesExpired
        expr: |
          sum by (job, namespace, scope) (increase(oncegate_expired_leases_total[30m])) > 0
            or sum by (job, namespace, scope) (increase(oncegate_fenced_writes_total[30m])) > 0
            or sum by (job, namespace, scope) (oncegate_expired_leases_total and on (job, instance) time() - process_start_time_seconds < 1800) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Leases in {{ $labels.scope }} expired because a process crashed, stalled or lost its store connection."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateleasesexpired'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/events?status=unknown,held&cause=expired'

      - alert: OncegateStoreSlow
        expr: |
          histogram_quantile(0.99, sum by (job, namespace, le, op) (rate(oncegate_store_round_trip_duration_seconds_bucket[10m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Over 1% of the store's {{ $labels.op }} requests take more than half a second."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatestoreslow'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

      - alert: OncegateBackgroundFailing
        expr: sum by (job, namespace, instance) (increase(oncegate_background_errors_total[15m])) > 3
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Background maintenance is failing on {{ $labels.instance }}, so expired leases and records are not cleaned up."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatebackgroundfailing'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

      - alert: OncegatePurgeStalled
        expr: |
          time() - max by (job, namespace) (oncegate_purge_last_success_timestamp_seconds) > 3600
            or time() - max by (job, namespace, instance) (oncegate_delivery_log_purge_last_success_timestamp_seconds) > 3600
            or (max by (job, namespace) (oncegate_records_past_retention) > 10000
              and max by (job, namespace) (oncegate_records_past_retention) > 0.2 * sum by (job, namespace) (oncegate_claims))
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }} is not deleting expired records fast enough, so its store is growing."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatepurgestalled'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

      - alert: OncegateWitnessInconclusive
        expr: |
          sum by (job, namespace, scope) (increase(oncegate_witness_results_total{result="inconclusive"}[15m])) > 5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The witness for {{ $labels.scope }} is failing or inconclusive, so unknown events are not being resolved."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatewitnessinconclusive'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/events?status=unknown,held&sort=deadline&scope={{ $labels.scope | urlquery }}'

      - alert: OncegateReloadFailed
        expr: sum by (job, namespace, instance) (increase(oncegate_config_reloads_total{result="failed"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} could not reload its configuration and is still using the previous one."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatereloadfailed'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

      - alert: OncegateDeliveryLogDropped
        expr: sum by (job, namespace, instance) (increase(oncegate_delivery_log_dropped_total[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} could not write {{ $value }} deliveries to the delivery log."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatedeliverylogdropped'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/status'

      - alert: OncegateQueueStalled
        expr: |
          max by (job, namespace, queue) (oncegate_queue_state{state=~"disconnected|breaker_open"}) > 0
            or max by (job, namespace, queue) (oncegate_queue_oldest_seconds) > 1800
            or (max by (job, namespace, queue) (oncegate_queue_lag) > 0
              and sum by (job, namespace, queue) (increase(oncegate_queue_messages_total[5m])) == 0)
        for: 15m
        labels: {severity: page}
        annotations:
          summary: "At least one replica has stopped consuming queue {{ $labels.queue }}."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatequeuestalled'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/queues'

      - alert: OncegateQueueBehind
        expr: |
          max by (job, namespace, queue) (oncegate_queue_lag)
            > (sum by (job, namespace, queue) (increase(oncegate_queue_messages_total[30m])) > 0)
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Queue {{ $labels.queue }} has {{ $value }} messages waiting, which is more than 30 minutes of work."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatequeuebehind'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/queues'

      - alert: OncegateQueueDeadLetters
        expr: |
          sum by (job, namespace, queue) (increase(oncegate_queue_messages_total{outcome="dead"}[15m])) > 0
            or sum by (job, namespace, queue) (oncegate_queue_messages_total{outcome="dead"} and on (job, instance) time() - process_start_time_seconds < 900) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Messages from queue {{ $labels.queue }} were sent to its dead-letter queue."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatequeuedeadletters'
          dashboard_url: '{{ or $externalLabels.oncegate_dashboard "http://127.0.0.1:9181" }}/queues'
