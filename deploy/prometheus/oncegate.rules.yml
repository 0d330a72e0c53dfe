# Alerts for oncegate. Each one's runbook_url leads to what it means and what to
# do: docs/guides/runbook.md. `severity: page` is for what can't wait until the morning:
# events are being refused, lost, or possibly run twice.
#
# The links lead to the Debian package's copy of the runbook. To lead them to a copy
# on the web, name its folder in prometheus.yml:
#
#   global: {external_labels: {oncegate_docs: https://git.example/oncegate/blob/main/docs}}
#
# Each one's page_url leads to its screen of oncegate's page (docs/guides/dashboard.md), through a
# tunnel to 127.0.0.1:9181, or at the external label oncegate_page: your admin_url.
#
# Load it with rule_files in prometheus.yml. A replica is told apart by
# `instance`, an app's oncegates from another's by `job` and, in Kubernetes,
# `namespace`; figures of the store (claims, unfinished, oldest) come from the one
# replica that takes them.
#
# Where a single event is to be told, what a process has counted since its start
# is looked at beside the increase: Prometheus sees none in a counter of a new
# replica that stands at one when it is first scraped.
groups:
  - name: oncegate
    rules:
      - alert: OncegateGone
        expr: |
          (group by (job, namespace) (last_over_time(oncegate_build_info[1d]))
              unless group by (job, namespace) (oncegate_build_info))
            or absent(last_over_time(oncegate_build_info[1d]))
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "No oncegate{{ with $labels.job }} of {{ . }}{{ end }} is scraped any more."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegategone'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/status'

      - alert: OncegateBypassed
        expr: max by (job, namespace, route) (oncegate_probes{responder="other"}) > 0
        labels: {severity: page}
        annotations:
          summary: "Requests for {{ $labels.route }} go round oncegate: duplicates reach the app."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatebypassed'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateProbeUnanswered
        expr: min by (job, namespace, route) (oncegate_probes{responder="none"}) > 0
        for: 20m
        labels: {severity: ticket}
        annotations:
          summary: "The public address of {{ $labels.route }} does not answer oncegate's probes: a way round would not be noticed."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateprobeunanswered'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateStoreOut
        # The last part is for a store that takes some writes, and has no room for new claims.
        expr: |
          min by (job, namespace, instance) (oncegate_store_up) == 0
            or min by (job, namespace, instance) (oncegate_store_fit) == 0
            or (sum by (job, namespace, instance) (increase(oncegate_deliveries_total{result=~"unavailable|unclaimed"}[2m]))
                > sum by (job, namespace, instance) (increase(oncegate_deliveries_total{result=~"fresh|accepted"}[2m]))
              and sum by (job, namespace, instance) (increase(oncegate_store_errors_total[2m])) > 0
              and sum by (job, namespace, instance) (increase(oncegate_store_errors_total[2m] offset 2m)) > 0)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} can't reach its store, can't write to it, or must not use it: webhooks are refused, or forwarded without a claim."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatestoreout'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/status'

      - alert: OncegateUnknownOld
        expr: |
          max by (job, namespace, scope) (oncegate_unknown_oldest_seconds) > 1800
            or max by (job, namespace, scope) (min_over_time(oncegate_claims{scope="_OTHER",state="unknown"}[30m])) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "An event of {{ $labels.scope }} has been unknown for half an hour or longer: it may have had its effect, or not."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunknownold'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/search?state=unknown&sort=deadline&scope={{ $labels.scope | urlquery }}'

      - alert: OncegateUnfinished
        expr: max by (job, namespace, scope) (oncegate_unfinished_claims) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} events of {{ $labels.scope }} are not done, and their sender has given up: nobody will send them again."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunfinished'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/waiting?scope={{ $labels.scope | urlquery }}'

      - alert: OncegatePossibleSecondRun
        expr: |
          sum by (job, namespace, scope) (increase(oncegate_possible_second_runs_total[15m])) > 0
            or sum by (job, namespace, scope) (oncegate_possible_second_runs_total and on (job, instance) time() - process_start_time_seconds < 900) > 0
        labels: {severity: ticket}
        annotations:
          summary: "An event of {{ $labels.scope }} was tried again after an attempt whose outcome is not known: look whether it took effect twice."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatepossiblesecondrun'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/report?within=24h'

      - alert: OncegateAppFailing
        expr: |
          sum by (job, namespace, route) (rate(oncegate_deliveries_total{result=~"failed|unreached|unknown"}[10m]))
            > 0.2 * sum by (job, namespace, route) (rate(oncegate_deliveries_total{result=~"fresh|failed|unreached|unknown"}[10m]))
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "More than a fifth of the attempts on {{ $labels.route }} fail in the app, or don't reach it."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateappfailing'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/search?state=unknown,released&route={{ $labels.route | urlquery }}'

      - alert: OncegateUnverified
        expr: |
          sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="unverified"}[15m])) > 5
            and sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="unverified"}[5m])) > 0
            and sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="unverified"}[5m] offset 7m)) > 0
            and sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="unverified"}[15m]))
              > sum by (job, namespace, route) (increase(oncegate_deliveries_total{result=~"fresh|replay|waited|failed|accepted"}[15m]))
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Most deliveries on {{ $labels.route }} have a signature that does not hold: the secret may have been changed."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunverified'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/refused?route={{ $labels.route | urlquery }}'

      - alert: OncegateUnkeyed
        expr: sum by (job, namespace, route) (increase(oncegate_deliveries_total{result=~"unkeyed|malformed"}[30m])) > 5
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Verified deliveries on {{ $labels.route }} have no usable event key: the provider may have changed its format."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunkeyed'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/refused?route={{ $labels.route | urlquery }}'

      - alert: OncegateMismatch
        expr: |
          sum by (job, namespace, route) (increase(oncegate_payload_mismatches_total[1h])) > 0
            or sum by (job, namespace, route) (oncegate_payload_mismatches_total and on (job, instance) time() - process_start_time_seconds < 3600) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Deliveries on {{ $labels.route }} had a known event key and another payload: is it the event's ID? They were refused, or answered with the earlier event's answer."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatemismatch'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/refused?route={{ $labels.route | urlquery }}'

      - alert: OncegateOlderHeld
        expr: sum by (job, namespace, route) (increase(oncegate_order_exceptions_total{result="older_held"}[1h])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "An event on {{ $labels.route }} is older than one that took effect, and waits for a person."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateolderheld'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/waiting?route={{ $labels.route | urlquery }}'

      - alert: OncegateOverload
        expr: sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="overload"}[5m])) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Deliveries on {{ $labels.route }} are refused, since too much is in flight."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateoverload'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/refused?route={{ $labels.route | urlquery }}'

      # Anybody can cause this one, so it wakes nobody.
      - alert: OncegateUnread
        expr: sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="unread"}[5m])) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Deliveries on {{ $labels.route }} are refused unread, since more comes than can be verified."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunread'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/refused?route={{ $labels.route | urlquery }}'

      - alert: OncegateUnclaimed
        expr: |
          sum by (job, namespace, route) (increase(oncegate_deliveries_total{result="unclaimed"}[15m])) > 0
            or sum by (job, namespace, route) (oncegate_deliveries_total{result="unclaimed"} and on (job, instance) time() - process_start_time_seconds < 900) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Deliveries on {{ $labels.route }} were forwarded without a claim: they may have run twice."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateunclaimed'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateSilence
        expr: |
          sum by (job, namespace, route) (increase(oncegate_deliveries_total{by="",result!~"unverified|malformed"}[1d])) == 0
            and sum by (job, namespace, route) (increase(oncegate_deliveries_total{by="",result!~"unverified|malformed"}[7d] offset 1d)) > 100
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "No delivery of the provider's has come on {{ $labels.route }} for a day: the provider may have switched the endpoint off."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatesilence'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateLateDuplicates
        expr: |
          sum by (job, namespace, route) (increase(oncegate_duplicate_age_seconds_count[1d]))
            - sum by (job, namespace, route) (increase(oncegate_duplicate_age_seconds_bucket{le=~"86400([.]0)?"}[1d])) > 20
        labels: {severity: ticket}
        annotations:
          summary: "Events on {{ $labels.route }} come again more than a day after they first came."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatelateduplicates'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateSlowApp
        expr: sum by (job, namespace, route) (increase(oncegate_slow_answers_total[30m])) > 5
        labels: {severity: ticket}
        annotations:
          summary: "The app answers on {{ $labels.route }} when the sender has stopped waiting: that makes duplicates."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateslowapp'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateInboxFilling
        expr: |
          max by (job, namespace, scope) (sum without (state) (oncegate_inbox_events) / oncegate_inbox_events_limit) >= 0.8
            or max by (job, namespace, scope) (oncegate_inbox_size_bytes / oncegate_inbox_size_limit_bytes) >= 0.8
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The inbox of {{ $labels.scope }} is {{ $value | humanizePercentage }} full; then new events are refused."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxfilling'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateInboxMostlyDead
        expr: max by (job, namespace, scope) (oncegate_inbox_events{state="dead"} / ignoring (state) oncegate_inbox_events_limit) > 0.5
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Dead events take more than half of the inbox of {{ $labels.scope }}, and don't go by themselves."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxmostlydead'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/waiting?state=dead&scope={{ $labels.scope | urlquery }}'

      - alert: OncegateInboxDead
        expr: max by (job, namespace, scope) (oncegate_inbox_events{state="dead"}) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} events of {{ $labels.scope }} were given up, and their sender takes them for delivered."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxdead'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/waiting?state=dead&scope={{ $labels.scope | urlquery }}'

      - alert: OncegateInboxBehind
        expr: |
          max by (job, namespace, scope) (oncegate_inbox_overdue_seconds) > 900
            unless max by (job, namespace, scope) (oncegate_inbox_paused + oncegate_inbox_breaker_open) > 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "An event of {{ $labels.scope }} has waited for a worker for {{ $value | humanizeDuration }}."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxbehind'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateInboxBreakerOpen
        expr: |
          max by (job, namespace, scope) (oncegate_inbox_breaker_open) == 1
            and max by (job, namespace, scope) (oncegate_inbox_events{state!="dead"}) > 0
            unless max by (job, namespace, scope) (oncegate_inbox_paused) == 1
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "The app takes no event of {{ $labels.scope }}; they wait in the inbox."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxbreakeropen'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateInboxPaused
        expr: max by (job, namespace, scope) (oncegate_inbox_paused + oncegate_inbox_draining) > 0
        for: 1h
        labels: {severity: page}
        annotations:
          summary: "The inbox of {{ $labels.scope }} has been paused, or set to drain, for an hour."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxpaused'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateInboxUnrouted
        expr: min by (job, namespace) (oncegate_inbox_unrouted) > 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} acknowledged events are in a scope that no route has: nothing delivers them."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateinboxunrouted'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/inbox'

      - alert: OncegateOutOfOrder
        expr: |
          sum by (job, namespace, scope) (increase(oncegate_inbox_out_of_order_total[30m])) > 0
            or sum by (job, namespace, object) (increase(oncegate_turns_total{holder="delivery",result=~"overtook|lost"}[30m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Events of {{ or $labels.scope $labels.object }} ran before or beside an earlier one of their object."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateoutoforder'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/objects'

      - alert: OncegateOrderUnreadable
        expr: sum by (job, namespace, route, result) (increase(oncegate_order_exceptions_total{result=~"unstamped|too_many_objects"}[30m])) > 5
        labels: {severity: ticket}
        annotations:
          summary: "The rules about order don't fit deliveries on {{ $labels.route }}: {{ $labels.result }}."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateorderunreadable'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/routes#{{ $labels.route }}'

      - alert: OncegateJournalDeep
        expr: max by (job, namespace, instance) (oncegate_journal_depth) > 0
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} pending writes: keep its state folder."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatejournaldeep'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/status'

      - alert: OncegateJournalBroken
        expr: |
          sum by (job, namespace, instance) (increase(oncegate_journal_errors_total[15m])) > 0
            or sum by (job, namespace, instance) (oncegate_journal_errors_total and on (job, instance) time() - process_start_time_seconds < 900) > 0
            or sum by (job, namespace, instance) (oncegate_journal_errors_total and on (job, instance) min_over_time(oncegate_journal_depth[10m]) > 0) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} can't keep its pending writes on disk: it must not be stopped."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatejournalbroken'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/status'

      - alert: OncegateLapses
        expr: |
          sum by (job, namespace, scope) (increase(oncegate_lapses_total[30m])) > 0
            or sum by (job, namespace, scope) (increase(oncegate_fenced_writes_total[30m])) > 0
            or sum by (job, namespace, scope) (oncegate_lapses_total and on (job, instance) time() - process_start_time_seconds < 1800) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Attempts on {{ $labels.scope }} lost their lease: a process died, stood still, or lost the store."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatelapses'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/search?state=unknown&why=lapsed'

      - alert: OncegateStoreSlow
        expr: |
          histogram_quantile(0.99, sum by (job, namespace, le, op) (rate(oncegate_store_round_trip_duration_seconds_bucket[10m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "One in a hundred round trips to the store ({{ $labels.op }}) takes more than half a second."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatestoreslow'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/status'

      - alert: OncegateBackgroundFailing
        expr: sum by (job, namespace, instance) (increase(oncegate_background_errors_total[15m])) > 3
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} can't sweep, purge or count: lapsed attempts stay running, and the store grows."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatebackgroundfailing'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/status'

      - alert: OncegatePurgeStalled
        expr: |
          time() - max by (job, namespace) (oncegate_purge_last_success_timestamp_seconds) > 3600
            or time() - max by (job, namespace, instance) (oncegate_evidence_purge_last_success_timestamp_seconds) > 3600
            or (max by (job, namespace) (oncegate_records_past_retention) > 10000
              and max by (job, namespace) (oncegate_records_past_retention) > 0.2 * sum by (job, namespace) (oncegate_claims))
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }} does not remove what is past its retention, or not as fast as it comes: its store grows."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatepurgestalled'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/status'

      - alert: OncegateWitnessSilent
        expr: |
          sum by (job, namespace, scope) (increase(oncegate_witness_answers_total{result="nothing"}[15m])) > 5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The witness of {{ $labels.scope }} gives no answer: unknown events wait for it."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatewitnesssilent'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/search?state=unknown&sort=deadline&scope={{ $labels.scope | urlquery }}'

      - alert: OncegateReloadFailed
        expr: sum by (job, namespace, instance) (increase(oncegate_config_reloads_total{result="failed"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} did not take over a new configuration, and runs by the one before."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatereloadfailed'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/status'

      - alert: OncegateEvidenceDropped
        expr: sum by (job, namespace, instance) (increase(oncegate_evidence_dropped_total[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} did not write the evidence of {{ $value }} deliveries."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegateevidencedropped'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/status'

      - alert: OncegateQueueStalled
        expr: |
          max by (job, namespace, queue) (oncegate_queue_state{state=~"disconnected|breaker_open"}) > 0
            or max by (job, namespace, queue) (oncegate_queue_oldest_seconds) > 1800
            or (max by (job, namespace, queue) (oncegate_queue_lag) > 0
              and sum by (job, namespace, queue) (increase(oncegate_queue_messages_total[5m])) == 0)
        for: 15m
        labels: {severity: page}
        annotations:
          summary: "Queue {{ $labels.queue }} is not consumed, or not by every replica."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatequeuestalled'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/queues'

      - alert: OncegateQueueBehind
        expr: |
          max by (job, namespace, queue) (oncegate_queue_lag)
            > (sum by (job, namespace, queue) (increase(oncegate_queue_messages_total[30m])) > 0)
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Queue {{ $labels.queue }} has {{ $value }} messages waiting, more than it finishes in half an hour."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatequeuebehind'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/queues'

      - alert: OncegateQueueDeadLetters
        expr: |
          sum by (job, namespace, queue) (increase(oncegate_queue_messages_total{ending="dead"}[15m])) > 0
            or sum by (job, namespace, queue) (oncegate_queue_messages_total{ending="dead"} and on (job, instance) time() - process_start_time_seconds < 900) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Messages of queue {{ $labels.queue }} have gone to its dead letters."
          runbook_url: '{{ or $externalLabels.oncegate_docs "file:///usr/share/doc/oncegate/docs" }}/guides/runbook.md#oncegatequeuedeadletters'
          page_url: '{{ or $externalLabels.oncegate_page "http://127.0.0.1:9181" }}/queues'
