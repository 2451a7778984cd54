# Run with `promtool test rules alerts.test.yaml`: tests each alert with and without a reason to fire. Samples are a minute
# apart: `4+0x30` is 4 for half an hour, `0+2x60` grows by 2 per minute for an hour, and `_x30` is missing for half an hour.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
- name: nothing fires where all is well
  interval: 1m
  input_series:
  - {series: 'guardian_http_connections{server="webhook",pod="a"}', values: '2+0x180'}
  - {series: 'guardian_webhook_configured{configuration="MutatingWebhookConfiguration",pod="a"}', values: '1+0x180'}
  - {series: 'guardian_http_requests_total{server="webhook",code="200"}', values: '0+60x180'}
  - {series: 'guardian_http_connections_closed_total{server="webhook",reason="idle"}', values: '0+1x180'}
  - {series: 'guardian_admission_seconds_bucket{decision="patched",le="0.3"}', values: '0+60x180'}
  - {series: 'guardian_admission_seconds_bucket{decision="patched",le="+Inf"}', values: '0+60x180'}
  - {series: 'guardian_certificate_expiry_timestamp_seconds{pod="a"}', values: '2592000+0x180'}
  - {series: 'guardian_certificate_refused{pod="a"}', values: '0+0x180'}
  - {series: 'guardian_audit_lines_dropped_total{pod="a"}', values: '0+0x180'}
  - {series: 'guardian_set_guarded{namespace="shop",set="redis"}', values: '1+0x180'}
  - {series: 'guardian_leader{pod="b"}', values: '1+0x180'}
  - {series: 'guardian_leader{pod="c"}', values: '0+0x180'}
  - {series: 'guardian_reconcile_errors_total{reason="conflict"}', values: '0+0x180'}
  - {series: 'guardian_reconcile_errors_total{reason="denied"}', values: '0+0x180'}
  - {series: 'guardian_reconcile_errors_total{reason="ledger"}', values: '0+0x180'}
  - {series: 'guardian_reconcile_errors_total{reason="unavailable"}', values: '0+0x180'}
  - {series: 'guardian_hook_runs_total{namespace="shop",set="redis",hook="rejoin",reason="Crash",verdict="Succeeded"}', values: '0+1x180'}
  - {series: 'guardian_collect_lateness_seconds_bucket{le="3"}', values: '0+60x180'}
  - {series: 'guardian_collect_lateness_seconds_bucket{le="+Inf"}', values: '0+60x180'}
  - {series: 'guardian_collect_skipped_total{probe="metric"}', values: '0+0x180'}
  - {series: 'guardian_metric_up{namespace="shop",set="redis",pod="redis-0",metric="redis_keys"}', values: '1+0x180'}
  - {series: 'guardian_metric_series_dropped{namespace="shop",set="redis",reason="bound"}', values: '0+0x180'}
  promql_expr_test:
  - {expr: ALERTS, eval_time: 3h, exp_samples: []}
- name: an alert says which set it is about, and where to read on
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="UnknownHistory"}', values: '1+0x10'}
  alert_rule_test:
  - eval_time: 10m
    alertname: GuardianSetWaitsForPerson
    exp_alerts:
    - exp_labels: {namespace: shop, set: redis, reason: UnknownHistory, severity: critical}
      exp_annotations:
        summary: StatefulSet shop/redis needs your decision (UnknownHistory).
        description: The guardian has stopped before an action, and does not continue until somebody has looked.
        command: guardian status -n shop redis
        runbook: docs/runbook.md#guardiansetwaitsforperson
        runbook_url: ''
- name: 'GuardianWebhookDown: the last webhook is gone after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_http_connections{server="webhook",pod="a"}', values: '3+0x20 _x70'}
  - {series: 'guardian_http_connections{server="webhook",pod="b"}', values: '3+0x30 _x60'}
  - {series: 'guardian_http_connections{server="probe",pod="c"}', values: '1+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianWebhookDown",alertstate="firing"}', eval_time: 34m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianWebhookDown",alertstate="firing"}'
    eval_time: 41m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianWebhookDown",alertstate="firing",server="webhook",severity="critical"}', value: 1}
- name: 'GuardianWebhookDown: all webhooks run, and one of them is ready for half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_http_connections{server="webhook",job="guardian",instance="a"}', values: '0+0x90'}
  - {series: 'guardian_http_connections{server="webhook",job="guardian",instance="b"}', values: '0+0x90'}
  - {series: 'guardian_ready{job="guardian",instance="a"}', values: '0+0x90'}
  - {series: 'guardian_ready{job="guardian",instance="b"}', values: '1+0x30 0+0x60'}
  - {series: 'guardian_ready{job="guardian",instance="controller"}', values: '1+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianWebhookDown",alertstate="firing"}', eval_time: 34m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianWebhookDown",alertstate="firing"}'
    eval_time: 37m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianWebhookDown",alertstate="firing",server="webhook",severity="critical"}', value: 1}
- name: 'GuardianWebhookNotCalled: one of the two configurations is deleted after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_webhook_configured{configuration="MutatingWebhookConfiguration",pod="a"}', values: '1+0x30 0+0x30'}
  - {series: 'guardian_webhook_configured{configuration="ValidatingWebhookConfiguration",pod="a"}', values: '1+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianWebhookNotCalled",alertstate="firing"}', eval_time: 32m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianWebhookNotCalled",alertstate="firing"}'
    eval_time: 35m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianWebhookNotCalled",alertstate="firing",configuration="MutatingWebhookConfiguration",severity="critical"}', value: 1}
- name: 'GuardianNotificationsFail: the delivery of the leader fails after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_notifications_failing{pod="a"}', values: '0+0x30 1+0x30'}
  - {series: 'guardian_notifications_failing{pod="b"}', values: '0+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianNotificationsFail",alertstate="firing"}', eval_time: 34m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianNotificationsFail",alertstate="firing"}'
    eval_time: 38m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianNotificationsFail",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianWebhookFails: reviews are answered with 503 for ten minutes; before, with 400'
  interval: 1m
  input_series:
  - {series: 'guardian_http_requests_total{server="webhook",code="503"}', values: '0+0x30 0+6x10'}
  - {series: 'guardian_http_requests_total{server="webhook",code="400"}', values: '0+6x90'}
  - {series: 'guardian_http_requests_total{server="probe",code="503"}', values: '0+6x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianWebhookFails",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianWebhookFails",alertstate="firing"}'
    eval_time: 38m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianWebhookFails",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianWebhookSlow: after half an hour, decisions take half a second'
  interval: 1m
  input_series:
  - {series: 'guardian_admission_seconds_bucket{decision="patched",le="0.1"}', values: '0+10x30 300+0x60'}
  - {series: 'guardian_admission_seconds_bucket{decision="patched",le="0.3"}', values: '0+10x30 300+0x60'}
  - {series: 'guardian_admission_seconds_bucket{decision="patched",le="1"}', values: '0+10x90'}
  - {series: 'guardian_admission_seconds_bucket{decision="patched",le="+Inf"}', values: '0+10x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianWebhookSlow",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianWebhookSlow",alertstate="firing"}'
    eval_time: 45m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianWebhookSlow",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianWebhookNotTrusted: handshakes fail, two a minute, after half an hour in which idle connections were closed'
  interval: 1m
  input_series:
  - {series: 'guardian_http_connections_closed_total{server="webhook",reason="handshake"}', values: '0+0x30 0+2x60'}
  - {series: 'guardian_http_connections_closed_total{server="webhook",reason="idle"}', values: '0+5x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianWebhookNotTrusted",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianWebhookNotTrusted",alertstate="firing"}'
    eval_time: 50m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianWebhookNotTrusted",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianCertificateExpires: of two webhooks one is not renewed: 30 days, then 3 days before the end'
  interval: 1m
  input_series:
  - {series: 'guardian_certificate_expiry_timestamp_seconds{pod="a"}', values: '2592000+0x90'}
  - {series: 'guardian_certificate_expiry_timestamp_seconds{pod="b"}', values: '2592000+0x30 259200+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianCertificateExpires",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianCertificateExpires",alertstate="firing"}'
    eval_time: 37m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianCertificateExpires",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianCertificateExpires: there is no certificate, or it ends today'
  interval: 1m
  input_series:
  - {series: 'guardian_certificate_expiry_timestamp_seconds{pod="a"}', values: '2592000+0x30 0+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianCertificateExpires",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianCertificateExpires",alertstate="firing"}'
    eval_time: 37m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianCertificateExpires",alertstate="firing",severity="critical"}', value: 1}
- name: 'GuardianCertificateRefused: the files cannot be used after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_certificate_refused{pod="a"}', values: '0+0x30 1+0x60'}
  - {series: 'guardian_certificate_refused{pod="b"}', values: '0+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianCertificateRefused",alertstate="firing"}', eval_time: 39m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianCertificateRefused",alertstate="firing"}'
    eval_time: 42m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianCertificateRefused",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianAuditLinesDropped: a line is lost after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_audit_lines_dropped_total{pod="a"}', values: '0+0x30 1+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianAuditLinesDropped",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianAuditLinesDropped",alertstate="firing"}'
    eval_time: 32m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianAuditLinesDropped",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianAuditLinesDropped: and forgotten a quarter of an hour later'
  interval: 1m
  input_series:
  - {series: 'guardian_audit_lines_dropped_total{pod="a"}', values: '0+0x30 1+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianAuditLinesDropped",alertstate="firing"}', eval_time: 50m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianAuditLinesDropped",alertstate="firing"}'
    eval_time: 35m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianAuditLinesDropped",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianPolicyNotApproved: an edit waits after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="PolicyNotApproved"}', values: '_x30 1+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianPolicyNotApproved",alertstate="firing"}', eval_time: 44m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianPolicyNotApproved",alertstate="firing"}'
    eval_time: 47m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianPolicyNotApproved",alertstate="firing",namespace="shop",set="redis",severity="warning"}', value: 1}
- name: 'GuardianSetUnguarded: of two sets one is not guarded'
  interval: 1m
  input_series:
  - {series: 'guardian_set_guarded{namespace="shop",set="redis"}', values: '1+0x90'}
  - {series: 'guardian_set_guarded{namespace="shop",set="search"}', values: '1+0x30 0+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianSetUnguarded",alertstate="firing"}', eval_time: 59m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianSetUnguarded",alertstate="firing"}'
    eval_time: 1h2m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianSetUnguarded",alertstate="firing",namespace="shop",set="search",severity="warning"}', value: 1}
- name: 'GuardianControllerWithoutLeader: the leader stops to lead, and the other does not begin to'
  interval: 1m
  input_series:
  - {series: 'guardian_leader{pod="a"}', values: '1+0x30 0+0x60'}
  - {series: 'guardian_leader{pod="b"}', values: '0+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianControllerWithoutLeader",alertstate="firing"}', eval_time: 31m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianControllerWithoutLeader",alertstate="firing"}'
    eval_time: 34m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianControllerWithoutLeader",alertstate="firing",severity="critical"}', value: 1}
- name: 'GuardianControllerWithoutLeader: one takes over from the other within a minute'
  interval: 1m
  input_series:
  - {series: 'guardian_leader{pod="a"}', values: '1+0x30 0+0x4 _x50'}
  - {series: 'guardian_leader{pod="b"}', values: '0+0x31 1+0x20 0+0x40'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianControllerWithoutLeader",alertstate="firing"}', eval_time: 45m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianControllerWithoutLeader",alertstate="firing"}'
    eval_time: 56m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianControllerWithoutLeader",alertstate="firing",severity="critical"}', value: 1}
- name: 'GuardianControllerFails: nothing answers after half an hour; before, there was a conflict a minute'
  interval: 1m
  input_series:
  - {series: 'guardian_reconcile_errors_total{reason="unavailable"}', values: '0+0x30 0+1x60'}
  - {series: 'guardian_reconcile_errors_total{reason="denied"}', values: '0+0x90'}
  - {series: 'guardian_reconcile_errors_total{reason="conflict"}', values: '0+1x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianControllerFails",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianControllerFails",alertstate="firing"}'
    eval_time: 50m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianControllerFails",alertstate="firing",reason="unavailable",severity="warning"}', value: 1}
- name: 'GuardianLedgerConflict: a conflict a minute after half an hour; before, one in six minutes'
  interval: 1m
  input_series:
  - {series: 'guardian_reconcile_errors_total{reason="conflict"}', values: '0 0 0 0 0 0 1 1 1 1 1 1 2 2 2 2 2 2 3 3 3 3 3 3 4 4 4 4 4 4 5+1x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianLedgerConflict",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianLedgerConflict",alertstate="firing"}'
    eval_time: 1h5m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianLedgerConflict",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianLedgerUnusable: a newer guardian has written the ledger'
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="LedgerTooNew"}', values: '_x30 1+0x60'}
  - {series: 'guardian_held{namespace="shop",set="search",reason="Quorum"}', values: '1+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianLedgerUnusable",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianLedgerUnusable",alertstate="firing"}'
    eval_time: 33m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianLedgerUnusable",alertstate="firing",namespace="shop",reason="LedgerTooNew",set="redis",severity="critical"}', value: 1}
- name: 'GuardianHookFailed: a hook fails after half an hour, and an hour later it is over, whoever leads'
  interval: 1m
  input_series:
  - {series: 'guardian_hook_failed_timestamp_seconds{namespace="shop",set="redis",hook="rejoin",pod="a"}', values: '_x30 1800+0x20 _x100'}
  - {series: 'guardian_hook_failed_timestamp_seconds{namespace="shop",set="redis",hook="rejoin",pod="b"}', values: '_x50 1800+0x100'}
  - {series: 'guardian_hook_failed_timestamp_seconds{namespace="shop",set="search",hook="join",pod="b"}', values: '-9000+0x150'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianHookFailed",alertstate="firing"}', eval_time: 29m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianHookFailed",alertstate="firing"}'
    eval_time: 1h20m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianHookFailed",alertstate="firing",hook="rejoin",namespace="shop",set="redis",severity="warning"}', value: 1}
  - {expr: 'ALERTS{alertname="GuardianHookFailed",alertstate="firing"}', eval_time: 1h32m, exp_samples: []}
- name: 'GuardianEpisodeOpen: one is opened after half an hour and stays open; others come and go'
  interval: 1m
  input_series:
  - {series: 'guardian_episode_opened_timestamp_seconds{namespace="shop",set="redis",scenario="start"}', values: '_x30 1800+0x60'}
  - {series: 'guardian_episode_opened_timestamp_seconds{namespace="shop",set="search",scenario="start"}', values: '0+600x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianEpisodeOpen",alertstate="firing"}', eval_time: 1h, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianEpisodeOpen",alertstate="firing"}'
    eval_time: 1h3m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianEpisodeOpen",alertstate="firing",namespace="shop",scenario="start",set="redis",severity="warning"}', value: 1}
- name: 'GuardianSetWaitsForPerson: nobody knows what the volumes hold'
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="UnknownHistory"}', values: '_x30 2+0x60'}
  - {series: 'guardian_held{namespace="shop",set="redis",reason="RuleBudget"}', values: '1+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianSetWaitsForPerson",alertstate="firing"}', eval_time: 34m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianSetWaitsForPerson",alertstate="firing"}'
    eval_time: 37m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianSetWaitsForPerson",alertstate="firing",namespace="shop",reason="UnknownHistory",set="redis",severity="critical"}', value: 1}
- name: 'GuardianSetHeld: too few are ready for an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="Quorum"}', values: '_x30 1+0x60'}
  - {series: 'guardian_held{namespace="shop",set="redis",reason="OnHold"}', values: '1+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianSetHeld",alertstate="firing"}', eval_time: 59m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianSetHeld",alertstate="firing"}'
    eval_time: 1h2m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianSetHeld",alertstate="firing",namespace="shop",reason="Quorum",set="redis",severity="warning"}', value: 1}
- name: 'GuardianNoWrites: the write check fails after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="NoWrites"}', values: '_x30 1+0x60'}
  - {series: 'guardian_held{namespace="shop",set="search",reason="Quorum"}', values: '1+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianNoWrites",alertstate="firing"}', eval_time: 29m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianNoWrites",alertstate="firing"}'
    eval_time: 30m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianNoWrites",alertstate="firing",namespace="shop",set="redis",severity="critical"}', value: 1}
- name: 'GuardianTaskOverdue: one task has not succeeded for too long after half an hour, and another one goes on succeeding'
  interval: 1m
  input_series:
  - {series: 'guardian_task_overdue_timestamp_seconds{namespace="shop",set="redis",task="backup"}', values: '1800+0x90'}
  - {series: 'guardian_task_overdue_timestamp_seconds{namespace="shop",set="redis",task="vacuum"}', values: '120+60x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianTaskOverdue",alertstate="firing"}', eval_time: 44m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianTaskOverdue",alertstate="firing"}'
    eval_time: 50m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianTaskOverdue",alertstate="firing",namespace="shop",set="redis",severity="warning",task="backup"}', value: 1}
- name: 'GuardianBackupOverdue: backups go on, but the last proof is too old after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_backup_overdue_timestamp_seconds{namespace="shop",set="redis",step="proof"}', values: '1800+0x90'}
  - {series: 'guardian_backup_overdue_timestamp_seconds{namespace="shop",set="redis",step="backup"}', values: '120+60x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianBackupOverdue",alertstate="firing"}', eval_time: 44m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianBackupOverdue",alertstate="firing"}'
    eval_time: 50m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianBackupOverdue",alertstate="firing",namespace="shop",set="redis",severity="warning",step="proof"}', value: 1}
- name: 'GuardianDataLost: the volume is lost after half an hour, and the alert does not wait'
  interval: 1m
  input_series:
  - {series: 'guardian_data_lost{namespace="shop",set="redis",backup="4f2a"}', values: '_x30 1+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianDataLost",alertstate="firing"}', eval_time: 29m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianDataLost",alertstate="firing"}'
    eval_time: 30m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianDataLost",alertstate="firing",backup="4f2a",namespace="shop",set="redis",severity="critical"}', value: 1}
- name: 'GuardianDataInDoubt: a backup shrinks after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_backup_problem{namespace="shop",set="redis",problem="DataLoss"}', values: '_x30 1+0x60'}
  - {series: 'guardian_backup_problem{namespace="shop",set="search",problem="CheckFailed"}', values: '1+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianDataInDoubt",alertstate="firing"}', eval_time: 29m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianDataInDoubt",alertstate="firing"}'
    eval_time: 35m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianDataInDoubt",alertstate="firing",namespace="shop",problem="DataLoss",set="redis",severity="critical"}', value: 1}
- name: 'GuardianRepositoryFails: retention fails after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_backup_problem{namespace="shop",set="redis",problem="RetentionFailed"}', values: '_x30 1+0x60'}
  - {series: 'guardian_backup_problem{namespace="shop",set="search",problem="DataLoss"}', values: '1+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianRepositoryFails",alertstate="firing"}', eval_time: 29m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianRepositoryFails",alertstate="firing"}'
    eval_time: 50m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianRepositoryFails",alertstate="firing",namespace="shop",problem="RetentionFailed",set="redis",severity="warning"}', value: 1}
- name: 'GuardianFailoverUnready: a replica is away after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="FailoverUnready"}', values: '_x30 1+0x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianFailoverUnready",alertstate="firing"}', eval_time: 35m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianFailoverUnready",alertstate="firing"}'
    eval_time: 45m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianFailoverUnready",alertstate="firing",namespace="shop",set="redis",severity="warning"}', value: 1}
- name: 'GuardianStorm: sets of one namespace wait after half an hour; those of another did for a moment'
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="Braked"}', values: '_x30 1+0x60'}
  - {series: 'guardian_held{namespace="shop",set="search",reason="Braked"}', values: '_x30 1+0x60'}
  - {series: 'guardian_held{namespace="bank",set="redis",reason="Braked"}', values: '_x20 1+0x1 _x70'}
  - {series: 'guardian_held{namespace="bank",set="redis",reason="Quorum"}', values: '1+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianStorm",alertstate="firing"}', eval_time: 31m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianStorm",alertstate="firing"}'
    eval_time: 35m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianStorm",alertstate="firing",namespace="shop",severity="warning"}', value: 1}
- name: 'GuardianReadinessFlaps: a pod does after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="Flapping"}', values: '_x30 1+0x60'}
  - {series: 'guardian_held{namespace="shop",set="search",reason="Flapping"}', values: '_x10 1+0x5 _x75'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianReadinessFlaps",alertstate="firing"}', eval_time: 39m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianReadinessFlaps",alertstate="firing"}'
    eval_time: 42m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianReadinessFlaps",alertstate="firing",namespace="shop",set="redis",severity="warning"}', value: 1}
- name: 'GuardianSetOnHold: it is forgotten for half a day, in which the leader changes'
  interval: 1m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="OnHold"}', values: '_x30 1+0x300 _x5 1+0x455'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianSetOnHold",alertstate="firing"}', eval_time: 12h, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianSetOnHold",alertstate="firing"}'
    eval_time: 12h32m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianSetOnHold",alertstate="firing",namespace="shop",set="redis",severity="warning"}', value: 1}
- name: 'GuardianUpdateWaits: nobody has allowed it for more than a week'
  interval: 2m
  input_series:
  - {series: 'guardian_held{namespace="shop",set="redis",reason="UpdateWaits"}', values: '_ 1+0x6000'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianUpdateWaits",alertstate="firing"}', eval_time: 8d, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianUpdateWaits",alertstate="firing"}'
    eval_time: 8d2h
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianUpdateWaits",alertstate="firing",namespace="shop",set="redis",severity="warning"}', value: 1}
- name: 'GuardianCollectLate: one in five is asked ten seconds late after half an hour'
  interval: 1m
  input_series:
  - {series: 'guardian_collect_lateness_seconds_bucket{le="3"}', values: '0+10x30 300+8x60'}
  - {series: 'guardian_collect_lateness_seconds_bucket{le="10"}', values: '0+10x90'}
  - {series: 'guardian_collect_lateness_seconds_bucket{le="+Inf"}', values: '0+10x90'}
  - {series: 'guardian_collect_skipped_total{probe="metric"}', values: '0+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianCollectLate",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianCollectLate",alertstate="firing"}'
    eval_time: 1h
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianCollectLate",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianCollectLate: nobody has the time for twelve a minute'
  interval: 1m
  input_series:
  - {series: 'guardian_collect_lateness_seconds_bucket{le="3"}', values: '0+10x90'}
  - {series: 'guardian_collect_lateness_seconds_bucket{le="+Inf"}', values: '0+10x90'}
  - {series: 'guardian_collect_skipped_total{probe="metric"}', values: '0+0x30 0+12x60'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianCollectLate",alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianCollectLate",alertstate="firing"}'
    eval_time: 1h
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianCollectLate",alertstate="firing",severity="warning"}', value: 1}
- name: 'GuardianMetricDown: a command of one pod fails after half an hour; that of another did for a moment'
  interval: 1m
  input_series:
  - {series: 'guardian_metric_up{namespace="shop",set="redis",pod="redis-0",metric="redis_keys"}', values: '1+0x30 0+0x60'}
  - {series: 'guardian_metric_up{namespace="shop",set="redis",pod="redis-1",metric="redis_keys"}', values: '1+0x10 0+0x5 1+0x75'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianMetricDown",alertstate="firing"}', eval_time: 39m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianMetricDown",alertstate="firing"}'
    eval_time: 42m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianMetricDown",alertstate="firing",metric="redis_keys",namespace="shop",pod="redis-0",set="redis",severity="warning"}', value: 1}
- name: 'GuardianSeriesDropped: a metric has more series than are served'
  interval: 1m
  input_series:
  - {series: 'guardian_metric_series_dropped{namespace="shop",set="redis",reason="bound"}', values: '0+0x30 12+0x60'}
  - {series: 'guardian_metric_series_dropped{namespace="shop",set="redis",reason="conflict"}', values: '0+0x90'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianSeriesDropped",alertstate="firing"}', eval_time: 44m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianSeriesDropped",alertstate="firing"}'
    eval_time: 47m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianSeriesDropped",alertstate="firing",namespace="shop",reason="bound",set="redis",severity="warning"}', value: 1}
- name: 'GuardianPasswordRejected: only a rejected password counts'
  interval: 1m
  input_series:
  - {series: 'guardian_database_problem{namespace="shop",set="db",rule="password-rejected"}', values: '_x10 1+0x30'}
  - {series: 'guardian_database_problem{namespace="shop",set="other",rule="collation-changed"}', values: '1+0x40'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianPasswordRejected",alertstate="firing"}', eval_time: 10m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianPasswordRejected",alertstate="firing"}'
    eval_time: 30m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianPasswordRejected",alertstate="firing",namespace="shop",set="db",severity="critical"}', value: 1}
- name: 'GuardianDatabaseProblem: a rejected password has an alert of its own'
  interval: 1m
  input_series:
  - {series: 'guardian_database_problem{namespace="shop",set="db",rule="collation-changed"}', values: '_x10 1+0x30'}
  - {series: 'guardian_database_problem{namespace="shop",set="other",rule="password-rejected"}', values: '1+0x40'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianDatabaseProblem",alertstate="firing"}', eval_time: 10m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianDatabaseProblem",alertstate="firing"}'
    eval_time: 30m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianDatabaseProblem",alertstate="firing",namespace="shop",set="db",rule="collation-changed",severity="warning"}', value: 1}
- name: 'GuardianDatabaseCertificateExpires: one pod still serves the old certificate'
  interval: 1m
  input_series:
  - {series: 'guardian_set_guarded{namespace="shop",set="db"}', values: '1+0x40'}
  - {series: 'tls_certificate_expiry_timestamp_seconds{namespace="shop",set="db",pod="db-0"}', values: '605400+0x40'}
  - {series: 'tls_certificate_expiry_timestamp_seconds{namespace="shop",set="db",pod="db-1"}', values: '7776000+0x40'}
  - {series: 'tls_certificate_expiry_timestamp_seconds{namespace="shop",job="another-exporter"}', values: '0+0x40'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianDatabaseCertificateExpires",alertstate="firing"}', eval_time: 10m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianDatabaseCertificateExpires",alertstate="firing"}'
    eval_time: 30m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianDatabaseCertificateExpires",alertstate="firing",namespace="shop",set="db",severity="warning"}', value: 1}
- name: 'GuardianRunningOut: volume-full has an alert of its own'
  interval: 1m
  input_series:
  - {series: 'guardian_running_out{namespace="shop",set="db",rule="volume-filling"}', values: '_x10 1+0x30'}
  - {series: 'guardian_running_out{namespace="shop",set="other",rule="volume-full"}', values: '1+0x40'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianRunningOut",alertstate="firing"}', eval_time: 10m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianRunningOut",alertstate="firing"}'
    eval_time: 15m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianRunningOut",alertstate="firing",namespace="shop",set="db",rule="volume-filling",severity="warning"}', value: 1}
- name: 'GuardianVolumeFull: volume-filling has an alert of its own'
  interval: 1m
  input_series:
  - {series: 'guardian_running_out{namespace="shop",set="db",rule="volume-full"}', values: '_x10 1+0x30'}
  - {series: 'guardian_running_out{namespace="shop",set="other",rule="volume-filling"}', values: '1+0x40'}
  promql_expr_test:
  - {expr: 'ALERTS{alertname="GuardianVolumeFull",alertstate="firing"}', eval_time: 10m, exp_samples: []}
  - expr: 'ALERTS{alertname="GuardianVolumeFull",alertstate="firing"}'
    eval_time: 15m
    exp_samples:
    - {labels: 'ALERTS{alertname="GuardianVolumeFull",alertstate="firing",namespace="shop",set="db",rule="volume-full",severity="critical"}', value: 1}
