# Alert rules for Prometheus. The scrape job is expected to be named martlet.
groups:
  - name: martlet
    rules:
      - alert: MartletServerDown
        expr: up{job="martlet"} == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not answer scrapes"}
      - alert: MartletUnhealthy
        expr: martlet_healthy == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "/healthz fails on {{ $labels.instance }}; martlet diagnose says why"}
      - alert: MartletMemberOffline
        expr: min by (job, member) (martlet_meta_member_up) == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "JetStream member {{ $labels.member }} is offline for another server"}
      - alert: MartletRouteMissing
        expr: martlet_route_up == 0
        for: 3m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has no route to {{ $labels.peer }}"}
      - alert: MartletLeafRemoteDown
        expr: martlet_leaf_remotes{state="down"} > 0
        for: 3m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} remotes of the leaf node {{ $labels.instance }} have no link"}
      - alert: MartletStreamWithoutLeader
        expr: martlet_replicas{state="leaderless"} > 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} streams on {{ $labels.instance }} have no leader"}
      - alert: MartletStreamUnavailable
        expr: martlet_unavailable_streams > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} finds no working majority for {{ $value }} streams"}
      - alert: MartletFollowersBehind
        expr: martlet_followers_behind > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} followers of streams led by {{ $labels.instance }} are not current"}
      - alert: MartletOverloaded
        expr: martlet_raft_tick_seconds > 0.3 or rate(martlet_shard_busy_seconds_total[5m]) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} or another member lacks CPU"}
      - alert: MartletSlowConsumerClosed
        expr: increase(martlet_slow_consumers_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has closed a slow {{ $labels.kind }}"}
      - alert: MartletDroppingForStreams
        expr: increase(martlet_dropped_messages_total{cause="disk_stalled"}[5m]) > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} drops messages for streams, because its disk hangs"}
      - alert: MartletConsumerLagGrows
        expr: martlet_consumer_lag_messages > 10000 and deriv(martlet_consumer_lag_messages[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "Consumer {{ $labels.consumer }} of {{ $labels.stream }} is {{ $value }} messages behind"}
      - alert: MartletQueueStuck
        expr: martlet_stuck_consumers{cause!="dead_letters_failing"} > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} consumers on {{ $labels.instance }} have {{ $labels.cause }}; martlet diagnose names the sequences"}
      - alert: MartletDeadLettersFailing
        expr: martlet_stuck_consumers{cause="dead_letters_failing"} > 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} consumers on {{ $labels.instance }} cannot store dead letters; martlet diagnose says why"}
      - alert: MartletDeadLettersDropped
        expr: increase(martlet_dropped_dead_letters_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "Dying messages on {{ $labels.instance }} were removed before their dead letters were stored"}
      - alert: MartletDiskFailing
        expr: martlet_disk_failing == 1 or martlet_stream_shard_up == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }} refuses writes or hangs"}
      - alert: MartletDiskSlow
        expr: histogram_quantile(0.99, rate(martlet_disk_sync_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Syncs on {{ $labels.instance }} take {{ $value | humanizeDuration }}"}
      - alert: MartletStoreNearlyFull
        expr: martlet_store_used_bytes / martlet_store_limit_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The {{ $labels.storage }} store of {{ $labels.instance }} is {{ $value | humanizePercentage }} full"}
      - alert: MartletReloadFailed
        expr: martlet_config_last_reload_successful == 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has refused its configuration, and keeps the earlier users and certificates"}
      - alert: MartletCertificateExpires
        expr: martlet_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations: {summary: "The {{ $labels.port }} certificate of {{ $labels.instance }} has less than 14 days left"}
