# Unit tests of alerts.yaml: promtool test rules alerts_test.yaml
#
# Each test lists all alerts that fire at a given time. time() is the number of seconds since the start of the test.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a replica is down for 20 minutes, and two monitors see it
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_survival_check{quorate_deployment="bank", instance="a", result="not-met"}
        values: 0x1 1x19 0x9
      - series: quorate_survival_check{quorate_deployment="bank", instance="b", result="not-met"}
        values: 0x1 1x19 0x9
      - series: quorate_cluster_replicas_desired{quorate_deployment="bank", quorate_cluster="use1"}
        values: 3x30
      - series: quorate_cluster_replicas_ready{quorate_deployment="bank", quorate_cluster="use1"}
        values: 3x1 2x19 3x9
      - series: quorate_state_info{quorate_deployment="bank", state="exposed", level="critical"}
        values: 1x30
    promql_expr_test:
      - expr: &firing count without (alertstate, severity, quorate_deployment) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: []
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateSurvivalGoalNotMet", deployment="bank"}'}
      - expr: *firing
        eval_time: 17m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateSurvivalGoalNotMet", deployment="bank"}'}
          - {value: 1, labels: '{alertname="QuorateReplicasNotReady", deployment="bank", quorate_cluster="use1"}'}
      - expr: *firing
        eval_time: 22m
        exp_samples: []

  - name: critical states
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_quorum_state{quorate_deployment="bank", state="lost"}
        values: 1x9
      - series: quorate_state_info{quorate_deployment="bank", state="no-quorum", level="critical"}
        values: 1x9
      - series: quorate_quorum_state{quorate_deployment="split", state="lost"}
        values: 0x9
      - series: quorate_state_info{quorate_deployment="split", state="split-brain", level="critical"}
        values: 1x9
      - series: quorate_state_info{quorate_deployment="deleted", state="data-goes", level="critical"}
        values: 1x9
      - series: quorate_state_info{quorate_deployment="paused", state="paused", level="warning"}
        values: 1x9
    promql_expr_test:
      - expr: *firing
        eval_time: 0m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateQuorumLost", deployment="bank"}'}
          - {value: 1, labels: '{alertname="QuorateSplitBrain", deployment="split"}'}
          - {value: 1, labels: '{alertname="QuorateCriticalState", deployment="deleted", state="data-goes"}'}

  - name: only one monitor sees a removed cluster return, or another reason hides it
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_survival_check_info{quorate_deployment="bank", instance="a", reason="tombstone-not-queried"}
        values: _ _ 1x3 stale
      - series: quorate_survival_check_info{quorate_deployment="bank", instance="b", reason=""}
        values: 1x9
      - series: quorate_tombstone_replicas_unqueried{quorate_deployment="bank", instance="b"}
        values: 0x9
      - series: quorate_survival_check_info{quorate_deployment="evacuated", reason="evacuated"}
        values: 1x9
      - series: quorate_tombstone_replicas_unqueried{quorate_deployment="evacuated"}
        values: 0x1 2x3 0x3
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateSplitBrainPossible", deployment="bank"}'}
          - {value: 1, labels: '{alertname="QuorateSplitBrainPossible", deployment="evacuated"}'}
      - expr: *firing
        eval_time: 7m
        exp_samples: []

  - name: one monitor is cut off, and after 20 minutes both are
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_cluster_reachable{quorate_deployment="bank", instance="a", quorate_cluster="euw1"}
        values: 0x40
      - series: quorate_cluster_reachable{quorate_deployment="bank", instance="b", quorate_cluster="euw1"}
        values: 1x19 0x20
      - series: quorate_survival_check{quorate_deployment="bank", instance="a", result="unknown"}
        values: 1x40
      - series: quorate_survival_check{quorate_deployment="bank", instance="b", result="unknown"}
        values: 0x19 1x20
      - series: quorate_survival_check{quorate_deployment="generic", result="unknown"}
        values: 1x40
      - series: quorate_survival_check_info{quorate_deployment="generic", reason="no-quorum-model"}
        values: 1x40
    promql_expr_test:
      - expr: *firing
        eval_time: 19m
        exp_samples: []
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateClusterUnreachable", deployment="bank", quorate_cluster="euw1"}'}
          - {value: 1, labels: '{alertname="QuorateSurvivalGoalUnknown", deployment="bank"}'}

  - name: an evacuation raises only a late warning
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_survival_check{quorate_deployment="bank", result="not-met"}
        values: 1x240
      - series: quorate_survival_check_info{quorate_deployment="bank", reason="evacuated"}
        values: 1x240
      - series: quorate_cluster_evacuated{quorate_deployment="bank", quorate_cluster="euw1"}
        values: 1x240
      - series: quorate_cluster_reachable{quorate_deployment="bank", quorate_cluster="euw1"}
        values: 1x59 0x180
      - series: quorate_cluster_replicas_desired{quorate_deployment="bank", quorate_cluster="euw1"}
        values: 3x240
      - series: quorate_cluster_replicas_ready{quorate_deployment="bank", quorate_cluster="euw1"}
        values: 0x59
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: []
      - expr: *firing
        eval_time: 2h
        exp_samples: []
      - expr: *firing
        eval_time: 4h
        exp_samples:
          - {value: 1, labels: '{alertname="QuoratePlannedOutageTooLong", deployment="bank"}'}

  - name: runs
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_run_active{quorate_deployment="stuck"}
        values: 1x70
      - series: quorate_run_last_progress_timestamp_seconds{quorate_deployment="stuck"}
        values: 0x70
      - series: quorate_run_waiting{quorate_deployment="stuck", reason="approval"}
        values: 0x70
      - series: quorate_cluster_replicas_desired{quorate_deployment="stuck", quorate_cluster="use1"}
        values: 3x70
      - series: quorate_cluster_replicas_ready{quorate_deployment="stuck", quorate_cluster="use1"}
        values: 2x70
      - series: quorate_run_last_progress_timestamp_seconds{quorate_deployment="moving"}
        values: 0+60x70
      - series: quorate_run_last_progress_timestamp_seconds{quorate_deployment="approval"}
        values: 0x70
      - series: quorate_run_waiting{quorate_deployment="approval", reason="approval"}
        values: 1x70
      - series: quorate_run_active{quorate_deployment="window"}
        values: 1x70
      - series: quorate_run_last_progress_timestamp_seconds{quorate_deployment="window"}
        values: 0x70
      - series: quorate_run_waiting{quorate_deployment="window", reason="window"}
        values: 1x70
      - series: quorate_cluster_replicas_desired{quorate_deployment="window", quorate_cluster="use1"}
        values: 3x70
      - series: quorate_cluster_replicas_ready{quorate_deployment="window", quorate_cluster="use1"}
        values: 2x70
      - series: quorate_run_unfinished{quorate_deployment="killed"}
        values: 1x70
      - series: quorate_run_unfinished{quorate_deployment="moving"}
        values: 0x70
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
        exp_samples: []
      - expr: *firing
        eval_time: 65m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateRunStuck", deployment="stuck"}'}
          - {value: 1, labels: '{alertname="QuorateRunWaiting", deployment="approval", reason="approval"}'}
          - {value: 1, labels: '{alertname="QuorateRunUnfinished", deployment="killed"}'}
          - {value: 1, labels: '{alertname="QuorateReplicasNotReady", deployment="window", quorate_cluster="use1"}'}

  - name: disks and quotas
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_disk_used_bytes{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-0"}
        values: 80x15
      - series: quorate_disk_capacity_bytes{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-0"}
        values: 100x15
      - series: quorate_disk_used_bytes{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-1"}
        values: 79x15
      - series: quorate_disk_capacity_bytes{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-1"}
        values: 100x15
      - series: quorate_quota_used_bytes{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-0"}
        values: 79x15
      - series: quorate_quota_limit_bytes{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-0"}
        values: 100x15
      - series: quorate_quota_used_bytes{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-1"}
        values: 95x15
      - series: quorate_quota_limit_bytes{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-1"}
        values: 100x15
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateDiskFilling", deployment="bank", quorate_cluster="use1", quorate_replica="bank-0"}'}
          - {value: 1, labels: '{alertname="QuorateQuotaFilling", deployment="bank", quorate_cluster="use1", quorate_replica="bank-1"}'}

  - name: certificates that expire in 29 and 31 days, and CAs that expire in 89 and 91 days
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_certificate_expiry_timestamp_seconds{quorate_deployment="bank", quorate_cluster="use1", limited_by="certificate"}
        values: 2505600x15
      - series: quorate_certificate_expiry_timestamp_seconds{quorate_deployment="bank", quorate_cluster="usw1", limited_by="certificate"}
        values: 2678400x15
      - series: quorate_certificate_expiry_timestamp_seconds{quorate_deployment="bank", quorate_cluster="euw1", limited_by="ca"}
        values: 7689600x15
      - series: quorate_certificate_expiry_timestamp_seconds{quorate_deployment="other", quorate_cluster="euw1", limited_by="ca"}
        values: 7862400x15
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateCertificateExpiring", deployment="bank", quorate_cluster="use1"}'}
          - {value: 1, labels: '{alertname="QuorateCAExpiring", deployment="bank"}'}

  - name: DNS server tokens
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x750
      - series: quorate_dns_credential_expiry_timestamp_seconds{quorate_deployment="bank", quorate_cluster="use1", target_cluster="five-hours"}
        values: 18000x750
      - series: quorate_dns_credential_expiry_timestamp_seconds{quorate_deployment="bank", quorate_cluster="use1", target_cluster="six-days"}
        values: 518400x750
      - series: quorate_dns_credential_expiry_timestamp_seconds{quorate_deployment="bank", quorate_cluster="use1", target_cluster="sixty-days"}
        values: 5184000x750
      - series: quorate_dns_credential_expiry_timestamp_seconds{quorate_deployment="bank", quorate_cluster="use1", target_cluster="renewed-daily"}
        values: 86400x575 120960x175
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateDNSCredentialExpiring", deployment="bank", quorate_cluster="use1", target_cluster="five-hours"}'}
      - expr: *firing
        eval_time: 12h30m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateDNSCredentialExpiring", deployment="bank", quorate_cluster="use1", target_cluster="five-hours"}'}
          - {value: 1, labels: '{alertname="QuorateDNSCredentialExpiring", deployment="bank", quorate_cluster="use1", target_cluster="six-days"}'}

  - name: backups and drills
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_last_backup_timestamp_seconds{quorate_deployment="bank"}
        values: -97200x60
      - series: quorate_last_backup_timestamp_seconds{quorate_deployment="other"}
        values: -86400x60
      - series: quorate_last_drill_timestamp_seconds{quorate_deployment="bank"}
        values: -7862400x60
      - series: quorate_last_drill_passed{quorate_deployment="bank"}
        values: 1x60
      - series: quorate_last_drill_timestamp_seconds{quorate_deployment="other"}
        values: -7689600x60
      - series: quorate_last_drill_passed{quorate_deployment="other"}
        values: 0x60
      - series: quorate_last_passed_restore_drill_timestamp_seconds{quorate_deployment="bank"}
        values: -604800x60
      - series: quorate_last_restore_drill_passed{quorate_deployment="bank"}
        values: 1x60
      - series: quorate_last_passed_restore_drill_timestamp_seconds{quorate_deployment="other"}
        values: -777600x60
      - series: quorate_last_restore_drill_passed{quorate_deployment="other"}
        values: 0x60
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateRestoreDrillOverdue", deployment="other"}'}
          - {value: 1, labels: '{alertname="QuorateRestoreDrillNotPassed", deployment="other"}'}
          - {value: 1, labels: '{alertname="QuorateBackupTooOld", deployment="bank"}'}
          - {value: 1, labels: '{alertname="QuorateDrillOverdue", deployment="bank"}'}
          - {value: 1, labels: '{alertname="QuorateDrillNotPassed", deployment="other"}'}

  - name: archiving fails until the volume is half full, and a recovered database has a gap and no standby
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x60
      - series: quorate_archive_failing{quorate_deployment="bank"}
        values: 1x60
      - series: quorate_archive_waiting_bytes{quorate_deployment="bank"}
        values: 0+1x60
      - series: quorate_archive_free_bytes{quorate_deployment="bank"}
        values: 60-1x60
      - series: quorate_archive_gap{quorate_deployment="other"}
        values: 0x20 1x40
      - series: quorate_single_copy{quorate_deployment="other", commits="blocked"}
        values: _x20 1x40
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateArchivingFails", deployment="bank"}'}
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateArchivingFails", deployment="bank"}'}
          - {value: 1, labels: '{alertname="QuorateArchiveFillsVolume", deployment="bank"}'}
          - {value: 1, labels: '{alertname="QuorateArchiveGap", deployment="other"}'}
          - {value: 1, labels: '{alertname="QuorateNoStandby", deployment="other"}'}

  - name: a primary crashes, and then accepts no writes; another database fails over
    interval: 1m
    input_series:
      - series: quorate_database_writable{quorate_deployment="bank"}
        values: 1x10 0x10
      - series: quorate_database_writable{quorate_deployment="other"}
        values: 1x13 0 1x6
      - series: quorate_replica_warning{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-0", code="recent-crash"}
        values: 1x20
      - series: quorate_replica_warning{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-0", code="archiving-fails"}
        values: 1x20
      - series: quorate_monitor_data_current{quorate_deployment="bank"}
        values: 1x20
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateNotWritable", deployment="bank"}'}
          - value: 1
            labels: '{alertname="QuorateReplicaWarning", deployment="bank", quorate_cluster="use1", quorate_replica="bank-0", code="recent-crash"}'

  - name: the diagnosis of one primary hangs, and another reports a stalled volume
    interval: 1m
    input_series:
      - series: quorate_replica_warning{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-0", code="diagnosis-failed"}
        values: 1x4
      - series: quorate_replica_warning{quorate_deployment="other", quorate_cluster="usw1", quorate_replica="db-0", code="diagnosis-failed"}
        values: 1x4
      - series: quorate_not_writable_info{quorate_deployment="other", quorate_cluster="use1", quorate_replica="db-0", code="volume-stalled"}
        values: 1x4
      - series: quorate_database_writable{quorate_deployment="other"}
        values: 0x4
      - series: quorate_monitor_data_current{quorate_deployment="bank"}
        values: 1x4
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateNotWritable", deployment="other"}'}
          - {value: 1, labels: '{alertname="QuorateWritableUnknown", deployment="bank", quorate_cluster="use1", quorate_replica="bank-0"}'}
    alert_rule_test:
      - alertname: QuorateNotWritable
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, deployment: other, quorate_deployment: other}
            exp_annotations:
              summary: Database other accepts no writes.
              description: Replica use1/db-0 reports volume-stalled.
              runbook: quorate explain QuorateNotWritable
              runbook_url: https://git.example.com/quorate/docs/runbooks/writes-fail.md#the-database-accepts-no-writes

  - name: one endpoint is down, one is degraded, and one follows a failover
    interval: 1m
    input_series:
      - series: quorate_endpoint_state{quorate_deployment="bank", quorate_cluster="use1", state="down"}
        values: 0x10 1x10
      - series: quorate_endpoint_state{quorate_deployment="bank", quorate_cluster="usw1", state="degraded"}
        values: 1x20
      - series: quorate_endpoint_state{quorate_deployment="bank", quorate_cluster="euw1", state="down"}
        values: 0x15 1 0x4
      - series: quorate_monitor_data_current{quorate_deployment="bank"}
        values: 1x20
    promql_expr_test:
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateEndpointDown", deployment="bank", quorate_cluster="use1"}'}
          - {value: 1, labels: '{alertname="QuorateEndpointDegraded", deployment="bank", quorate_cluster="usw1"}'}

  - name: one eviction webhook is down, one is degraded, and two drains wait
    interval: 1m
    input_series:
      - series: quorate_eviction_webhook_state{quorate_deployment="bank", quorate_cluster="use1", state="down"}
        values: 0x30 1x10
      - series: quorate_eviction_webhook_state{quorate_deployment="bank", quorate_cluster="usw1", state="degraded"}
        values: 1x40
      - series: quorate_eviction_waiting_seconds{quorate_deployment="bank", quorate_cluster="usw1", quorate_replica="bank-0"}
        values: _x25 0+60x15
      - series: quorate_eviction_waiting_seconds{quorate_deployment="bank", quorate_cluster="euw1", quorate_replica="bank-0"}
        values: _x30 0+60x10
      - series: quorate_eviction_unadmitted_timestamp_seconds{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-0"}
        values: _x33 1970x7
      - series: quorate_eviction_unadmitted_timestamp_seconds{quorate_deployment="bank", quorate_cluster="euw1", quorate_replica="bank-0"}
        values: -2000x40
      - series: quorate_monitor_data_current{quorate_deployment="bank"}
        values: 1x40
    promql_expr_test:
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateEvictionWebhookDown", deployment="bank", quorate_cluster="use1"}'}
          - {value: 1, labels: '{alertname="QuorateEvictionWebhookDegraded", deployment="bank", quorate_cluster="usw1"}'}
          - {value: 1, labels: '{alertname="QuorateDrainWaiting", deployment="bank", quorate_cluster="usw1", quorate_replica="bank-0"}'}
          - {value: 1, labels: '{alertname="QuorateEvictionNotAdmitted", deployment="bank", quorate_cluster="use1", quorate_replica="bank-0"}'}

  - name: one monitor is stale, and after 20 minutes the other one stops
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 0x40
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="b"}
        values: 1x19 stale
      - series: quorate_monitor_data_current{quorate_deployment="other", instance="c"}
        values: 1x40
    promql_expr_test:
      - expr: *firing
        eval_time: 19m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateMonitorStale", deployment="bank", instance="a"}'}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateMonitorStale", deployment="bank", instance="a"}'}
          - {value: 1, labels: '{alertname="QuorateNotMonitored", deployment="bank"}'}

  - name: no monitor was ever scraped
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateNotMonitored"}'}

  - name: data that no monitor can read
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{quorate_deployment="bank", instance="a"}
        values: 1x300
      - series: quorate_data_available{quorate_deployment="bank", instance="a", kind="disk", quorate_cluster="use1"}
        values: 0x60
      - series: quorate_data_available{quorate_deployment="bank", instance="a", kind="quota", quorate_cluster="use1"}
        values: 0x60
      - series: quorate_data_available{quorate_deployment="bank", instance="b", kind="quota", quorate_cluster="use1"}
        values: 1x60
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateDataUnavailable", deployment="bank", kind="disk", quorate_cluster="use1"}'}

  - name: the scraper sets its own cluster and deployment labels
    interval: 1m
    input_series:
      - series: quorate_monitor_data_current{cluster="ops", deployment="monitor", quorate_deployment="bank"}
        values: 1x9
      - series: quorate_cluster_reachable{cluster="ops", deployment="monitor", quorate_deployment="bank", quorate_cluster="use1"}
        values: 1x9
      - series: quorate_cluster_reachable{cluster="ops", deployment="monitor", quorate_deployment="bank", quorate_cluster="euw1"}
        values: 0x9
      - series: quorate_cluster_reachable{cluster="ops", deployment="monitor", quorate_deployment="shop", quorate_cluster="euw1"}
        values: 1x9
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateClusterUnreachable", deployment="bank", quorate_cluster="euw1"}'}

  - name: a node is lost
    interval: 1m
    input_series:
      - series: quorate_replica_node_lost_timestamp_seconds{quorate_deployment="bank", quorate_cluster="use1", quorate_replica="bank-0", node_name="n1"}
        values: 60x10
    promql_expr_test:
      - expr: count by (node_name) (ALERTS{alertname="QuorateNodeLost", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (node_name) (ALERTS{alertname="QuorateNodeLost", alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {value: 1, labels: '{node_name="n1"}'}

  - name: schedules fail, stop, and miss the renewal of their tokens
    interval: 1m
    input_series:
      - series: quorate_schedule_state{quorate_deployment="bank", schedule="backup", state="failing"}
        values: 1x20
      - series: quorate_schedule_state{quorate_deployment="bank", schedule="leader", state="suspended"}
        values: 1x20
      - series: quorate_schedule_state{quorate_deployment="bank", schedule="renewal", state="stopped"}
        values: 0x20
      - series: quorate_schedule_token_expiry_timestamp_seconds{quorate_deployment="bank", quorate_cluster="use1", target_cluster="euw1"}
        values: 18000x20
      - series: quorate_schedule_token_expiry_timestamp_seconds{quorate_deployment="bank", quorate_cluster="use1", target_cluster="usw1"}
        values: 43200x20
    promql_expr_test:
      - expr: count by (alertname, schedule, target_cluster) (ALERTS{alertname=~"QuorateSchedule.*", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {value: 1, labels: '{alertname="QuorateScheduleFailing", schedule="backup"}'}
          - {value: 1, labels: '{alertname="QuorateScheduleStopped", schedule="leader"}'}
          - {value: 1, labels: '{alertname="QuorateScheduleTokensExpireSoon", target_cluster="euw1"}'}
