# Prometheus alert rules for Klamm. Each cluster is one job whose name starts with "klamm".
groups:
  - name: klamm
    rules:
      - alert: KlammNodeDown
        expr: up{job=~"klamm.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} does not respond to Prometheus
          description: Start the node, or check its log and its network.

      - alert: KlammMetricsMissing
        expr: absent(up{job=~"klamm.*"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Prometheus has no Klamm node as a target
          description: No other alert can fire. Check that the nodes exist, and the scrape configuration.

      - alert: KlammNoActiveController
        expr: |-
          count by (namespace, job) (up{job=~"klamm.*"})
          unless sum by (namespace, job) (kafka_controller_kafkacontroller_activecontrollercount{job=~"klamm.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.job }} has no active controller
          description: No partition can fail over. Start a majority of the controllers.

      - alert: KlammNodeWithoutQuorumLeader
        expr: kafka_server_raftmetrics_current_leader{job=~"klamm.*"} == -1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} knows no leader of the quorum
          description: If other nodes know a leader, check this node's network.

      - alert: KlammOfflinePartitions
        expr: |-
          max by (namespace, job) (
            kafka_controller_kafkacontroller_offlinepartitionscount{job=~"klamm.*"}
            and kafka_controller_kafkacontroller_activecontrollercount{job=~"klamm.*"} == 1
          ) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.job }} has {{ $value }} partitions without a leader
          description: Start the brokers that `klamm topics --describe --unavailable-partitions` lists.

      - alert: KlammUnderMinIsrPartitions
        expr: sum by (namespace, job) (kafka_server_replicamanager_underminisrpartitioncount{job=~"klamm.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.job }} has {{ $value }} partitions below min.insync.replicas
          description: Writes with acks=all are rejected. Start the missing brokers.

      - alert: KlammUnderReplicatedPartitions
        expr: sum by (namespace, job) (kafka_server_replicamanager_underreplicatedpartitions{job=~"klamm.*"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.job }} has {{ $value }} under-replicated partitions
          description: Restart no other broker. `klamm cluster health` names the brokers that are out of sync.

      - alert: KlammBalancerStalled
        expr: klamm_balancer_stalled{job=~"klamm.*"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The balancer of cluster {{ $labels.job }} makes no progress or cannot heal the cluster
          description: Run `klamm cluster health`, which names the cause.

      - alert: KlammFencedBrokers
        expr: |-
          max by (namespace, job) (
            kafka_controller_kafkacontroller_fencedbrokercount{job=~"klamm.*"}
            and kafka_controller_kafkacontroller_activecontrollercount{job=~"klamm.*"} == 1
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.job }} has {{ $value }} fenced brokers
          description: Start them. If a broker is gone for good, drain it and unregister it.

      - alert: KlammUncleanLeaderElection
        expr: max by (namespace, job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total{job=~"klamm.*"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.job }} had an unclean leader election
          description: Records may have been lost, because a replica became leader while out of sync or after a crash.

      - alert: KlammLogDirectoryOffline
        expr: kafka_log_logmanager_logdirectoryoffline{job=~"klamm.*"} == 1
        labels: {severity: critical}
        annotations:
          summary: Log directory {{ $labels.logdirectory }} of {{ $labels.instance }} is offline
          description: Replace the disk, and restart the node.

      - alert: KlammLogDirectoryFull
        expr: klamm_log_directory_full{job=~"klamm.*"} == 1
        labels: {severity: critical}
        annotations:
          summary: Log directory {{ $labels.logdirectory }} of {{ $labels.instance }} is full
          description: Enlarge the disk, lower the retention or delete topics.

      - alert: KlammLogDirectoryFilling
        expr: |-
          predict_linear(klamm_log_directory_free_bytes{job=~"klamm.*"}[6h], 86400) < 0
          and klamm_log_directory_free_bytes{job=~"klamm.*"} / klamm_log_directory_size_bytes{job=~"klamm.*"} < 0.3
          unless klamm_log_directory_full{job=~"klamm.*"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Log directory {{ $labels.logdirectory }} of {{ $labels.instance }} will be full within a day
          description: Enlarge the disk, lower the retention or add brokers.

      - alert: KlammGroupStuck
        expr: max by (namespace, job, group) (max_over_time(klamm_group_stuck_partitions{job=~"klamm.*"}[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Group {{ $labels.group }} of cluster {{ $labels.job }} makes no progress in {{ $value }} partitions
          description: Run `klamm cluster health`, which names the record that the consumers have not passed.

      - alert: KlammStorageFindings
        expr: klamm_storage_findings{job=~"klamm.*"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a hanging disk, or damaged or truncated records"
          description: Run `klamm cluster health` for the partitions and the next step.

      - alert: KlammUncleanablePartitions
        expr: kafka_log_logcleanermanager_uncleanable_partitions_count{job=~"klamm.*"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Broker {{ $labels.instance }} cannot fully compact {{ $value }} partitions
          description: The broker's log names the corrupt segments.

      - alert: KlammHangingTransactions
        expr: kafka_server_replicamanager_partitionswithlatetransactionscount{job=~"klamm.*"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Broker {{ $labels.instance }} leads {{ $value }} partitions with a hanging transaction
          description: Consumers with read_committed are blocked. Run `klamm transactions find-hanging`.

      - alert: KlammRequestThreadsBusy
        expr: kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{job=~"klamm.*"} < 0.3
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The request threads of {{ $labels.instance }} are idle less than 30 % of the time
          description: Add CPUs or brokers.

      - alert: KlammFileDescriptorsLow
        expr: process_open_fds{job=~"klamm.*"} / process_max_fds{job=~"klamm.*"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} uses more than 80 % of its file descriptors
          description: Raise the limit on open files.

      - alert: KlammCertificateExpiresSoon
        expr: |-
          min by (namespace, job, instance, subject) (klamm_tls_certificate_expiry_time_seconds{job=~"klamm.*"})
          - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Certificate {{ $labels.subject }} of {{ $labels.instance }} expires within 14 days
          description: Replace the key store. The node reloads it without a restart.
