# Alert rules for Prometheus. docs/reference/monitoring.md explains the response to each alert. The scrape job must be called
# nacos-core, or its name must begin with it.
#
# increase() misses what a counter has counted before its first scrape. So the rules for rare events also look at the
# counters of a process that has just started, and at series that are new.
groups:
  - name: nacos-core
    rules:
      - alert: NacosCoreDown
        expr: up{job=~"nacos-core.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"

      - alert: NacosCoreNotReady
        expr: nacos_core_up == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} runs but is not ready for clients"

      - alert: NacosCoreTrouble
        expr: nacos_core_trouble == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.text }}"

      - alert: NacosCoreDataDiffered
        expr: |
          increase(nacos_core_failed_commands_total[1h]) > 0 or increase(nacos_core_repairs_total[1h]) > 0
          or (nacos_core_failed_commands_total > 0 or nacos_core_repairs_total > 0)
            and on (job, instance) time() - process_start_time_seconds < 3600
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} failed to apply a change, or had to repair its data"

      - alert: NacosCoreNoLeader
        expr: nacos_core_raft_has_leader == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader and refuses changes of configurations"

      - alert: NacosCoreIsolated
        expr: nacos_core_distro_sees_majority == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is cut off from most members, its instance lists may be out of date"

      - alert: NacosCoreDiskFull
        expr: nacos_core_disk_full == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, the node refuses changes"

      - alert: NacosCoreDiskSpaceLow
        expr: nacos_core_disk_free_bytes / nacos_core_disk_size_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free space"

      - alert: NacosCoreFollowerLagging
        expr: nacos_core_raft_follower_lag > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} misses {{ $value }} entries of the log"

      # Each member exports the lags of all members of the standby site, as far as it knows them.
      - alert: NacosCoreStandbyLagging
        expr: max by (job, member) (nacos_core_standby_lag_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The standby member {{ $labels.member }} is {{ $value | humanizeDuration }} behind"

      - alert: NacosCoreStandbyLagUnknown
        expr: nacos_core_site_primary == 0 unless on (job, instance) nacos_core_standby_lag_seconds
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not know how far the standby site {{ $labels.site }} is behind"

      - alert: NacosCoreTwoPrimaries
        expr: count by (job) (max by (job, site) (nacos_core_site_primary == 1)) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Both sites act as the primary, so their data may diverge"

      - alert: NacosCoreApplyLagging
        expr: nacos_core_raft_apply_lag > 10000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has not applied {{ $value }} committed entries"

      - alert: NacosCoreRequestsFail
        expr: |
          (
            sum by (job, instance) (rate(http_server_requests_seconds_count{status=~"5..", job=~"nacos-core.*"}[5m]))
            / sum by (job, instance) (rate(http_server_requests_seconds_count{job=~"nacos-core.*"}[5m]))
          ) > 0.05
          or
          (
            sum by (job, instance) (rate(grpc_server_requests_seconds_count{errorCode=~"5..", job=~"nacos-core.*"}[5m]))
            / sum by (job, instance) (rate(grpc_server_requests_seconds_count{job=~"nacos-core.*"}[5m]))
          ) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail"

      - alert: NacosCoreWritesSlow
        expr: |
          histogram_quantile(0.95, sum by (job, instance, le) (
            rate(http_server_requests_seconds_bucket{method="POST", uri=~".*/cs/configs?", job=~"nacos-core.*"}[5m])
            or rate(grpc_server_requests_seconds_bucket{requestClass="ConfigPublishRequest", job=~"nacos-core.*"}[5m])
          )) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "One of 20 publications at {{ $labels.instance }} takes {{ $value | humanizeDuration }} or longer"

      - alert: NacosCorePushesFail
        expr: |
          sum by (job, instance) (rate(nacos_core_pushes_total{result="failed"}[5m]))
          / sum by (job, instance) (rate(nacos_core_pushes_total[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Clients of {{ $labels.instance }} do not acknowledge {{ $value | humanizePercentage }} of the pushes"

      - alert: NacosCoreBudgetExceeded
        expr: |
          increase(nacos_core_budget_excesses_total[10m]) > 0
          or nacos_core_budget_excesses_total > 0 and on (job, instance) time() - process_start_time_seconds < 600
        labels: { severity: warning }
        annotations:
          summary: "Clients of {{ $labels.instance }} exceed the budget for {{ $labels.budget }}"

      - alert: NacosCoreHeartbeatsMissing
        expr: |
          sum without (next) (nacos_core_beats_missing{next="removed"}) > 10
          and sum without (next) (nacos_core_beats_missing{next="removed"}) > 0.1 * nacos_core_beats_watched
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} addresses at {{ $labels.instance }} are about to be removed: their heartbeats stopped"

      - alert: NacosCoreTaskFailed
        expr: |
          increase(nacos_core_task_failures_total[10m]) > 0
          or nacos_core_task_failures_total unless last_over_time(nacos_core_task_failures_total[1d] offset 10m)
          or nacos_core_task_failures_total and on (job, instance) time() - process_start_time_seconds < 600
        labels: { severity: warning }
        annotations:
          summary: "The part {{ $labels.task }} of {{ $labels.instance }} failed and was started again"

      # All members export the same values for a webhook, and one that starts may show older ones for a moment.
      - alert: NacosCoreWebhookFailing
        expr: max by (job, webhook) (nacos_core_webhook_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The webhook {{ $labels.webhook }} does not take its events"

      - alert: NacosCoreWebhookDropped
        expr: |
          max by (job, webhook) (nacos_core_webhook_dropped_total) - (
            max by (job, webhook) (last_over_time(nacos_core_webhook_dropped_total[1d] offset 15m))
            or max by (job, webhook) (nacos_core_webhook_dropped_total) * 0
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} events for the webhook {{ $labels.webhook }} were dropped or shortened"

      - alert: NacosCoreBackupOverdue
        expr: nacos_core_backup_age_seconds > 2 * nacos_core_backup_interval_seconds
        labels: { severity: warning }
        annotations:
          summary: "The newest backup is {{ $value | humanizeDuration }} old"

      - alert: NacosCoreCertificateExpires
        expr: nacos_core_tls_days_left < 14
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value }} days"

      - alert: NacosCoreTokenExpires
        expr: min by (job, token) (nacos_core_token_days_left) < 14
        labels: { severity: warning }
        annotations:
          summary: "The access token {{ $labels.token }} expires in {{ $value | printf \"%.1f\" }} days"

      - alert: NacosCoreServicesInTrouble
        expr: max by (job, state) (nacos_core_services_in_trouble) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Services that are {{ $labels.state }}: {{ $value }}"

      - alert: NacosCoreMemoryHigh
        expr: nacos_core_memory_share > 0.8
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory that it may use"

      - alert: NacosCoreFilesRunOut
        expr: process_open_fds{job=~"nacos-core.*"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has opened {{ $value | humanizePercentage }} of the files that it may open"
