# Prometheus alert rules. Copy this file next to prometheus.yml, and add it to rule_files.
# Give each cluster its own job in scrape_configs. The rules apply to every job whose name
# starts with "symkeep", so do not use that prefix for anything else.
groups:
  - name: symkeep
    rules:
      - alert: SymkeepNodeDown
        expr: up{job=~"symkeep.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not responding."
          action: "Restart it, and find out why it stopped. After 15 minutes, the other nodes start replacing its replicas."
          runbook: docs/operations.md#a-node-died

      - alert: SymkeepNodeMissing
        # Covers what SymkeepNodeDown cannot see: a member whose target has vanished from service
        # discovery, one that only its peers cannot reach, and a job that has lost all targets.
        expr: |
          (max by (job) (symkeep_members) - count by (job) (up{job=~"symkeep.*"})) > 0
            or (max by (job) (symkeep_alarms{code="node-dead"}) - sum by (job) (1 - up{job=~"symkeep.*"})) > 0
            or (max by (job) (last_over_time(symkeep_members{job=~"symkeep.*"}[1d])) unless on (job) up)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of the cluster's nodes cannot be found or reached."
          action: 'Run "symkeep cluster status" to see which nodes are dead. Start them, or remove them from the cluster. If all are alive, add them to Prometheus.'
          runbook: docs/operations.md#a-node-died

      - alert: SymkeepPushesImpossible
        # Fires if no node is ready, no node responds, or Prometheus has no symkeep targets.
        expr: |
          max by (job) (symkeep_push_ready) == 0
            or (max by (job) (up{job=~"symkeep.*"}) unless on (job) symkeep_push_ready)
            or (absent(symkeep_push_ready) unless on () up{job=~"symkeep.*"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node is accepting pushes, so builds are blocked."
          action: 'Run "symkeep cluster status" to see why. If there is no leader, start the nodes that are down. If the disks are full, free some space.'
          runbook: docs/operations.md#quorum-is-lost

      - alert: SymkeepDebuggersUnanswered
        expr: |
          sum by (job) (rate(symkeep_http_lookups_total{result=~"unanswered|unreached"}[5m]))
            > 0.01 * sum by (job) (rate(symkeep_http_lookups_total[5m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanize }} debugger requests per second are failing because the required nodes are unreachable."
          action: 'Run "symkeep cluster status" to see which nodes are down. Start them, or fix the network between the nodes.'
          runbook: docs/operations.md#quorum-is-lost

      - alert: SymkeepFilesLost
        expr: max by (job) (symkeep_blobs_lost) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} blobs have no replica on a running node."
          action: 'Start the nodes that are down. If a disk is lost, run "symkeep package list --lost" to see which packages to push again.'
          runbook: docs/operations.md#a-node-died

      - alert: SymkeepRepairStands
        expr: (max by (job) (symkeep_blobs_under) >= max by (job) (symkeep_blobs_under offset 1h)) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} blobs have too few replicas, and the number has not decreased in the last hour."
          action: 'Run "symkeep cluster check" to find the cause, such as a dead node, a full disk or paused repair.'
          runbook: docs/operations.md#a-node-died

      - alert: SymkeepDiskFull
        expr: symkeep_disk_level{level=~"no-rebalance|no-ingest|read-only"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk on {{ $labels.instance }} is nearly full: level {{ $labels.level }}."
          action: "Enlarge the disk, add a node, or move replicas to other nodes. Deleting packages does not free space for at least 14 days."
          runbook: docs/operations.md#a-disk-is-full

      - alert: SymkeepAlarm
        expr: max by (job, code) (symkeep_alarms{code!~"disk-full|node-dead"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.code }} alarm is active."
          action: 'Run "symkeep cluster alarms" to see which node is affected and what to do.'
          runbook: docs/operations.md#alarms

      - alert: SymkeepNotificationsWait
        expr: max by (job) (symkeep_notices_pending) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Notifications have been pending for an hour ({{ $value }} queued)."
          action: 'Run "symkeep cluster check" to see the last delivery error.'
          runbook: docs/notifications.md#mail-does-not-arrive

      - alert: SymkeepBuildsNeedAction
        expr: max by (job) (symkeep_builds_need_action) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Releases or main branches have lacked debug symbols for an hour ({{ $value }} versions)."
          action: 'Open the Overview page or run "symkeep release list", and push the symbols or accept the gaps.'
          runbook: docs/releases.md#what-turns-red

      - alert: SymkeepCertificateExpires
        expr: symkeep_tls_cert_expiry - time() < 14 * 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate for {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          action: "Replace the --tls-cert and --tls-key files. The node reloads them within seconds."
          runbook: docs/security.md#https
