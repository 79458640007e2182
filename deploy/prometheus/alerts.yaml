# Prometheus alerts for Gesta, documented in docs/operations/runbook.md. The scrape job must be named "gesta":
#
#   scrape_configs:
#     - job_name: gesta
#       static_configs: [{targets: ["127.0.0.1:7080"]}]
groups:
  - name: gesta
    rules:
      - alert: GestaDown
        expr: 'up{job="gesta"} == 0'
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Node is down"
          description: "{{ $labels.instance }} has not responded to Prometheus for one minute."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestadown
      - alert: GestaNotReady
        expr: 'gesta_ready == 0'
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Node is not ready"
          description: "{{ $labels.instance }} has not been ready for two minutes. See /ready for the failing check."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestanotready
      - alert: GestaLogFailed
        expr: 'gesta_log_failed == 1'
        for: 0m
        labels: {severity: page}
        annotations:
          summary: "Log write or sync failed"
          description: "{{ $labels.instance }} has stopped writing to the affected log and must be restarted."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestalogfailed
      - alert: GestaNoLeader
        expr: 'max by (job, shard) (gesta_shard_leader) == 0'
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Shard has no leader"
          description: "Shard {{ $labels.shard }} has no leader and cannot accept appends."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestanoleader
      - alert: GestaDiskFull
        expr: 'gesta_disk_free_bytes < gesta_disk_floor_bytes'
        for: 0m
        labels: {severity: page}
        annotations:
          summary: "Free disk space is below the minimum"
          description: "{{ $labels.instance }} has {{ $value | humanize1024 }}B free."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestadiskfull
      - alert: GestaDiskFilling
        expr: 'predict_linear(gesta_disk_free_bytes[6h], 3 * 86400) < gesta_disk_floor_bytes'
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Disk is predicted to fill within three days"
          description: "At the rate of the last six hours, {{ $labels.instance }} will reach min_free_disk within three days."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestadiskfilling
      - alert: GestaDamage
        expr: 'gesta_log_damage_total > 0'
        for: 0m
        labels: {severity: page}
        annotations:
          summary: "Log corruption detected"
          description: "{{ $labels.instance }} has detected corruption {{ $value }} times since it started. Its log names the file and offset."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestadamage
      - alert: GestaFault
        expr: 'increase(gesta_appends_total{code="internal"}[10m]) > 0'
        for: 0m
        labels: {severity: page}
        annotations:
          summary: "Appends are failing with internal errors"
          description: "Appends on {{ $labels.instance }} failed with the error code internal."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestafault
      - alert: GestaSyncSlow
        expr: 'histogram_quantile(0.99, sum by (instance, le) (rate(gesta_log_write_seconds_bucket[5m]))) > 0.1'
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Disk syncs are slow"
          description: "The p99 log write latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasyncslow
      - alert: GestaAppendsSlow
        expr: 'histogram_quantile(0.99, sum by (instance, le) (rate(gesta_append_seconds_bucket[5m]))) > 1'
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Appends are slow"
          description: "The p99 append latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaappendsslow
      - alert: GestaBusy
        expr: 'sum by (instance) (rate(gesta_appends_total{code="busy"}[5m])) > 0.01 * sum by (instance) (rate(gesta_appends_total[5m]))'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Appends are rejected because a queue is full"
          description: "{{ $value | humanize }} appends per second are failing with busy on {{ $labels.instance }}."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestabusy
      - alert: GestaUnknownOutcomes
        expr: 'increase(gesta_appends_total{code="unknown_outcome"}[10m]) > 0'
        for: 0m
        labels: {severity: ticket}
        annotations:
          summary: "Appends ended with an unknown outcome"
          description: "{{ $value | humanize }} appends on {{ $labels.instance }} ended with unknown_outcome."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaunknownoutcomes
      - alert: GestaSealingBehind
        expr: 'gesta_shard_unsealed_segments > 3'
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Segment sealing is behind"
          description: "Shard {{ $labels.shard }} on {{ $labels.instance }} has {{ $value }} unsealed segments."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasealingbehind
      - alert: GestaIndexLag
        expr: 'gesta_shard_index_lag_entries > 1000'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Index is behind the log"
          description: "The index of shard {{ $labels.shard }} on {{ $labels.instance }} is {{ $value }} entries behind."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaindexlag
      - alert: GestaIndexDiscarded
        expr: 'gesta_index_discarded_total > 0'
        for: 0m
        labels: {severity: ticket}
        annotations:
          summary: "Index was discarded and rebuilt"
          description: "{{ $labels.instance }} discarded an unusable index."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaindexdiscarded
      - alert: GestaCut
        expr: 'gesta_log_cuts_total > 0'
        for: 0m
        labels: {severity: ticket}
        annotations:
          summary: "Incomplete write was truncated"
          description: "{{ $labels.instance }} truncated an incomplete write at startup."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestacut
      - alert: GestaRestarting
        expr: 'changes(process_start_time_seconds{job="gesta"}[1h]) > 3'
        for: 0m
        labels: {severity: ticket}
        annotations:
          summary: "Node is restarting repeatedly"
          description: "{{ $labels.instance }} started {{ $value }} times in the last hour."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestarestarting
      - alert: GestaToleratesNothing
        expr: 'max by (job, shard) (gesta_shard_tolerates) < 1 and max by (job, shard) (gesta_shard_voters) > 1'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Shard cannot tolerate another failure"
          description: "Shard {{ $labels.shard }} (0 is the meta group) will lose its quorum if another node fails."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestatoleratesnothing
      - alert: GestaNodeGone
        expr: 'max by (job) (gesta_cluster_nodes{state="silent"}) > 0'
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Node is unreachable"
          description: "{{ $value }} nodes are unreachable."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestanodegone
      - alert: GestaNodeRefused
        expr: 'sum by (instance, reason) (rate(gesta_peer_refused_total{reason!="forming"}[5m])) > 0'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Peer connections are being rejected"
          description: "{{ $labels.instance }} repeatedly rejects a peer ({{ $labels.reason }}). Run gesta cluster status for details."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestanoderefused
      - alert: GestaLag
        expr: 'gesta_replica_lag_seconds > 60'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Replica is lagging"
          description: "The replica of shard {{ $labels.shard }} on node {{ $labels.node }} is {{ $value | humanizeDuration }} behind."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestalag
      - alert: GestaClockApart
        expr: 'abs(gesta_peer_clock_offset_seconds) > 0.5'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Clock skew between nodes"
          description: "The clock of node {{ $labels.node }} is {{ $value | humanizeDuration }} ahead of {{ $labels.instance }}."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaclockapart
      - alert: GestaDiskLow
        expr: 'gesta_disk_free_bytes < 2 * gesta_disk_floor_bytes'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Free disk space is near the minimum"
          description: "{{ $labels.instance }} has {{ $value | humanize1024 }}B free."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestadisklow
      - alert: GestaElections
        expr: 'sum by (instance, shard) (increase(gesta_elections_total[15m])) > 3'
        for: 0m
        labels: {severity: ticket}
        annotations:
          summary: "Leader elections are frequent"
          description: "{{ $labels.instance }} observed {{ $value | humanize }} elections for shard {{ $labels.shard }} (0 is the meta group) in 15 minutes."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaelections
      - alert: GestaUnrepaired
        expr: 'increase(gesta_scrub_damaged_total[1d]) > 0'
        for: 0m
        labels: {severity: page}
        annotations:
          summary: "Corruption could not be repaired"
          description: "The scrubber on {{ $labels.instance }} found corruption, and no intact copy is available."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaunrepaired
      - alert: GestaHandlerFails
        expr: 'sum by (instance, kind) (gesta_handler_breakers_open) > 0'
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Handler circuit breaker is open"
          description: "Commands for {{ $labels.kind }} are rejected on {{ $labels.instance }} because a handler's recent tasks all failed."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestahandlerfails
      - alert: GestaSubscriptionStopped
        expr: 'sum by (subscription) (gesta_subscription_state{state=~"stopped|ahead"}) > 0'
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Subscription has stopped"
          description: "{{ $labels.subscription }} will not deliver events until it is resumed."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasubscriptionstopped
      - alert: GestaSubscriptionRetrying
        expr: 'sum by (subscription) (gesta_subscription_state{state="retrying"}) > 0'
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "Subscription is failing to deliver"
          description: "{{ $labels.subscription }} is retrying because its sink is unavailable or rejects all events."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasubscriptionretrying
      - alert: GestaSubscriptionBehind
        expr: 'max by (subscription) (gesta_subscription_lag_seconds{subscription!~"@actions.+"}) > 900'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Subscription is lagging"
          description: "The oldest undelivered event of {{ $labels.subscription }} is {{ $value | humanizeDuration }} old."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasubscriptionbehind
      - alert: GestaSubscriptionParked
        expr: 'sum by (subscription) (gesta_subscription_parked{subscription!~"@actions.+"}) > 0'
        for: 0m
        labels: {severity: ticket}
        annotations:
          summary: "Subscription has parked events"
          description: "{{ $value }} streams or events of {{ $labels.subscription }} are parked until they are replayed or skipped."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasubscriptionparked
      - alert: GestaSubscriptionUnanswered
        expr: 'sum by (subscription) (increase(gesta_subscription_unanswered_total[1h])) > 0'
        for: 0m
        labels: {severity: ticket}
        annotations:
          summary: "Subscription filter is failing"
          description: "The filter of {{ $labels.subscription }} failed on {{ $value | humanize }} events in the last hour. They were not delivered."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasubscriptionunanswered
      - alert: GestaActionsParked
        expr: 'sum by (subscription) (gesta_subscription_parked{subscription=~"@actions.+"}) > 0'
        for: 0m
        labels: {severity: page}
        annotations:
          summary: "Commands between entities are parked"
          description: "{{ $value }} pairs of entities wait in {{ $labels.subscription }} until their actions are replayed or abandoned."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaactionsparked
      - alert: GestaActionsDelayed
        expr: 'max by (subscription) (gesta_subscription_lag_seconds{subscription=~"@actions.+"}) > 60'
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Commands between entities are delayed"
          description: "The oldest undelivered action of {{ $labels.subscription }} is {{ $value | humanizeDuration }} old."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaactionsdelayed
      - alert: GestaTimersLate
        expr: 'gesta_timers_overdue_seconds > 60 and gesta_timers_paused == 0'
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Timers are late"
          description: "A timer on {{ $labels.instance }} has been due for {{ $value | humanizeDuration }} and has not fired."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestatimerslate
      - alert: GestaTimersPaused
        expr: 'max(gesta_timers_paused) > 0'
        for: 15m
        labels: {severity: page}
        annotations:
          summary: "Timers are paused"
          description: "No timer fires until an operator resumes them."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestatimerspaused
      - alert: GestaSourceStopped
        expr: 'sum by (source) (gesta_source_state{state="stopped"}) > 0'
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Source has stopped"
          description: "{{ $labels.source }} needs operator action. Its database may be retaining log files in the meantime."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasourcestopped
      - alert: GestaSourceRetrying
        expr: 'sum by (source) (gesta_source_state{state="retrying"}) > 0'
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "Source is failing to ingest"
          description: "{{ $labels.source }} is retrying because its upstream is unavailable or the shard is not accepting appends."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasourceretrying
      - alert: GestaSourceBehind
        expr: 'max by (source) (gesta_source_lag_seconds) > 300'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Source is lagging"
          description: "{{ $labels.source }} is {{ $value | humanizeDuration }} behind its upstream."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasourcebehind
      - alert: GestaSourceHolds
        expr: 'max by (source) (gesta_source_held_bytes) > 10e9'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Upstream database is retaining a large log"
          description: "The database of {{ $labels.source }} is retaining {{ $value | humanize1024 }}B of log for it."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasourceholds
      - alert: GestaSourceRefused
        expr: 'sum by (source) (increase(gesta_source_refused_total[1h])) > 0'
        for: 0m
        labels: {severity: ticket}
        annotations:
          summary: "Source could not convert changes to events"
          description: "{{ $value | humanize }} changes from {{ $labels.source }} were recorded as gesta.refused events in the last hour."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestasourcerefused
      - alert: GestaCallersRefused
        expr: 'sum by (job) (increase(gesta_access_refused_total[10m])) > 100'
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Requests are repeatedly denied"
          description: "{{ $value | humanize }} requests were denied in ten minutes. Run gesta access status to identify the callers."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestacallersrefused
      - alert: GestaCertificateEnds
        expr: 'min by (instance, use) (gesta_certificate_expiry_seconds > 0) - time() < 14 * 86400'
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Certificate expires within two weeks"
          description: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestacertificateends
      - alert: GestaRemovalLate
        expr: 'gesta_shard_removal_age_seconds > 86400'
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Deleted events are still on disk after a day"
          description: "Shard {{ $labels.shard }} on {{ $labels.instance }} still stores events that were deleted {{ $value | humanizeDuration }} ago."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaremovallate
      - alert: GestaEventsWait
        expr: 'gesta_keep_hold_used_ratio > 0.5'
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Retention hold is more than half used"
          description: "A lagging reader on {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its retention hold."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestaeventswait
      - alert: GestaBackupBehind
        expr: 'min by (backup) (gesta_backup_recovery_point_age_seconds) > 900'
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Backup is not advancing"
          description: "The newest restorable time of backup {{ $labels.backup }} is {{ $value | humanizeDuration }} old."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestabackupbehind
      - alert: GestaBackupUnverified
        expr: 'min by (backup) (gesta_backup_verification_age_seconds) > 2 * 86400'
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Backup has not been verified for two days"
          description: "Backup {{ $labels.backup }} was last verified {{ $value | humanizeDuration }} ago."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestabackupunverified
      - alert: GestaBackupDamaged
        expr: 'max by (backup) (gesta_backup_damaged_objects) > 0'
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Backup has missing or corrupt objects"
          description: "{{ $value }} objects of backup {{ $labels.backup }} are missing or corrupt."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestabackupdamaged
      - alert: GestaBackupGap
        expr: 'max by (backup) (gesta_backup_gaps) > 0'
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Some times cannot be restored"
          description: "Backup {{ $labels.backup }} has {{ $value }} gaps in its restorable times."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestabackupgap
      - alert: GestaBackupWindowShrank
        expr: 'min by (backup) (delta(gesta_backup_oldest_restorable_timestamp_seconds[1h])) > 86400'
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Oldest restorable time jumped forward"
          description: "The oldest restorable time of backup {{ $labels.backup }} advanced by {{ $value | humanizeDuration }} within an hour."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestabackupwindowshrank
      - alert: GestaBackupExpiryFailing
        expr: 'max by (backup) (gesta_backup_failed_deletions) > 0'
        for: 3h
        labels: {severity: ticket}
        annotations:
          summary: "Expired backup objects cannot be deleted"
          description: "Backup {{ $labels.backup }} failed to delete {{ $value }} expired objects."
          runbook_url: https://github.com/gesta-db/gesta/blob/main/docs/operations/runbook.md#gestabackupexpiryfailing
