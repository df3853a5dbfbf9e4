# Tests of the alert rules: promtool test rules alerts-test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - name: one of two nodes fails
    interval: 30s
    input_series:
      - { series: 'up{job="nacos-core", instance="a"}', values: "1x20" }
      - { series: 'up{job="nacos-core", instance="b"}', values: "1x4 0x16" }
      - { series: 'nacos_core_up{job="nacos-core", instance="a"}', values: "1x20" }
      - { series: 'nacos_core_raft_has_leader{job="nacos-core", instance="a"}', values: "1x4 0x16" }
      - { series: 'nacos_core_distro_sees_majority{job="nacos-core", instance="a"}', values: "1x4 0x16" }
    alert_rule_test:
      - { eval_time: 2m, alertname: NacosCoreDown }
      - { eval_time: 2m, alertname: NacosCoreNoLeader }
      - { eval_time: 5m, alertname: NacosCoreNotReady }
      - eval_time: 5m
        alertname: NacosCoreDown
        exp_alerts:
          - exp_labels: { severity: critical, job: nacos-core, instance: b }
            exp_annotations: { summary: "b does not answer Prometheus" }
      - eval_time: 5m
        alertname: NacosCoreNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: nacos-core, instance: a }
            exp_annotations: { summary: "a knows no leader and refuses changes of configurations" }
      - eval_time: 5m
        alertname: NacosCoreIsolated
        exp_alerts:
          - exp_labels: { severity: critical, job: nacos-core, instance: a }
            exp_annotations:
              summary: "a is cut off from most members, its instance lists may be out of date"

  - name: a member is missing for long, and a link is broken briefly
    interval: 30s
    input_series:
      - { series: 'nacos_core_trouble{instance="a", kind="member_missing", text="member b does not answer"}', values: "1x20" }
      - { series: 'nacos_core_trouble{instance="a", kind="link_broken", text="no link"}', values: "1x2 stale" }
    alert_rule_test:
      - { eval_time: 1m, alertname: NacosCoreTrouble }
      - eval_time: 3m
        alertname: NacosCoreTrouble
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, kind: member_missing, text: member b does not answer }
            exp_annotations: { summary: "a: member b does not answer" }

  - name: the link between the sites fails, and the standby is promoted by force after ten minutes
    interval: 1m
    input_series:
      - { series: 'nacos_core_site_primary{job="n", instance="a1", site="a"}', values: "1x20" }
      - { series: 'nacos_core_site_primary{job="n", instance="a1", site="b"}', values: "0x20" }
      - { series: 'nacos_core_site_primary{job="n", instance="b1", site="a"}', values: "1x9 0x10" }
      - { series: 'nacos_core_site_primary{job="n", instance="b1", site="b"}', values: "0x9 1x10" }
      - { series: 'nacos_core_standby_lag_seconds{job="n", instance="a1", member="b1"}', values: "0x3 0+30x16" }
      - { series: 'nacos_core_standby_lag_seconds{job="n", instance="b1", member="b1"}', values: "0x3 0+60x5 stale" }
    alert_rule_test:
      - { eval_time: 4m, alertname: NacosCoreStandbyLagging }
      - { eval_time: 9m, alertname: NacosCoreStandbyLagUnknown }
      - { eval_time: 9m, alertname: NacosCoreTwoPrimaries }
      - eval_time: 9m
        alertname: NacosCoreStandbyLagging
        exp_alerts:
          - exp_labels: { severity: warning, job: "n", member: b1 }
            exp_annotations: { summary: "The standby member b1 is 5m 0s behind" }
      - eval_time: 13m
        alertname: NacosCoreStandbyLagUnknown
        exp_alerts:
          - exp_labels: { severity: warning, job: "n", instance: b1, site: a }
            exp_annotations: { summary: "b1 does not know how far the standby site a is behind" }
      - eval_time: 13m
        alertname: NacosCoreTwoPrimaries
        exp_alerts:
          - exp_labels: { severity: critical, job: "n" }
            exp_annotations: { summary: "Both sites act as the primary, so their data may diverge" }

  - name: a member repairs its data between two scrapes
    interval: 1m
    input_series:
      - { series: 'nacos_core_failed_commands_total{instance="a"}', values: "0x10" }
      - { series: 'nacos_core_repairs_total{instance="a"}', values: "0x5 1x5" }
    alert_rule_test:
      - { eval_time: 4m, alertname: NacosCoreDataDiffered }
      - eval_time: 8m
        alertname: NacosCoreDataDiffered
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations: { summary: "a failed to apply a change, or had to repair its data" }

  - name: requests fail and publications are slow
    interval: 30s
    input_series:
      - series: 'http_server_requests_seconds_count{job="nacos-core", instance="a", uri="/x", status="200"}'
        values: "0+90x40"
      - series: 'http_server_requests_seconds_count{job="nacos-core", instance="a", uri="/x", status="500"}'
        values: "0+10x40"
      - series: 'grpc_server_requests_seconds_count{job="nacos-core", instance="a", errorCode="0"}'
        values: "0+99x40"
      - series: 'grpc_server_requests_seconds_count{job="nacos-core", instance="a", errorCode="500"}'
        values: "0+1x40"
      - series: 'http_server_requests_seconds_bucket{job="nacos-core", instance="a", method="POST", uri="/nacos/v1/cs/configs", le="1.0"}'
        values: "0+80x40"
      - series: 'http_server_requests_seconds_bucket{job="nacos-core", instance="a", method="POST", uri="/nacos/v1/cs/configs", le="5.0"}'
        values: "0+100x40"
      - series: 'http_server_requests_seconds_bucket{job="nacos-core", instance="a", method="POST", uri="/nacos/v1/cs/configs", le="+Inf"}'
        values: "0+100x40"
    alert_rule_test:
      - { eval_time: 3m, alertname: NacosCoreRequestsFail }
      - eval_time: 15m
        alertname: NacosCoreRequestsFail
        exp_alerts:
          - exp_labels: { severity: warning, job: nacos-core, instance: a }
            exp_annotations: { summary: "10% of the requests to a fail" }
      - eval_time: 15m
        alertname: NacosCoreWritesSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: nacos-core, instance: a }
            exp_annotations: { summary: "One of 20 publications at a takes 4s or longer" }

  - name: resources run out
    interval: 1m
    input_series:
      - { series: 'nacos_core_disk_full{instance="a"}', values: "0x10 1x10" }
      - { series: 'nacos_core_disk_free_bytes{instance="a"}', values: "5x20" }
      - { series: 'nacos_core_disk_size_bytes{instance="a"}', values: "100x20" }
      - { series: 'nacos_core_memory_share{instance="a"}', values: "0.9x20" }
      - { series: 'nacos_core_tls_days_left{instance="a"}', values: "13x20" }
      - { series: 'nacos_core_token_days_left{instance="a", token="pipeline"}', values: "2.5x20" }
      - { series: 'nacos_core_token_days_left{instance="a", token="scraper"}', values: "80x20" }
      - { series: 'process_open_fds{job="nacos-core", instance="a"}', values: "900x20" }
      - { series: 'process_max_fds{job="nacos-core", instance="a"}', values: "1000x20" }
      - { series: 'process_open_fds{job="other", instance="b"}', values: "900x20" }
      - { series: 'process_max_fds{job="other", instance="b"}', values: "1000x20" }
      - { series: 'nacos_core_backup_age_seconds{instance="a"}', values: "7000+60x20" }
      - { series: 'nacos_core_backup_interval_seconds{instance="a"}', values: "3600x20" }
      - { series: 'nacos_core_services_in_trouble{instance="a", state="down"}', values: "2x20" }
    alert_rule_test:
      - { eval_time: 3m, alertname: NacosCoreBackupOverdue }
      - eval_time: 3m
        alertname: NacosCoreServicesInTrouble
        exp_alerts:
          - exp_labels: { severity: warning, state: down }
            exp_annotations: { summary: "Services that are down: 2" }
      - eval_time: 3m
        alertname: NacosCoreTokenExpires
        exp_alerts:
          - exp_labels: { severity: warning, token: pipeline }
            exp_annotations: { summary: "The access token pipeline expires in 2.5 days" }
      - { eval_time: 9m, alertname: NacosCoreDiskFull }
      - eval_time: 11m
        alertname: NacosCoreDiskFull
        exp_alerts:
          - exp_labels: { severity: critical, instance: a }
            exp_annotations: { summary: "The disk of a is full, the node refuses changes" }
      - eval_time: 11m
        alertname: NacosCoreDiskSpaceLow
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations: { summary: "The disk of a has 5% free space" }
      - eval_time: 11m
        alertname: NacosCoreCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations: { summary: "The certificate of a expires in 13 days" }
      - eval_time: 11m
        alertname: NacosCoreMemoryHigh
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations: { summary: "a uses 90% of the memory that it may use" }
      - eval_time: 11m
        alertname: NacosCoreFilesRunOut
        exp_alerts:
          - exp_labels: { severity: warning, job: nacos-core, instance: a }
            exp_annotations: { summary: "a has opened 90% of the files that it may open" }
      - eval_time: 11m
        alertname: NacosCoreBackupOverdue
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations: { summary: "The newest backup is 2h 7m 40s old" }

  - name: replication, pushes, heartbeats and tasks
    interval: 1m
    input_series:
      - { series: 'nacos_core_raft_follower_lag{instance="a", member="b"}', values: "5000x20" }
      - { series: 'nacos_core_raft_apply_lag{instance="a"}', values: "20000x20" }
      - { series: 'nacos_core_pushes_total{job="j", instance="a", kind="service", result="failed"}', values: "0+50x20" }
      - { series: 'nacos_core_pushes_total{job="j", instance="a", kind="service", result="acknowledged"}', values: "0+50x20" }
      - { series: 'nacos_core_beats_missing{instance="a", next="removed"}', values: "30x20" }
      - { series: 'nacos_core_beats_missing{instance="a", next="unhealthy"}', values: "30x20" }
      - { series: 'nacos_core_beats_watched{instance="a"}', values: "100x20" }
      - { series: 'nacos_core_beats_missing{instance="b", next="removed"}', values: "30x20" }
      - { series: 'nacos_core_beats_watched{instance="b"}', values: "1000x20" }
      - { series: 'nacos_core_task_failures_total{instance="a", task="dns"}', values: "_x5 1x15" }
    alert_rule_test:
      - eval_time: 12m
        alertname: NacosCoreFollowerLagging
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, member: b }
            exp_annotations: { summary: "b misses 5000 entries of the log" }
      - eval_time: 12m
        alertname: NacosCoreApplyLagging
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations: { summary: "a has not applied 20000 committed entries" }
      - eval_time: 18m
        alertname: NacosCorePushesFail
        exp_alerts:
          - exp_labels: { severity: warning, job: j, instance: a }
            exp_annotations: { summary: "Clients of a do not acknowledge 50% of the pushes" }
      - eval_time: 12m
        alertname: NacosCoreHeartbeatsMissing
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: "30 addresses at a are about to be removed: their heartbeats stopped"
      - eval_time: 12m
        alertname: NacosCoreTaskFailed
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, task: dns }
            exp_annotations: { summary: "The part dns of a failed and was started again" }

  - name: a budget is exceeded once
    interval: 1m
    input_series:
      - { series: 'nacos_core_budget_excesses_total{instance="a", budget="output"}', values: "0x5 1x20" }
      - { series: 'nacos_core_budget_excesses_total{instance="a", budget="listeners"}', values: "7x25" }
    alert_rule_test:
      - { eval_time: 4m, alertname: NacosCoreBudgetExceeded }
      - eval_time: 8m
        alertname: NacosCoreBudgetExceeded
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, budget: output }
            exp_annotations: { summary: "Clients of a exceed the budget for output" }
      - { eval_time: 20m, alertname: NacosCoreBudgetExceeded }

  - name: a task fails twice; its series begins with the first failure
    interval: 1m
    input_series:
      - { series: 'nacos_core_task_failures_total{instance="a", task="dns"}', values: "_x5 1x20 _x10 1x15 2x10" }
    alert_rule_test:
      - { eval_time: 4m, alertname: NacosCoreTaskFailed }
      - eval_time: 6m
        alertname: NacosCoreTaskFailed
        exp_alerts: &task_failed
          - exp_labels: { severity: warning, instance: a, task: dns }
            exp_annotations: { summary: "The part dns of a failed and was started again" }
      - { eval_time: 20m, alertname: NacosCoreTaskFailed }
      - { eval_time: 43m, alertname: NacosCoreTaskFailed } # after a gap in the scrapes
      - { eval_time: 55m, alertname: NacosCoreTaskFailed, exp_alerts: *task_failed }

  - name: a node counts events between its restart and the next scrape
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{instance="a"}', values: "-9000x79 4800x80" }
      - { series: 'nacos_core_task_failures_total{instance="a", task="dns"}', values: "1x160" }
      - { series: 'nacos_core_failed_commands_total{instance="a"}', values: "0x160" }
      - { series: 'nacos_core_repairs_total{instance="a"}', values: "1x160" }
      - { series: 'nacos_core_budget_excesses_total{instance="a", budget="output"}', values: "_x80 9x80" }
    alert_rule_test:
      - { eval_time: 79m, alertname: NacosCoreTaskFailed }
      - { eval_time: 79m, alertname: NacosCoreDataDiffered }
      - { eval_time: 82m, alertname: NacosCoreTaskFailed, exp_alerts: *task_failed }
      - eval_time: 82m
        alertname: NacosCoreDataDiffered
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations: { summary: "a failed to apply a change, or had to repair its data" }
      - eval_time: 82m
        alertname: NacosCoreBudgetExceeded
        exp_alerts:
          - exp_labels: { severity: warning, instance: a, budget: output }
            exp_annotations: { summary: "Clients of a exceed the budget for output" }
      - { eval_time: 95m, alertname: NacosCoreBudgetExceeded }
      - { eval_time: 150m, alertname: NacosCoreDataDiffered }

  - name: the series of a follower begins with an election, and the follower catches up
    interval: 1m
    input_series:
      - { series: 'nacos_core_raft_follower_lag{instance="a", member="b"}', values: "_x5 5000 2000 0x5" }
    alert_rule_test:
      - { eval_time: 6m, alertname: NacosCoreFollowerLagging }

  - name: a new webhook drops events and fails; later a member restarts with older values
    interval: 1m
    input_series:
      - { series: 'nacos_core_webhook_failing{instance="a", webhook="team"}', values: "_x5 1x9 0x30" }
      - { series: 'nacos_core_webhook_dropped_total{instance="a", webhook="team"}', values: "_x5 2x40" }
      - { series: 'nacos_core_webhook_dropped_total{instance="b", webhook="team"}', values: "_x5 2x24 1 2x14" }
    alert_rule_test:
      - { eval_time: 7m, alertname: NacosCoreWebhookFailing }
      - eval_time: 12m
        alertname: NacosCoreWebhookFailing
        exp_alerts:
          - exp_labels: { severity: warning, webhook: team }
            exp_annotations: { summary: "The webhook team does not take its events" }
      - eval_time: 7m
        alertname: NacosCoreWebhookDropped
        exp_alerts:
          - exp_labels: { severity: warning, webhook: team }
            exp_annotations: { summary: "2 events for the webhook team were dropped or shortened" }
      - { eval_time: 33m, alertname: NacosCoreWebhookDropped }
