# Prometheus alert rules for `quorate monitor`; see docs/guides/monitoring.md.
#
# Replace https://git.example.com/quorate with the address at which your team reads quorate's documentation. The rules aggregate by
# deployment, so several monitors of one deployment raise one alert. To test a change: promtool test rules alerts_test.yaml
#
# The rules use the labels with the prefix quorate_, because a scraper may overwrite deployment, cluster, region and replica.
groups:
  - name: quorate-availability
    rules:
      - alert: QuorateQuorumLost
        expr: max by (quorate_deployment) (quorate_quorum_state{state="lost"}) == 1
        for: 1m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Database {{ $labels.quorate_deployment }} has no quorum.
          runbook: quorate explain QuorateQuorumLost
          runbook_url: https://git.example.com/quorate/docs/runbooks/quorum-lost.md#quorum-is-lost

      # A recovered database without a standby has its own alert.
      - alert: QuorateNotWritable
        expr: |
          max by (quorate_deployment) (quorate_database_writable) == 0
            unless on (quorate_deployment) (quorate_quorum_state{state="lost"} == 1 or quorate_single_copy == 1)
        for: 1m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Database {{ $labels.quorate_deployment }} accepts no writes.
          description: >-
            {{ with printf "quorate_not_writable_info{quorate_deployment=%q}" $labels.quorate_deployment | query }}{{ with first . -}}
            Replica {{ .Labels.quorate_cluster }}/{{ .Labels.quorate_replica }} reports {{ .Labels.code }}.{{ end }}{{ end }}
          runbook: quorate explain QuorateNotWritable
          runbook_url: https://git.example.com/quorate/docs/runbooks/writes-fail.md#the-database-accepts-no-writes

      # A primary that hangs cannot report that it accepts no writes.
      - alert: QuorateWritableUnknown
        expr: |
          max by (quorate_deployment, quorate_cluster, quorate_replica) (quorate_replica_warning{code="diagnosis-failed"}) == 1
            unless on (quorate_deployment) quorate_database_writable
        for: 2m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The diagnosis of {{ $labels.quorate_cluster }}/{{ $labels.quorate_replica }} fails, and writes may be failing too.
          runbook: quorate explain QuorateWritableUnknown
          runbook_url: https://git.example.com/quorate/docs/runbooks/writes-fail.md#a-replicas-diagnosis-fails

      - alert: QuorateSplitBrain
        expr: max by (quorate_deployment) (quorate_state_info{state="split-brain"}) == 1
        for: 1m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Separate groups of replicas of {{ $labels.quorate_deployment }} each have a quorum.
          runbook: quorate explain QuorateSplitBrain
          runbook_url: https://git.example.com/quorate/docs/runbooks/split-brain.md#split-brain

      # One monitor suffices, because the others may not reach the cluster that has returned.
      - alert: QuorateSplitBrainPossible
        expr: |
          max by (quorate_deployment) (quorate_tombstone_replicas_unqueried) > 0
            or max by (quorate_deployment) (quorate_survival_check_info{reason="tombstone-not-queried"}) == 1
        for: 1m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Replicas of {{ $labels.quorate_deployment }} are running in a removed cluster, and may be serving as a second database.
          runbook: quorate explain QuorateSplitBrainPossible
          runbook_url: https://git.example.com/quorate/docs/runbooks/lost-region.md#clean-up-a-cluster-that-returns

      - alert: QuorateSurvivalGoalNotMet
        expr: |
          max by (quorate_deployment) (quorate_survival_check{result="not-met"}) == 1
            unless on (quorate_deployment) quorate_survival_check_info{reason=~"evacuated|drill"}
        for: 5m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Database {{ $labels.quorate_deployment }} does not meet its survival goal.
          runbook: quorate explain QuorateSurvivalGoalNotMet
          runbook_url: https://git.example.com/quorate/docs/runbooks/survival-goal.md#the-survival-goal-is-not-met

      - alert: QuoratePlannedOutageTooLong
        expr: max by (quorate_deployment) (quorate_survival_check_info{reason=~"evacuated|drill"}) == 1
        for: 4h
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: An evacuation or a drill has kept {{ $labels.quorate_deployment }} below its survival goal for hours.
          runbook: quorate explain QuoratePlannedOutageTooLong
          runbook_url: https://git.example.com/quorate/docs/runbooks/survival-goal.md#a-planned-outage-lasts-too-long

      # Fires only if no monitor has a result, because one monitor may be cut off from the other regions.
      - alert: QuorateSurvivalGoalUnknown
        expr: |
          min by (quorate_deployment) (quorate_survival_check{result="unknown"}) == 1
            unless on (quorate_deployment) quorate_survival_check_info{reason="no-quorum-model"}
        for: 10m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: No monitor can determine whether {{ $labels.quorate_deployment }} meets its survival goal.
          runbook: quorate explain QuorateSurvivalGoalUnknown
          runbook_url: https://git.example.com/quorate/docs/runbooks/survival-goal.md#the-survival-goal-is-not-met

      - alert: QuorateClusterUnreachable
        expr: |
          max by (quorate_deployment, quorate_cluster) (quorate_cluster_reachable) == 0
            unless on (quorate_deployment, quorate_cluster) quorate_cluster_evacuated == 1
        for: 5m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: No monitor of {{ $labels.quorate_deployment }} can read cluster {{ $labels.quorate_cluster }}.
          runbook: quorate explain QuorateClusterUnreachable
          runbook_url: https://git.example.com/quorate/docs/runbooks/region-down.md#a-region-is-down

      # A reboot takes less time.
      - alert: QuorateNodeLost
        expr: max by (quorate_deployment, quorate_cluster, quorate_replica, node_name) (quorate_replica_node_lost_timestamp_seconds)
        for: 5m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: >-
            Node {{ $labels.node_name }} of replica {{ $labels.quorate_cluster }}/{{ $labels.quorate_replica }} has been down since
            {{ $value | humanizeTimestamp }}.
          runbook: quorate explain QuorateNodeLost
          runbook_url: https://git.example.com/quorate/docs/runbooks/lost-node.md#a-node-is-lost

      # A run takes replicas down on purpose, unless it is waiting.
      - alert: QuorateReplicasNotReady
        expr: |
          max by (quorate_deployment, quorate_cluster) (quorate_cluster_replicas_desired - quorate_cluster_replicas_ready) > 0
            unless on (quorate_deployment, quorate_cluster) quorate_cluster_evacuated == 1
            unless on (quorate_deployment) (quorate_run_active == 1 unless on (quorate_deployment) quorate_run_waiting == 1)
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Cluster {{ $labels.quorate_cluster }} lacks {{ $value }} ready replicas of {{ $labels.quorate_deployment }}.
          runbook: quorate explain QuorateReplicasNotReady
          runbook_url: https://git.example.com/quorate/docs/runbooks/survival-goal.md#replicas-are-not-ready

      # The other critical states of `quorate status`, such as a PVC that is being deleted.
      - alert: QuorateCriticalState
        expr: |
          max by (quorate_deployment, state) (
            quorate_state_info{level="critical", state!~"split-brain|no-quorum|not-writable|exposed|silent|unknown|quorum-unknown"}
          ) == 1
        for: 5m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Deployment {{ $labels.quorate_deployment }} is in state {{ $labels.state }}.
          runbook: quorate explain QuorateCriticalState
          runbook_url: https://git.example.com/quorate/docs/runbooks/survival-goal.md#the-state-is-critical

  - name: quorate-capacity-and-expiry
    rules:
      - alert: QuorateDiskFilling
        expr: max by (quorate_deployment, quorate_cluster, quorate_replica) (quorate_disk_used_bytes / quorate_disk_capacity_bytes) >= 0.8
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: >-
            A volume of {{ $labels.quorate_cluster }}/{{ $labels.quorate_replica }} is {{ $value | humanizePercentage }} full.
          runbook: quorate explain QuorateDiskFilling
          runbook_url: https://git.example.com/quorate/docs/runbooks/disk-and-backups.md#expand-the-volumes

      # Exhausted connections, a crash, transaction ID age and others. Failing archiving has its own alert.
      - alert: QuorateReplicaWarning
        expr: max by (quorate_deployment, quorate_cluster, quorate_replica, code) (quorate_replica_warning{code!="archiving-fails"}) == 1
        for: 5m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Replica {{ $labels.quorate_cluster }}/{{ $labels.quorate_replica }} reports {{ $labels.code }}.
          runbook: quorate explain QuorateReplicaWarning
          runbook_url: https://git.example.com/quorate/docs/runbooks/writes-fail.md#a-replica-reports-a-warning

      # A failover takes less time.
      - alert: QuorateEndpointDown
        expr: max by (quorate_deployment, quorate_cluster) (quorate_endpoint_state{state="down"}) == 1
        for: 2m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Applications in {{ $labels.quorate_cluster }} cannot write through the endpoint.
          runbook: quorate explain QuorateEndpointDown
          runbook_url: https://git.example.com/quorate/docs/runbooks/endpoint-down.md#an-endpoint-is-down-or-degraded

      - alert: QuorateEndpointDegraded
        expr: max by (quorate_deployment, quorate_cluster) (quorate_endpoint_state{state=~"degraded|unknown"}) == 1
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: A proxy in {{ $labels.quorate_cluster }} is missing, cannot be queried or has rejected its configuration.
          runbook: quorate explain QuorateEndpointDegraded
          runbook_url: https://git.example.com/quorate/docs/runbooks/endpoint-down.md#an-endpoint-is-down-or-degraded

      - alert: QuorateEvictionWebhookDown
        expr: max by (quorate_deployment, quorate_cluster) (quorate_eviction_webhook_state{state="down"}) == 1
        for: 2m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Node drains in {{ $labels.quorate_cluster }} are not coordinated with the other clusters.
          runbook: quorate explain QuorateEvictionWebhookDown
          runbook_url: https://git.example.com/quorate/docs/runbooks/node-drains.md#the-webhook-is-down-or-degraded

      - alert: QuorateEvictionWebhookDegraded
        expr: max by (quorate_deployment, quorate_cluster) (quorate_eviction_webhook_state{state=~"degraded|unknown"}) == 1
        for: 30m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The eviction webhook in {{ $labels.quorate_cluster }} needs attention; `quorate status` shows why.
          runbook: quorate explain QuorateEvictionWebhookDegraded
          runbook_url: https://git.example.com/quorate/docs/runbooks/node-drains.md#the-webhook-is-down-or-degraded

      - alert: QuorateEvictionNotAdmitted
        expr: time() - max by (quorate_deployment, quorate_cluster, quorate_replica) (quorate_eviction_unadmitted_timestamp_seconds) < 3600
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Replica {{ $labels.quorate_cluster }}/{{ $labels.quorate_replica }} was evicted without the webhook's safety checks.
          runbook: quorate explain QuorateEvictionNotAdmitted
          runbook_url: https://git.example.com/quorate/docs/runbooks/node-drains.md#an-eviction-bypassed-the-webhook

      # EKS gives up after 15 minutes.
      - alert: QuorateDrainWaiting
        expr: max by (quorate_deployment, quorate_cluster, quorate_replica) (quorate_eviction_waiting_seconds) > 480
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: A node drain cannot evict {{ $labels.quorate_cluster }}/{{ $labels.quorate_replica }}, and may soon delete it anyway.
          runbook: quorate explain QuorateDrainWaiting
          runbook_url: https://git.example.com/quorate/docs/runbooks/node-drains.md#a-drain-is-waiting

      - alert: QuorateQuotaFilling
        expr: max by (quorate_deployment, quorate_cluster, quorate_replica) (quorate_quota_used_bytes / quorate_quota_limit_bytes) >= 0.8
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: >-
            Replica {{ $labels.quorate_cluster }}/{{ $labels.quorate_replica }} uses {{ $value | humanizePercentage }} of its quota.
          runbook: quorate explain QuorateQuotaFilling
          runbook_url: https://git.example.com/quorate/docs/runbooks/etcd-nospace.md#etcd-reports-nospace

      - alert: QuorateCertificateExpiring
        expr: |
          min by (quorate_deployment, quorate_cluster) (quorate_certificate_expiry_timestamp_seconds{limited_by="certificate"})
            - time() < 30 * 86400
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: A certificate of {{ $labels.quorate_deployment }} in {{ $labels.quorate_cluster }} expires within 30 days.
          runbook: quorate explain QuorateCertificateExpiring
          runbook_url: https://git.example.com/quorate/docs/runbooks/certificate-expiry.md#a-certificate-expires-soon

      - alert: QuorateCAExpiring
        expr: min by (quorate_deployment) (quorate_certificate_expiry_timestamp_seconds{limited_by="ca"}) - time() < 90 * 86400
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The CA of {{ $labels.quorate_deployment }} expires within 90 days.
          runbook: quorate explain QuorateCAExpiring
          runbook_url: https://git.example.com/quorate/docs/runbooks/certificate-expiry.md#the-ca-expires-soon

      # A token lasts between a day and 90 days, and is renewed after 40 % of that time. Fires if a token expires within six hours, or
      # within a week if it was not renewed for twelve hours.
      - alert: QuorateDNSCredentialExpiring
        expr: |
          min by (quorate_deployment, quorate_cluster, target_cluster) (quorate_dns_credential_expiry_timestamp_seconds) - time() < 6 * 3600
          or (
            min by (quorate_deployment, quorate_cluster, target_cluster) (quorate_dns_credential_expiry_timestamp_seconds)
              == min by (quorate_deployment, quorate_cluster, target_cluster) (quorate_dns_credential_expiry_timestamp_seconds offset 12h)
          ) - time() < 7 * 86400
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The DNS server in {{ $labels.quorate_cluster }} is not renewing its token for {{ $labels.target_cluster }}.
          runbook: quorate explain QuorateDNSCredentialExpiring
          runbook_url: https://git.example.com/quorate/docs/runbooks/stale-dns.md#issue-new-tokens

  - name: quorate-operations
    rules:
      - alert: QuorateScheduleFailing
        expr: max by (quorate_deployment, schedule) (quorate_schedule_state{state="failing"}) == 1
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The latest Job of schedule {{ $labels.schedule }} of {{ $labels.quorate_deployment }} has failed.
          runbook: quorate explain QuorateScheduleFailing
          runbook_url: https://git.example.com/quorate/docs/runbooks/schedules.md#a-job-fails

      - alert: QuorateScheduleStopped
        expr: max by (quorate_deployment, schedule) (quorate_schedule_state{state=~"stopped|suspended"}) == 1
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Schedule {{ $labels.schedule }} of {{ $labels.quorate_deployment }} does not run.
          runbook: quorate explain QuorateScheduleStopped
          runbook_url: https://git.example.com/quorate/docs/runbooks/schedules.md#a-schedule-has-stopped

      - alert: QuorateScheduleTokensExpireSoon
        expr: min by (quorate_deployment, quorate_cluster, target_cluster) (quorate_schedule_token_expiry_timestamp_seconds) - time() < 6 * 3600
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The schedules in {{ $labels.quorate_cluster }} are not renewing their tokens for {{ $labels.target_cluster }}.
          runbook: quorate explain QuorateScheduleTokensExpireSoon
          runbook_url: https://git.example.com/quorate/docs/runbooks/schedules.md#tokens-expire

      - alert: QuorateBackupTooOld
        expr: time() - max by (quorate_deployment) (quorate_last_backup_timestamp_seconds) > 26 * 3600
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Database {{ $labels.quorate_deployment }} has no backup from the last 26 hours.
          runbook: quorate explain QuorateBackupTooOld
          runbook_url: https://git.example.com/quorate/docs/runbooks/disk-and-backups.md#the-latest-backup-is-too-old

      - alert: QuorateArchivingFails
        expr: max by (quorate_deployment) (quorate_archive_failing) == 1
        for: 5m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Database {{ $labels.quorate_deployment }} cannot archive its log, which will fill its volume.
          runbook: quorate explain QuorateArchivingFails
          runbook_url: https://git.example.com/quorate/docs/runbooks/disk-and-backups.md#archiving-fails

      - alert: QuorateArchiveFillsVolume
        expr: max by (quorate_deployment) (quorate_archive_failing == 1 and quorate_archive_waiting_bytes > quorate_archive_free_bytes) == 1
        for: 1m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The unarchived log of database {{ $labels.quorate_deployment }} has used half of the space that was free.
          runbook: quorate explain QuorateArchiveFillsVolume
          runbook_url: https://git.example.com/quorate/docs/runbooks/disk-and-backups.md#unarchived-wal-is-filling-the-volume

      - alert: QuorateArchiveGap
        expr: max by (quorate_deployment) (quorate_archive_gap) == 1
        for: 5m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The latest commits of database {{ $labels.quorate_deployment }} cannot be restored until the next backup.
          runbook: quorate explain QuorateArchiveGap
          runbook_url: https://git.example.com/quorate/docs/runbooks/disk-and-backups.md#the-archive-has-a-gap

      - alert: QuorateNoStandby
        expr: max by (quorate_deployment) (quorate_single_copy) == 1
        for: 5m
        labels: {severity: critical, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The recovered database {{ $labels.quorate_deployment }} has no standby.
          runbook: quorate explain QuorateNoStandby
          runbook_url: https://git.example.com/quorate/docs/runbooks/writes-fail.md#a-recovered-database-has-no-standby

      - alert: QuorateDrillOverdue
        expr: time() - max by (quorate_deployment) (quorate_last_drill_timestamp_seconds) > 90 * 86400
        for: 1h
        labels: {severity: info, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Deployment {{ $labels.quorate_deployment }} has had no drill in the last 90 days.
          runbook: quorate explain QuorateDrillOverdue
          runbook_url: https://git.example.com/quorate/docs/runbooks/drill-results.md#a-failure-drill-is-overdue

      - alert: QuorateDrillNotPassed
        expr: max by (quorate_deployment) (quorate_last_drill_passed) == 0
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The latest drill of {{ $labels.quorate_deployment }} failed or was inconclusive.
          runbook: quorate explain QuorateDrillNotPassed
          runbook_url: https://git.example.com/quorate/docs/runbooks/drill-results.md#a-failure-drill-did-not-pass

      # Eight days suit a weekly restore drill.
      - alert: QuorateRestoreDrillOverdue
        expr: time() - max by (quorate_deployment) (quorate_last_passed_restore_drill_timestamp_seconds) > 8 * 86400
        for: 1h
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: No restore drill of {{ $labels.quorate_deployment }} has passed in the last eight days.
          runbook: quorate explain QuorateRestoreDrillOverdue
          runbook_url: https://git.example.com/quorate/docs/runbooks/drill-results.md#a-restore-drill-is-overdue-or-did-not-pass

      - alert: QuorateRestoreDrillNotPassed
        expr: max by (quorate_deployment) (quorate_last_restore_drill_passed) == 0
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: The latest restore drill of {{ $labels.quorate_deployment }} failed or was inconclusive.
          runbook: quorate explain QuorateRestoreDrillNotPassed
          runbook_url: https://git.example.com/quorate/docs/runbooks/drill-results.md#a-restore-drill-is-overdue-or-did-not-pass

      # Raise the threshold if a soak period or a decommission takes longer than an hour.
      - alert: QuorateRunStuck
        expr: |
          time() - max by (quorate_deployment) (quorate_run_last_progress_timestamp_seconds) > 30 * 60
            unless on (quorate_deployment) quorate_run_waiting == 1
        for: 30m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: A run of {{ $labels.quorate_deployment }} has recorded no progress for an hour.
          runbook: quorate explain QuorateRunStuck
          runbook_url: https://git.example.com/quorate/docs/runbooks/interrupted-run.md#a-run-is-stuck-waiting

      - alert: QuorateRunWaiting
        expr: max by (quorate_deployment, reason) (quorate_run_waiting{reason=~"paused|approval"}) == 1
        for: 1h
        labels: {severity: info, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: A run of {{ $labels.quorate_deployment }} is waiting for a user ({{ $labels.reason }}).
          runbook: quorate explain QuorateRunWaiting
          runbook_url: https://git.example.com/quorate/docs/runbooks/interrupted-run.md#a-run-is-stuck-waiting

      - alert: QuorateRunUnfinished
        expr: max by (quorate_deployment) (quorate_run_unfinished) == 1
        for: 15m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: A run of {{ $labels.quorate_deployment }} ended early and left a change half done.
          runbook: quorate explain QuorateRunUnfinished
          runbook_url: https://git.example.com/quorate/docs/runbooks/interrupted-run.md#a-run-was-interrupted-or-is-stuck

  - name: quorate-monitor
    rules:
      - alert: QuorateMonitorStale
        expr: quorate_monitor_data_current == 0
        for: 5m
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: Monitor {{ $labels.instance }} has no current data about {{ $labels.quorate_deployment }}.
          runbook: quorate explain QuorateMonitorStale
          runbook_url: https://git.example.com/quorate/docs/runbooks/monitor-down.md#metrics-are-stale-or-missing

      # Also fires for a day after you remove the last monitor of a deployment.
      - alert: QuorateNotMonitored
        expr: |
          label_replace(
            group by (quorate_deployment) (max_over_time(quorate_monitor_data_current[1d]))
              unless on (quorate_deployment) quorate_monitor_data_current == 1,
            "deployment", "$1", "quorate_deployment", "(.*)"
          ) or absent_over_time(quorate_monitor_data_current{quorate_deployment!=""}[1d])
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: No monitor has current data about {{ or $labels.quorate_deployment "any deployment" }}, so no other alert can fire.
          runbook: quorate explain QuorateNotMonitored
          runbook_url: https://git.example.com/quorate/docs/runbooks/monitor-down.md#metrics-are-stale-or-missing

      - alert: QuorateDataUnavailable
        expr: max by (quorate_deployment, kind, quorate_cluster) (quorate_data_available) == 0
        for: 1h
        labels: {severity: warning, deployment: "{{ $labels.quorate_deployment }}"}
        annotations:
          summary: No monitor of {{ $labels.quorate_deployment }} can read data of kind {{ $labels.kind }}.
          runbook: quorate explain QuorateDataUnavailable
          runbook_url: https://git.example.com/quorate/docs/runbooks/monitor-down.md#metrics-are-stale-or-missing
