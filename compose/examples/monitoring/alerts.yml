# docs/reference/monitoring.md says what to do about each.
groups:
  - name: kubus
    rules:
      - alert: KubusComponentDown
        expr: up{job=~"kubus-.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.component }} ({{ $labels.instance }}) doesn't answer"}
      - alert: KubusComponentRestarting
        expr: changes(process_start_time_seconds{job=~"kubus-.*"}[30m]) > 3
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.component }} ({{ $labels.instance }}) keeps restarting"}
      - alert: KubusNoLeader
        expr: max by (name) (leader_election_master_status{job=~"kubus-.*"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "nobody leads {{ $labels.name }}"}
      - alert: KubusComponentCannotList
        expr: kubus_failing_lists > 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.component }} ({{ $labels.instance }}) can't list {{ $labels.resource }}"}
      - alert: KubusRulesNotApplied
        expr: kubus_failing_rules > 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.component }} ({{ $labels.instance }}) can't apply {{ $labels.what }}"}
      - alert: KubusStoreRefusesWrites
        expr: kubus_store_writable == 0
        labels: {severity: critical}
        annotations: {summary: "the store refuses writes"}
      - alert: KubusStoreFillingUp
        expr: kubus_store_free_bytes < 2^30 or predict_linear(kubus_store_free_bytes[6h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "the store will soon be full"}
      - alert: KubusStoreSlowDisk
        expr: histogram_quantile(0.99, rate(kubus_store_commit_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "the store waits for its disk"}
      - alert: KubusStoreOverloaded
        expr: sum(rate(kubus_store_requests_total{type=~"busy|late"}[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "the store refuses requests for lack of time"}
      - alert: KubusStoreNoMajority
        expr: kubus_store_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "the store's members have no majority"}
      - alert: KubusStoreMemberDown
        expr: kubus_store_members_responding < kubus_store_members
        for: 3m
        labels: {severity: warning}
        annotations: {summary: "a member of the store doesn't respond"}
      - alert: KubusStoreMemberBehind
        expr: kubus_store_member_lag_revisions > 10000
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.member }} doesn't keep up with the leader"}
      - alert: KubusStoreTwoMembers
        expr: kubus_store_members == 2
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "the loss of either member stops all changes"}
      - alert: KubusAPIErrors
        expr: sum(rate(apiserver_request_total{job=~"kubus-.*",code=~"5.."}[5m])) / sum(rate(apiserver_request_total{job=~"kubus-.*"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "API requests fail"}
      - alert: KubusPodsUnschedulable
        expr: scheduler_pending_pods{job=~"kubus-.*",queue="unschedulable"} > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} Pods fit on no node"}
      - alert: KubusCAExpiring
        expr: kubus_ca_expiration_timestamp_seconds - time() < 90 * 86400
        labels: {severity: warning}
        annotations: {summary: "the cluster's CA expires within 90 days"}
