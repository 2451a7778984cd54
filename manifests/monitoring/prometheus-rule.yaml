# Generated from alerts.yaml for the Prometheus operator: UPDATE_GOLDENS=1 cargo test --test integration monitoring
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: stateful-guardian
  namespace: stateful-guardian
  labels:
    app.kubernetes.io/part-of: stateful-guardian
spec:
  groups:
  - name: guardian-webhook
    rules:
    - alert: GuardianWebhookDown
      expr: absent(guardian_http_connections{server="webhook"} unless on (job, instance) guardian_ready == 0)
      for: 5m
      labels:
        severity: critical
        server: webhook
      annotations:
        summary: The guardian's webhook is down, or not ready.
        description: New StatefulSets are stored unguarded, and neither policies nor guarded StatefulSets can be changed. Pods start, stop and restart as always.
        command: guardian check
        runbook: docs/runbook.md#guardianwebhookdown
        runbook_url: '{{ with "" }}{{ . }}#guardianwebhookdown{{ end }}'
    - alert: GuardianWebhookNotCalled
      expr: min by (configuration) (guardian_webhook_configured) == 0
      for: 2m
      labels:
        severity: critical
      annotations:
        summary: There is no {{ $labels.configuration }} of the guardian, so the API server does not call its webhook.
        description: StatefulSets are stored unguarded, or nothing is denied and policies are not checked. Nothing else fails, so nobody notices.
        command: guardian check
        runbook: docs/runbook.md#guardianwebhooknotcalled
        runbook_url: '{{ with "" }}{{ . }}#guardianwebhooknotcalled{{ end }}'
    - alert: GuardianWebhookFails
      expr: sum(rate(guardian_http_requests_total{server="webhook",code=~"5.."}[5m])) > 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: The guardian's webhook returns errors.
        description: '{{ $value | humanize }} requests per second get no decision: their StatefulSets are stored unguarded, and their policies are rejected.'
        command: guardian check
        runbook: docs/runbook.md#guardianwebhookfails
        runbook_url: '{{ with "" }}{{ . }}#guardianwebhookfails{{ end }}'
    - alert: GuardianWebhookSlow
      expr: histogram_quantile(0.99, sum by (le) (rate(guardian_admission_seconds_bucket[10m]))) > 0.3
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: The guardian's webhook is slow.
        description: 1 % of the decisions take longer than {{ $value | humanizeDuration }}. After 2 s the API server continues without one, and the StatefulSet is stored unguarded.
        command: kubectl -n stateful-guardian top pods -l app.kubernetes.io/name=guardian-webhook
        runbook: docs/runbook.md#guardianwebhookslow
        runbook_url: '{{ with "" }}{{ . }}#guardianwebhookslow{{ end }}'
    - alert: GuardianWebhookNotTrusted
      expr: sum(increase(guardian_http_connections_closed_total{server="webhook",reason=~"handshake|client"}[10m])) > 5
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: Connections to the guardian's webhook fail in the TLS handshake.
        description: '{{ $value | humanize }} within 10 minutes. If they come from an API server, its calls fail, and StatefulSets are stored unguarded.'
        command: guardian check
        runbook: docs/runbook.md#guardianwebhooknottrusted
        runbook_url: '{{ with "" }}{{ . }}#guardianwebhooknottrusted{{ end }}'
    - alert: GuardianCertificateExpires
      expr: min(guardian_certificate_expiry_timestamp_seconds) - time() < 7 * 86400 and min(guardian_certificate_expiry_timestamp_seconds) - time() >= 86400
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: The webhook's certificate expires within a week.
        description: It expires in {{ $value | humanizeDuration }} and should have been renewed three weeks ago. Everything still works.
        command: guardian check
        runbook: docs/runbook.md#guardiancertificateexpires
        runbook_url: '{{ with "" }}{{ . }}#guardiancertificateexpires{{ end }}'
    - alert: GuardianCertificateExpires
      expr: min(guardian_certificate_expiry_timestamp_seconds) - time() < 86400
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: The webhook's certificate expires within a day, has expired, or does not exist.
        description: Without a valid certificate, StatefulSets are stored unguarded, and policies cannot be applied.
        command: guardian check
        runbook: docs/runbook.md#guardiancertificateexpires
        runbook_url: '{{ with "" }}{{ . }}#guardiancertificateexpires{{ end }}'
    - alert: GuardianCertificateRefused
      expr: max(guardian_certificate_refused) > 0
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: The webhook cannot use its new certificate.
        description: It keeps using the previous one until that expires.
        command: guardian check
        runbook: docs/runbook.md#guardiancertificaterefused
        runbook_url: '{{ with "" }}{{ . }}#guardiancertificaterefused{{ end }}'
    - alert: GuardianAuditLinesDropped
      expr: sum(increase(guardian_audit_lines_dropped_total[15m])) > 0
      labels:
        severity: warning
      annotations:
        summary: The audit trail has gaps.
        description: About {{ $value | humanize }} decisions of the last 15 minutes are missing. They were made, but not logged.
        command: kubectl -n stateful-guardian get pods -o wide -l app.kubernetes.io/name=guardian-webhook
        runbook: docs/runbook.md#guardianauditlinesdropped
        runbook_url: '{{ with "" }}{{ . }}#guardianauditlinesdropped{{ end }}'
  - name: guardian-policies
    rules:
    - alert: GuardianPolicyNotApproved
      expr: max by (namespace, set) (guardian_held{reason="PolicyNotApproved"}) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: The policy of {{ $labels.namespace }}/{{ $labels.set }}, or its last edit, is not approved.
        description: An earlier approved revision stays in force; a policy that was never approved does nothing.
        command: guardian status -n {{ $labels.namespace }}
        runbook: docs/runbook.md#guardianpolicynotapproved
        runbook_url: '{{ with "" }}{{ . }}#guardianpolicynotapproved{{ end }}'
    - alert: GuardianSetUnguarded
      expr: min by (namespace, set) (guardian_set_guarded) == 0
      for: 30m
      labels:
        severity: warning
      annotations:
        summary: StatefulSet {{ $labels.namespace }}/{{ $labels.set }} is not guarded, though a policy selects it.
        description: It was stored before its policy or while the webhook was down, or the policy cannot be applied to it. No hooks run in its pods.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiansetunguarded
        runbook_url: '{{ with "" }}{{ . }}#guardiansetunguarded{{ end }}'
  - name: guardian-controller
    rules:
    - alert: GuardianControllerWithoutLeader
      expr: absent(guardian_leader == 1)
      for: 2m
      labels:
        severity: critical
      annotations:
        summary: The guardian's controller has no leader.
        description: No hook runs after a failure, roles and metrics are not updated, and drains may wait for 100 s. Pods start, stop and restart as always, except for those with a position hook or an init hook that waits forever. These wait for a leader before they start.
        command: guardian check
        runbook: docs/runbook.md#guardiancontrollerwithoutleader
        runbook_url: '{{ with "" }}{{ . }}#guardiancontrollerwithoutleader{{ end }}'
    - alert: GuardianNotificationsFail
      expr: max(guardian_notifications_failing) > 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: The guardian's notifications do not arrive.
        description: Nobody in the chat learns of a problem, and the heartbeat has stopped. The databases are not affected.
        command: guardian check
        runbook: docs/runbook.md#guardiannotificationsfail
        runbook_url: '{{ with "" }}{{ . }}#guardiannotificationsfail{{ end }}'
    - alert: GuardianControllerFails
      expr: sum by (reason) (increase(guardian_reconcile_errors_total{reason=~"denied|unavailable"}[15m])) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: The guardian's controller fails to reconcile StatefulSets ({{ $labels.reason }}).
        description: '{{ $value | humanize }} reconciliations have failed within 15 minutes. They are retried; until then, hooks and actions of these StatefulSets wait.'
        command: guardian check
        runbook: docs/runbook.md#guardiancontrollerfails
        runbook_url: '{{ with "" }}{{ . }}#guardiancontrollerfails{{ end }}'
    - alert: GuardianLedgerConflict
      expr: sum(increase(guardian_reconcile_errors_total{reason="conflict"}[15m])) > 10
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: Something else keeps writing the guardian's ledgers.
        description: '{{ $value | humanize }} writes were rejected within 15 minutes because the ledger had changed in the meantime. A few are normal.'
        command: kubectl get pods -A -l app.kubernetes.io/name=guardian-controller
        runbook: docs/runbook.md#guardianledgerconflict
        runbook_url: '{{ with "" }}{{ . }}#guardianledgerconflict{{ end }}'
    - alert: GuardianLedgerUnusable
      expr: sum by (namespace, set, reason) (guardian_held{reason=~"Ledger.*"}) > 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: The ledger of {{ $labels.namespace }}/{{ $labels.set }} cannot be used ({{ $labels.reason }}).
        description: The guardian does nothing for this StatefulSet until its ledger can be read and written again.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianledgerunusable
        runbook_url: '{{ with "" }}{{ . }}#guardianledgerunusable{{ end }}'
  - name: guardian-sets
    rules:
    - alert: GuardianNoWrites
      expr: sum by (namespace, set) (guardian_held{reason="NoWrites"}) > 0
      labels:
        severity: critical
      annotations:
        summary: The database {{ $labels.namespace }}/{{ $labels.set }} does not accept writes.
        description: The policy's write check has failed for 15 s or more, or no Service leads to the primary. The status has the reason.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiannowrites
        runbook_url: '{{ with "" }}{{ . }}#guardiannowrites{{ end }}'
    - alert: GuardianTaskOverdue
      expr: min by (namespace, set, task) (guardian_task_overdue_timestamp_seconds) < time()
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: Task {{ $labels.task }} of {{ $labels.namespace }}/{{ $labels.set }} has no recent success.
        description: Its schedule has come round twice since it last succeeded. If it makes backups, the newest one is older than planned.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiantaskoverdue
        runbook_url: '{{ with "" }}{{ . }}#guardiantaskoverdue{{ end }}'
    - alert: GuardianBackupOverdue
      expr: min by (namespace, set, step) (guardian_backup_overdue_timestamp_seconds) < time()
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: The last successful {{ $labels.step }} of {{ $labels.namespace }}/{{ $labels.set }} is too old.
        description: The backup, or the proof that it restores, has been due twice since it last succeeded. Its CronJob fails or does not run.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianbackupoverdue
        runbook_url: '{{ with "" }}{{ . }}#guardianbackupoverdue{{ end }}'
    - alert: GuardianDataLost
      expr: max by (namespace, set, backup, archived_until) (guardian_data_lost) > 0
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.namespace }}/{{ $labels.set }} has lost its data, or runs on other data than before.'
        description: >-
          {{ if $labels.archived_until }}The archive has the data up to {{ $labels.archived_until }}, and `guardian restore time
          -n {{ $labels.namespace }} {{ $labels.set }} --to-time {{ $labels.archived_until }}` restores it
          {{- else if $labels.backup }}The newest backup is {{ $labels.backup }}, and `guardian restore dump -n {{ $labels.namespace }} {{ $labels.set }}
          --backup {{ $labels.backup }} --replace` restores it{{ else }}The guardian knows no backup from before the loss{{ end }}.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiandatalost
        runbook_url: '{{ with "" }}{{ . }}#guardiandatalost{{ end }}'
    - alert: GuardianDataInDoubt
      expr: max by (namespace, set, problem) (guardian_backup_problem{problem=~"DataLoss|IncompleteRestore"}) > 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.namespace }}/{{ $labels.set }} may have lost data ({{ $labels.problem }}).'
        description: A backup has shrunk sharply or is of other data, or a restore has failed halfway. No backup is deleted until a person restores the data or accepts it.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiandataindoubt
        runbook_url: '{{ with "" }}{{ . }}#guardiandataindoubt{{ end }}'
    - alert: GuardianPasswordRejected
      expr: max by (namespace, set) (guardian_database_problem{rule="password-rejected"}) > 0
      for: 2m
      labels:
        severity: critical
      annotations:
        summary: The database of {{ $labels.namespace }}/{{ $labels.set }} rejects a password that its pod has.
        description: Clients with that password cannot log in. Restart a pod whose variable is outdated, restore the Secret, or store the new password with `guardian run -n {{ $labels.namespace }} {{ $labels.set }} store-password`.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianpasswordrejected
        runbook_url: '{{ with "" }}{{ . }}#guardianpasswordrejected{{ end }}'
    - alert: GuardianDatabaseProblem
      expr: max by (namespace, set, rule) (guardian_database_problem{rule!="password-rejected"}) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: The database of {{ $labels.namespace }}/{{ $labels.set }} reports a problem ({{ $labels.rule }}).
        description: The status has the finding and its remedy.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiandatabaseproblem
        runbook_url: '{{ with "" }}{{ . }}#guardiandatabaseproblem{{ end }}'
    - alert: GuardianRunningOut
      expr: max by (namespace, set, rule) (guardian_running_out{rule!="volume-full"}) > 0
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: StatefulSet {{ $labels.namespace }}/{{ $labels.set }} is running out of disk space or memory ({{ $labels.rule }}).
        description: The status names the pod, what it uses, and the remedy.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianrunningout
        runbook_url: '{{ with "" }}{{ . }}#guardianrunningout{{ end }}'
    - alert: GuardianVolumeFull
      expr: max by (namespace, set, rule) (guardian_running_out{rule="volume-full"}) > 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: A volume of {{ $labels.namespace }}/{{ $labels.set }} is full.
        description: The status names the pod, what it uses, and the remedy.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianvolumefull
        runbook_url: '{{ with "" }}{{ . }}#guardianvolumefull{{ end }}'
    - alert: GuardianDatabaseCertificateExpires
      expr: min by (namespace, set) (tls_certificate_expiry_timestamp_seconds{set!=""} and on (namespace, set) guardian_set_guarded) - time() < 7 * 86400
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: The certificate that clients of {{ $labels.namespace }}/{{ $labels.set }} see expires within a week.
        description: Either it has not been renewed, or the server has not loaded the new files.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiandatabasecertificateexpires
        runbook_url: '{{ with "" }}{{ . }}#guardiandatabasecertificateexpires{{ end }}'
    - alert: GuardianRepositoryFails
      expr: max by (namespace, set, problem) (guardian_backup_problem{problem=~"RetentionFailed|CheckFailed|BaseBackupFailed|RepositoryDamaged|BackupIncomplete"}) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: The backup repository of {{ $labels.namespace }}/{{ $labels.set }} needs attention ({{ $labels.problem }}).
        description: Retention, a base backup or a check has failed. If the repository is damaged, its repair begins with `restic repair index`.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianrepositoryfails
        runbook_url: '{{ with "" }}{{ . }}#guardianrepositoryfails{{ end }}'
    - alert: GuardianHookFailed
      expr: time() - max by (namespace, set, hook) (guardian_hook_failed_timestamp_seconds) < 3600
      labels:
        severity: warning
      annotations:
        summary: '{{ $labels.hook }} of {{ $labels.namespace }}/{{ $labels.set }} has failed, and has not succeeded since.'
        description: The last time was {{ $value | humanizeDuration }} ago, after all attempts that the policy allows. A member may be running outside of its cluster.
        command: guardian history -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianhookfailed
        runbook_url: '{{ with "" }}{{ . }}#guardianhookfailed{{ end }}'
    - alert: GuardianEpisodeOpen
      expr: time() - min by (namespace, set, scenario) (guardian_episode_opened_timestamp_seconds{scenario!="command"}) > 1800
      for: 1m
      labels:
        severity: warning
      annotations:
        summary: An operation in {{ $labels.namespace }}/{{ $labels.set }} ({{ $labels.scenario }}) does not finish.
        description: It has been in progress for {{ $value | humanizeDuration }}. Until it ends, the guardian does nothing else in its pods.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianepisodeopen
        runbook_url: '{{ with "" }}{{ . }}#guardianepisodeopen{{ end }}'
    - alert: GuardianSetWaitsForPerson
      expr: sum by (namespace, set, reason) (guardian_held{reason=~"UnknownHistory|BootstrapFailed|HookFailed|BreakerOpen|NotFenced|NoFailover|RoleContested|SeparateDatabases|EmptyPrimary|RoleOutdated|RoleMissing|TwoBudgets|ClusterRestart|UpdateStopped|NoSuchContainer|NoSuchRole|Forbidden|PolicyInvalid|VolumeCannotGrow|EmptyDatabase|BackupsBlocked|ReplacingData"}) > 0
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: StatefulSet {{ $labels.namespace }}/{{ $labels.set }} needs your decision ({{ $labels.reason }}).
        description: The guardian has stopped before an action, and does not continue until somebody has looked.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiansetwaitsforperson
        runbook_url: '{{ with "" }}{{ . }}#guardiansetwaitsforperson{{ end }}'
    - alert: GuardianSetHeld
      expr: sum by (namespace, set, reason) (guardian_held{reason=~"HeldBy|NoPod|RoleUnknown|NoRunner|LoginFailed|Quorum|Budget|RuleBudget|VolumeAttached|NotSelected|MembersNotCurrent|AwaitsBackup|ApiUnavailable|PodPending|PodTerminating|VolumeGrowing|VolumeReplacement"}) > 0
      for: 30m
      labels:
        severity: warning
      annotations:
        summary: An action in {{ $labels.namespace }}/{{ $labels.set }} has been waiting for half an hour ({{ $labels.reason }}).
        description: It continues by itself as soon as the reason is gone.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiansetheld
        runbook_url: '{{ with "" }}{{ . }}#guardiansetheld{{ end }}'
    - alert: GuardianFailoverUnready
      expr: sum by (namespace, set) (guardian_held{reason="FailoverUnready"}) > 0
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: If the primary of {{ $labels.namespace }}/{{ $labels.set }} were lost now, no replica would take over.
        description: The database serves. Its policy has a failover, but a replica is away, or the StatefulSet does not allow one.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianfailoverunready
        runbook_url: '{{ with "" }}{{ . }}#guardianfailoverunready{{ end }}'
    - alert: GuardianStorm
      expr: sum by (namespace) (guardian_held{reason="Braked"}) > 0
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: More hooks are due in namespace {{ $labels.namespace }} than may run at the same time.
        description: '{{ $value }} StatefulSets wait for their turn. Many pods have failed together, or hooks are slow. Other namespaces are not affected.'
        command: guardian status -n {{ $labels.namespace }}
        runbook: docs/runbook.md#guardianstorm
        runbook_url: '{{ with "" }}{{ . }}#guardianstorm{{ end }}'
    - alert: GuardianReadinessFlaps
      expr: sum by (namespace, set) (guardian_held{reason="Flapping"}) > 0
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: Pods of {{ $labels.namespace }}/{{ $labels.set }} keep changing between ready and not ready.
        description: '{{ $value }} pods. Until they are stable, the guardian disrupts no other pod of the StatefulSet.'
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianreadinessflaps
        runbook_url: '{{ with "" }}{{ . }}#guardianreadinessflaps{{ end }}'
    - alert: GuardianUpdateWaits
      # A new leader begins without it.
      expr: max by (namespace, set) (max_over_time(guardian_held{reason="UpdateWaits"}[15m])) > 0
      for: 8d
      labels:
        severity: warning
      annotations:
        summary: An update of {{ $labels.namespace }}/{{ $labels.set }} has been waiting for more than a week.
        description: Its window has not been long enough, or nobody has allowed or resumed it. A pod that is replaced for another reason gets the new template.
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianupdatewaits
        runbook_url: '{{ with "" }}{{ . }}#guardianupdatewaits{{ end }}'
    - alert: GuardianSetOnHold
      expr: max by (namespace, set) (max_over_time(guardian_held{reason="OnHold"}[15m])) > 0
      for: 12h
      labels:
        severity: warning
      annotations:
        summary: StatefulSet {{ $labels.namespace }}/{{ $labels.set }} has been on hold for 12 hours.
        description: 'Somebody has switched the guardian off for it, and may have forgotten it: no hooks, no actions, no denials.'
        command: guardian status -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardiansetonhold
        runbook_url: '{{ with "" }}{{ . }}#guardiansetonhold{{ end }}'
  - name: guardian-metrics
    rules:
    - alert: GuardianCollectLate
      expr: histogram_quantile(0.9, sum by (le) (rate(guardian_collect_lateness_seconds_bucket[10m]))) > 3 or sum(rate(guardian_collect_skipped_total[10m])) > 0.1
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: Roles and metrics are collected late, or not at all.
        description: Metrics are older than their interval, and rules and role labels react late.
        command: kubectl -n stateful-guardian top pods -l app.kubernetes.io/name=guardian-controller
        runbook: docs/runbook.md#guardiancollectlate
        runbook_url: '{{ with "" }}{{ . }}#guardiancollectlate{{ end }}'
    - alert: GuardianMetricDown
      expr: min by (namespace, set, pod, metric) (guardian_metric_up) == 0
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: Metric {{ $labels.metric }} of {{ $labels.namespace }}/{{ $labels.pod }} is missing.
        description: Its command fails, times out, or prints invalid output. Rules on this metric do not act.
        command: guardian explain -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianmetricdown
        runbook_url: '{{ with "" }}{{ . }}#guardianmetricdown{{ end }}'
    - alert: GuardianSeriesDropped
      expr: sum by (namespace, set, reason) (guardian_metric_series_dropped) > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: Series of {{ $labels.namespace }}/{{ $labels.set }} are collected but not exported ({{ $labels.reason }}).
        description: '{{ $value }} series exceed a limit, or conflict with the same metric in another policy.'
        command: guardian explain -n {{ $labels.namespace }} {{ $labels.set }}
        runbook: docs/runbook.md#guardianseriesdropped
        runbook_url: '{{ with "" }}{{ . }}#guardianseriesdropped{{ end }}'
