//! Defines the name, type and description of every metric family.
//!
//! The names follow the rules in `docs/reference/metrics.md`. A test compares the tables on that
//! page with this file.

use exposition::{Family, Kind};

/// Defines a static for each metric family, with the family's help text as its documentation.
macro_rules! families {
    ($($constant:ident, $kind:ident, $name:literal, $help:literal;)*) => {
        $(
            #[doc = $help]
            pub static $constant: Family = Family {
                name: $name,
                kind: Kind::$kind,
                help: $help,
            };
        )*

        #[cfg(test)]
        pub(super) static ALL: &[&Family] = &[$(&$constant),*];
    };
}

families! {
    BROKER_STATE, Gauge, "kafka_server_kafkaserver_brokerstate",
        "Broker state: 0 not running, 1 starting, 2 recovery, 3 running, 6 controlled shutdown, 7 \
         shutting down.";
    LAST_APPLIED_RECORD_OFFSET, Gauge,
        "kafka_server_broker_metadata_metrics_last_applied_record_offset",
        "Offset of the last metadata record applied on this node; -1 before the first.";
    LAST_APPLIED_RECORD_LAG, Gauge,
        "kafka_server_broker_metadata_metrics_last_applied_record_lag_ms",
        "Age of the last metadata record applied on this node, in milliseconds.";
    METADATA_VERSION, Gauge, "kafka_server_metadataloader_currentmetadataversion",
        "Feature level of metadata.version.";
    BUILD_INFO, Gauge, "klamm_build_info",
        "Always 1; the label holds the Klamm version.";
    UNCLEAN_LEADER_ELECTIONS, Counter,
        "kafka_controller_controllerstats_uncleanleaderelections_total",
        "Unclean leader elections since the node started.";
    ELIGIBLE_LEADER_ELECTIONS, Counter,
        "kafka_controller_controllerstats_electionfromeligibleleaderreplicas_total",
        "Elections from the eligible leader replicas (ELR, KIP-966) since the node started.";
    NETWORK_PROCESSOR_IDLE, Gauge, "kafka_network_socketserver_networkprocessoravgidle_percent",
        "Fraction of the last minute, 0 to 1, in which the request threads were idle.";
    REQUEST_HANDLER_IDLE, Gauge,
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
        "Same as the network processor idle ratio: the same threads read and handle requests.";
    DISK_READ_BYTES, Gauge, "kafka_server_kafkaserver_linux_disk_read_bytes",
        "Bytes read from disk, excluding page cache hits.";
    DISK_WRITE_BYTES, Gauge, "kafka_server_kafkaserver_linux_disk_write_bytes",
        "Bytes written that are destined for disk.";
    DISK_CANCELLED_WRITE_BYTES, Gauge,
        "kafka_server_kafkaserver_linux_disk_cancelled_write_bytes",
        "Written bytes that were deleted before they reached the disk.";
    DISK_RCHAR, Gauge, "kafka_server_kafkaserver_linux_disk_rchar",
        "Bytes read, including page cache hits.";
    DISK_WCHAR, Gauge, "kafka_server_kafkaserver_linux_disk_wchar",
        "Bytes written, including those that never leave the page cache.";
    DISK_SYSCR, Gauge, "kafka_server_kafkaserver_linux_disk_syscr",
        "Read system calls.";
    DISK_SYSCW, Gauge, "kafka_server_kafkaserver_linux_disk_syscw",
        "Write system calls.";
    PARSER_PANICS, Counter, "klamm_parser_panics_total",
        "Schemas and records on which a parser has panicked.";
    PROCESS_CPU_SECONDS, Counter, "process_cpu_seconds_total",
        "CPU time of the process, in seconds.";
    PROCESS_RESIDENT_MEMORY_BYTES, Gauge, "process_resident_memory_bytes",
        "Resident memory of the process, in bytes.";
    PROCESS_VIRTUAL_MEMORY_BYTES, Gauge, "process_virtual_memory_bytes",
        "Virtual memory of the process, in bytes.";
    PROCESS_THREADS, Gauge, "process_threads",
        "Threads of the process.";
    PROCESS_OPEN_FDS, Gauge, "process_open_fds",
        "Open file descriptors.";
    PROCESS_MAX_FDS, Gauge, "process_max_fds",
        "Limit on open file descriptors; absent if there is no limit.";
    PROCESS_START_TIME_SECONDS, Gauge, "process_start_time_seconds",
        "Start time of the process, in seconds since the Unix epoch.";
    JVM_MEMORY_USED_BYTES, Gauge, "jvm_memory_used_bytes",
        "Anonymous memory of the process, in bytes; there is no JVM.";
    JVM_THREADS, Gauge, "jvm_threads_current",
        "Threads of the process.";
    JVM_GC_SECONDS, Gauge, "jvm_gc_collection_seconds_sum",
        "Always 0: there is no garbage collection.";
    JVM_GC_COUNT, Gauge, "jvm_gc_collection_seconds_count",
        "Always 0: there is no garbage collection.";

    CONNECTION_COUNT, Gauge, "kafka_server_socket_server_metrics_connection_count",
        "Open connections.";
    CONNECTION_CREATIONS, Counter, "kafka_server_socket_server_metrics_connection_creation_total",
        "Connections opened.";
    CONNECTION_CLOSES, Counter, "kafka_server_socket_server_metrics_connection_close_total",
        "Connections closed.";
    INCOMING_BYTES, Counter, "kafka_server_socket_server_metrics_incoming_byte_total",
        "Bytes of completed requests, including their size prefixes.";
    OUTGOING_BYTES, Counter, "kafka_server_socket_server_metrics_outgoing_byte_total",
        "Bytes of responses, including their size prefixes.";
    CONNECTION_CREATION_RATE, Gauge, "kafka_server_socket_server_metrics_connection_creation_rate",
        "Connections opened per second, over about the last minute.";
    CONNECTION_CLOSE_RATE, Gauge, "kafka_server_socket_server_metrics_connection_close_rate",
        "Connections closed per second, over about the last minute.";
    CONNECTIONS_BY_SOFTWARE, Gauge, "kafka_server_socket_server_metrics_connections",
        "Open connections, by the client library that they have named.";
    CLOSES_BY_REASON, Counter, "klamm_network_connections_closed_total",
        "Connections closed, by reason.";
    AUTHENTICATIONS, Counter, "kafka_server_socket_server_metrics_successful_authentication_total",
        "Connections that completed their TLS handshake and SASL login.";
    REAUTHENTICATIONS, Counter,
        "kafka_server_socket_server_metrics_successful_reauthentication_total",
        "SASL sessions that were renewed.";
    FAILED_AUTHENTICATIONS, Counter,
        "kafka_server_socket_server_metrics_failed_authentication_total",
        "Connections whose TLS handshake or SASL login failed.";
    FAILED_REAUTHENTICATIONS, Counter,
        "kafka_server_socket_server_metrics_failed_reauthentication_total",
        "Connections that failed to renew their SASL session.";
    EXPIRED_CONNECTIONS, Gauge,
        "kafka_server_socket_server_metrics_expired_connections_killed_count",
        "Connections closed because their SASL session had expired.";
    CERTIFICATE_EXPIRY, Gauge, "klamm_tls_certificate_expiry_time_seconds",
        "Expiry of the listener's certificate and of each issuer, in seconds since the Unix epoch.";
    ACL_COUNT, Gauge, "klamm_authorizer_acls",
        "ACLs in effect on this node.";
    AUTHORIZATION_DENIALS, Counter, "klamm_authorizer_denials_total",
        "Requested operations that the authorizer denied; filtered resources do not count.";
    CONNECTIONS_REFUSED, Counter, "klamm_network_connections_refused_total",
        "Connections rejected by max.connections.per.ip or by the quota of their IP address.";
    ACCEPT_FAILURES, Counter, "klamm_network_accept_failures_total",
        "Connections that the operating system failed to accept.";

    REQUESTS, Counter, "kafka_network_requestmetrics_requests_total",
        "Completed requests, by API and version; unsupported versions are labeled unknown.";
    ERRORS, Counter, "kafka_network_requestmetrics_errors_total",
        "Error codes in responses, including NONE; a response can have one per partition.";
    REQUEST_QUEUE_SIZE, Gauge, "kafka_network_requestchannel_requestqueuesize",
        "Requests that waited for their handler, on average over about the last minute.";
    RESPONSE_QUEUE_SIZE, Gauge, "kafka_network_requestchannel_responsequeuesize",
        "Responses that waited for earlier responses, on average over about the last minute.";
    TOTAL_TIME, Histogram, "kafka_network_requestmetrics_totaltimems",
        "Time from receiving the last byte of a request to sending its response, in milliseconds.";
    REQUEST_QUEUE_TIME, Histogram, "kafka_network_requestmetrics_requestqueuetimems",
        "Time that a request waits for its handler, in milliseconds.";
    LOCAL_TIME, Histogram, "kafka_network_requestmetrics_localtimems",
        "Time that a request spends in its handler, in milliseconds.";
    REMOTE_TIME, Histogram, "kafka_network_requestmetrics_remotetimems",
        "Time that a request waits for replicas, new records or group members, in milliseconds.";
    RESPONSE_QUEUE_TIME, Histogram, "kafka_network_requestmetrics_responsequeuetimems",
        "Time that a response waits for earlier responses on its connection, in milliseconds.";
    RESPONSE_SEND_TIME, Histogram, "kafka_network_requestmetrics_responsesendtimems",
        "Time to send a response, in milliseconds.";
    REQUEST_BYTES, Histogram, "kafka_network_requestmetrics_requestbytes",
        "Request size, in bytes.";

    MESSAGES_IN, Counter, "kafka_server_brokertopicmetrics_messagesin_total",
        "Records appended by producers.";
    BYTES_IN, Counter, "kafka_server_brokertopicmetrics_bytesin_total",
        "Bytes of record batches appended by producers.";
    BYTES_OUT, Counter, "kafka_server_brokertopicmetrics_bytesout_total",
        "Bytes of record batches sent to consumers.";
    BYTES_REJECTED, Counter, "kafka_server_brokertopicmetrics_bytesrejected_total",
        "Bytes of record batches rejected as too large.";
    PRODUCE_REQUESTS, Counter, "kafka_server_brokertopicmetrics_totalproducerequests_total",
        "Produce requests, counted once per partition.";
    FAILED_PRODUCE_REQUESTS, Counter, "kafka_server_brokertopicmetrics_failedproducerequests_total",
        "Failed produce requests, counted once per partition.";
    FETCH_REQUESTS, Counter, "kafka_server_brokertopicmetrics_totalfetchrequests_total",
        "Fetch requests, counted once per partition read.";
    FAILED_FETCH_REQUESTS, Counter, "kafka_server_brokertopicmetrics_failedfetchrequests_total",
        "Failed fetch requests, counted once per partition.";

    PRODUCE_CONVERSIONS, Counter, "kafka_server_brokertopicmetrics_producemessageconversions_total",
        "Always 0: no records are converted; absent with klamm.protocol.legacy.";
    FETCH_CONVERSIONS, Counter, "kafka_server_brokertopicmetrics_fetchmessageconversions_total",
        "Always 0: no records are converted; absent with klamm.protocol.legacy.";
    REPLICATION_BYTES_IN, Counter, "kafka_server_brokertopicmetrics_replicationbytesin_total",
        "Bytes of record batches replicated from leaders.";
    REPLICATION_BYTES_OUT, Counter, "kafka_server_brokertopicmetrics_replicationbytesout_total",
        "Bytes of record batches sent to followers.";
    MISSING_KEY_BATCHES, Counter,
        "kafka_server_brokertopicmetrics_nokeycompactedtopicrecords_total",
        "Batches rejected for a record without a key in a compacted topic.";
    INVALID_MAGIC_BATCHES, Counter,
        "kafka_server_brokertopicmetrics_invalidmagicnumberrecords_total",
        "Rejected batches with an unsupported format version.";
    INVALID_CRC_BATCHES, Counter, "kafka_server_brokertopicmetrics_invalidmessagecrcrecords_total",
        "Rejected batches with a wrong checksum.";
    INVALID_SEQUENCE_BATCHES, Counter,
        "kafka_server_brokertopicmetrics_invalidoffsetorsequencerecords_total",
        "Rejected batches whose offsets, record count or sequence number are malformed.";

    FETCHER_MAX_LAG, Gauge, "kafka_server_replicafetchermanager_maxlag",
        "Maximum lag of any follower replica on this broker, in committed records.";
    MIN_FETCH_RATE, Gauge, "kafka_server_replicafetchermanager_minfetchrate",
        "Lowest request rate of any fetcher over about the last minute, per second.";
    FAILED_PARTITIONS_COUNT, Gauge, "kafka_server_replicafetchermanager_failedpartitionscount",
        "Partitions whose last append failed; the fetch is retried.";
    DEAD_FETCHER_COUNT, Gauge, "kafka_server_replicafetchermanager_deadthreadcount",
        "Always 0: a fetcher cannot die while its node is running.";
    CONSUMER_LAG, Gauge, "kafka_server_fetcherlagmetrics_consumerlag",
        "Lag of a follower replica, in committed records; -1 before the leader's first response.";
    FETCHER_BYTES, Counter, "kafka_server_fetcherstats_bytes_total",
        "Bytes of record batches replicated by a fetcher.";
    FETCHER_REQUESTS, Counter, "kafka_server_fetcherstats_requests_total",
        "Requests sent by a fetcher.";

    PARTITION_COUNT, Gauge, "kafka_server_replicamanager_partitioncount",
        "Replicas on this broker, including offline replicas.";
    LEADER_COUNT, Gauge, "kafka_server_replicamanager_leadercount",
        "Partitions that this broker leads.";
    OFFLINE_REPLICA_COUNT, Gauge, "kafka_server_replicamanager_offlinereplicacount",
        "Replicas on this broker whose log directory is offline.";
    UNDER_REPLICATED_PARTITIONS, Gauge, "kafka_server_replicamanager_underreplicatedpartitions",
        "Partitions led by this broker whose ISR is smaller than their replica set.";
    UNDER_MIN_ISR_PARTITION_COUNT, Gauge, "kafka_server_replicamanager_underminisrpartitioncount",
        "Partitions led by this broker whose ISR is smaller than min.insync.replicas.";
    AT_MIN_ISR_PARTITION_COUNT, Gauge, "kafka_server_replicamanager_atminisrpartitioncount",
        "Partitions led by this broker whose ISR size equals min.insync.replicas.";
    REASSIGNING_PARTITIONS, Gauge, "kafka_server_replicamanager_reassigningpartitions",
        "Partitions led by this broker that are being reassigned.";
    LATE_TRANSACTIONS, Gauge, "kafka_server_replicamanager_partitionswithlatetransactionscount",
        "Partitions led by this broker with an open transaction that has had no writes for \
         transaction.max.timeout.ms plus five minutes. It blocks read_committed consumers; see \
         klamm transactions find-hanging.";
    PRODUCER_ID_COUNT, Gauge, "kafka_server_replicamanager_produceridcount",
        "Producer ids that the replicas on this broker remember, counted once per replica.";
    ISR_EXPANDS, Counter, "kafka_server_replicamanager_isrexpands_total",
        "ISR expansions of partitions led by this broker.";
    ISR_SHRINKS, Counter, "kafka_server_replicamanager_isrshrinks_total",
        "ISR shrinks of partitions led by this broker, caused by lagging followers.";
    FAILED_ISR_UPDATES, Counter, "kafka_server_replicamanager_failedisrupdates_total",
        "ISR updates that the controller rejected or did not respond to.";
    REPLICAS_COUNT, Gauge, "kafka_cluster_partition_replicascount",
        "Number of replicas of a partition led by this broker.";
    IN_SYNC_REPLICAS_COUNT, Gauge, "kafka_cluster_partition_insyncreplicascount",
        "ISR size of a partition led by this broker.";
    UNDER_REPLICATED, Gauge, "kafka_cluster_partition_underreplicated",
        "1 if this broker leads the partition and its ISR is smaller than its replica set, else 0.";
    UNDER_MIN_ISR, Gauge, "kafka_cluster_partition_underminisr",
        "1 if this broker leads the partition and its ISR is smaller than min.insync.replicas, \
         else 0.";
    AT_MIN_ISR, Gauge, "kafka_cluster_partition_atminisr",
        "1 if this broker leads the partition and its ISR size equals min.insync.replicas, else 0.";
    LAST_STABLE_OFFSET_LAG, Gauge, "kafka_cluster_partition_laststableoffsetlag",
        "Committed offsets that an open transaction hides from read_committed consumers.";
    LOG_SIZE, Gauge, "kafka_log_log_size",
        "Total size of the log's segments, in bytes.";
    LOG_SEGMENTS, Gauge, "kafka_log_log_numlogsegments",
        "Number of segments in the log.";
    LOG_START_OFFSET, Gauge, "kafka_log_log_logstartoffset",
        "Log start offset: the first readable offset.";
    LOG_END_OFFSET, Gauge, "kafka_log_log_logendoffset",
        "Log end offset: the offset of the next record.";

    LOG_DIRECTORY_OFFLINE, Gauge, "kafka_log_logmanager_logdirectoryoffline",
        "1 if the log directory (label logdirectory) is offline, else 0.";
    LOG_DIRECTORY_FULL, Gauge, "klamm_log_directory_full",
        "1 if the disk of the log directory (label logdirectory) was full at the last write, else \
         0.";
    STORAGE_FINDINGS, Gauge, "klamm_storage_findings",
        "Problems of this broker's disks and records that klamm cluster health reports.";
    LOG_DIRECTORY_FREE_BYTES, Gauge, "klamm_log_directory_free_bytes",
        "Usable space on the disk of the log directory (label logdirectory).";
    LOG_DIRECTORY_SIZE_BYTES, Gauge, "klamm_log_directory_size_bytes",
        "Total space on the disk of the log directory (label logdirectory).";
    BALANCER_MOVES, Gauge, "klamm_balancer_pending_moves",
        "Moves that the balancer has started or queued. Only the running broker with the lowest \
         id reports the balancer's state, and the other brokers report 0.";
    BALANCER_BYTES, Gauge, "klamm_balancer_pending_bytes",
        "Bytes that the pending moves still have to copy.";
    BALANCER_STALLED, Gauge, "klamm_balancer_stalled",
        "1 if the balancer makes no progress or cannot heal the cluster, else 0.";
    OFFLINE_LOG_DIRECTORY_COUNT, Gauge, "kafka_log_logmanager_offlinelogdirectorycount",
        "Offline log directories.";
    CORDONED_LOG_DIRECTORY_COUNT, Gauge, "kafka_log_logmanager_cordonedlogdirectorycount",
        "Log directories that get no new replicas, because of cordoned.log.dirs.";
    LOG_FLUSH_TIME, Histogram, "kafka_log_logflushstats_logflushrateandtimems",
        "Time to flush a partition's log to disk, in milliseconds.";
    FETCH_SESSIONS, Gauge, "kafka_server_fetchsessioncache_numincrementalfetchsessions",
        "Incremental fetch sessions.";
    FETCH_SESSION_PARTITIONS, Gauge,
        "kafka_server_fetchsessioncache_numincrementalfetchpartitionscached",
        "Partitions in all incremental fetch sessions.";
    FETCH_SESSION_EVICTIONS, Counter,
        "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total",
        "Incremental fetch sessions evicted to make room for new ones.";

    NUM_GROUPS, Gauge, "kafka_coordinator_group_groupmetadatamanager_numgroups",
        "Classic groups that this broker coordinates.";
    NUM_GROUPS_EMPTY, Gauge, "kafka_coordinator_group_groupmetadatamanager_numgroupsempty",
        "Classic groups without members.";
    NUM_GROUPS_PREPARING_REBALANCE, Gauge,
        "kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance",
        "Classic groups that are waiting for members to join.";
    NUM_GROUPS_COMPLETING_REBALANCE, Gauge,
        "kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance",
        "Classic groups that are waiting for the group leader's assignment.";
    NUM_GROUPS_STABLE, Gauge, "kafka_coordinator_group_groupmetadatamanager_numgroupsstable",
        "Classic groups that have an assignment.";
    NUM_GROUPS_DEAD, Gauge, "kafka_coordinator_group_groupmetadatamanager_numgroupsdead",
        "Always 0: dead groups are removed immediately.";
    NUM_OFFSETS, Gauge, "kafka_coordinator_group_groupmetadatamanager_numoffsets",
        "Committed offsets of the groups that this broker coordinates.";
    GROUP_LAG_RECORDS, Gauge, "klamm_group_lag_records",
        "Offsets of a topic after the committed offsets of a group.";
    GROUP_LAG_SECONDS, Gauge, "klamm_group_lag_seconds",
        "Age of the oldest record of a topic that a group has not read; 0 if there is none.";
    GROUP_STUCK_PARTITIONS, Gauge, "klamm_group_stuck_partitions",
        "Partitions in which the members of a group have left a record unread for two minutes.";
    GROUP_COUNT, Gauge, "kafka_server_group_coordinator_metrics_group_count",
        "Groups that this broker coordinates, by protocol: classic, consumer, share, streams.";
    CONSUMER_GROUP_COUNT, Gauge, "kafka_server_group_coordinator_metrics_consumer_group_count",
        "Groups that use the consumer protocol, by state: Empty, Assigning, Reconciling, Stable.";
    SHARE_GROUP_COUNT, Gauge, "kafka_server_group_coordinator_metrics_share_group_count",
        "Share groups, by state: Empty, Stable.";
    STREAMS_GROUP_COUNT, Gauge, "kafka_server_group_coordinator_metrics_streams_group_count",
        "Streams groups, by state: Empty, NotReady, Assigning, Reconciling, Stable.";
    STREAMS_GROUP_REBALANCES, Counter,
        "kafka_server_group_coordinator_metrics_streams_group_rebalance_count",
        "Epochs that streams groups have begun.";
    NUM_PARTITIONS, Gauge, "kafka_server_group_coordinator_metrics_num_partitions",
        "Partitions of __consumer_offsets led by this broker, by state: loading, active, failed.";
    GROUP_LOAD_TIME_AVG, Gauge, "kafka_server_group_coordinator_metrics_partition_load_time_avg",
        "Average time to load a partition of __consumer_offsets, in milliseconds.";
    GROUP_LOAD_TIME_MAX, Gauge, "kafka_server_group_coordinator_metrics_partition_load_time_max",
        "Maximum time to load a partition of __consumer_offsets, in milliseconds.";

    REMOTE_COPY_REQUESTS, Counter, "kafka_server_brokertopicmetrics_remotecopyrequests_total",
        "Attempts to copy a segment to remote storage.";
    REMOTE_COPY_ERRORS, Counter, "kafka_server_brokertopicmetrics_remotecopyerrors_total",
        "Failed attempts to copy a segment.";
    REMOTE_COPY_BYTES, Counter, "kafka_server_brokertopicmetrics_remotecopybytes_total",
        "Bytes of the copied segments, before any compression.";
    REMOTE_FETCH_REQUESTS, Counter, "kafka_server_brokertopicmetrics_remotefetchrequests_total",
        "Downloads of records or indexes from remote storage.";
    REMOTE_FETCH_ERRORS, Counter, "kafka_server_brokertopicmetrics_remotefetcherrors_total",
        "Failed downloads.";
    REMOTE_FETCH_BYTES, Counter, "kafka_server_brokertopicmetrics_remotefetchbytes_total",
        "Downloaded bytes. Reads from the cache do not count.";
    REMOTE_DELETE_REQUESTS, Counter, "kafka_server_brokertopicmetrics_remotedeleterequests_total",
        "Attempts to delete remote segments, up to 200 at a time.";
    REMOTE_DELETE_ERRORS, Counter, "kafka_server_brokertopicmetrics_remotedeleteerrors_total",
        "Failed attempts to delete remote segments.";
    REMOTE_STATE_REQUESTS, Counter,
        "kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total",
        "Attempts to build a follower's state from remote storage.";
    REMOTE_STATE_ERRORS, Counter,
        "kafka_server_brokertopicmetrics_buildremotelogauxstateerrors_total",
        "Failed attempts to build a follower's state.";
    REMOTE_SIZE_BYTES, Gauge, "kafka_server_brokertopicmetrics_remotelogsizebytes",
        "Bytes in remote storage of the led partitions, before any compression.";
    REMOTE_SEGMENTS, Gauge, "kafka_server_brokertopicmetrics_remotelogmetadatacount",
        "Remote segments of the led partitions.";
    REMOTE_COPY_LAG_BYTES, Gauge, "kafka_server_brokertopicmetrics_remotecopylagbytes",
        "Bytes in closed segments that are not copied yet.";
    REMOTE_COPY_LAG_SEGMENTS, Gauge, "kafka_server_brokertopicmetrics_remotecopylagsegments",
        "Closed segments that are not copied yet.";
    REMOTE_DELETE_LAG_BYTES, Gauge, "kafka_server_brokertopicmetrics_remotedeletelagbytes",
        "Bytes in remote segments that are due to be deleted.";
    REMOTE_DELETE_LAG_SEGMENTS, Gauge, "kafka_server_brokertopicmetrics_remotedeletelagsegments",
        "Remote segments that are due to be deleted.";
    REMOTE_READER_QUEUE, Gauge,
        "kafka_log_remote_remotestoragethreadpool_remotelogreadertaskqueuesize",
        "Downloads that wait for one of remote.log.reader.threads.";
    REMOTE_READER_IDLE, Gauge,
        "kafka_log_remote_remotestoragethreadpool_remotelogreaderavgidle_percent",
        "Fraction of remote.log.reader.threads, 0 to 1, that is idle now.";
    REMOTE_COPIER_IDLE, Gauge,
        "kafka_log_remote_remotelogmanager_remotelogmanagertasksavgidle_percent",
        "Fraction of remote.log.manager.copier.thread.pool.size, 0 to 1, that is idle now.";
    REMOTE_READ_TIME, Histogram,
        "kafka_log_remote_remotelogmanager_remotelogreaderfetchrateandtimems",
        "Time to download a piece of a segment, in milliseconds.";
    REMOTE_COPY_THROTTLE_AVERAGE, Gauge,
        "kafka_server_remotelogmanager_remote_copy_throttle_time_avg",
        "Average throttle time of uploads in the last minute, in milliseconds.";
    REMOTE_COPY_THROTTLE_MAX, Gauge, "kafka_server_remotelogmanager_remote_copy_throttle_time_max",
        "Longest throttle time of uploads in the last minute, in milliseconds.";
    REMOTE_FETCH_THROTTLE_AVERAGE, Gauge,
        "kafka_server_remotelogmanager_remote_fetch_throttle_time_avg",
        "Average throttle time of downloads in the last minute, in milliseconds.";
    REMOTE_FETCH_THROTTLE_MAX, Gauge,
        "kafka_server_remotelogmanager_remote_fetch_throttle_time_max",
        "Longest throttle time of downloads in the last minute, in milliseconds.";
    REMOTE_LOOKUP_EXPIRES, Counter, "kafka_server_delayedremotelistoffsetsmetrics_expires_total",
        "Offset lookups that have exceeded remote.list.offsets.request.timeout.ms.";
    REMOTE_RETENTION_PERCENT, Gauge, "kafka_log_remote_remotelogmanager_retentionsizeinpercent",
        "Size of a partition in both tiers, in percent of retention.bytes; 0 without a limit.";
    LOCAL_RETENTION_PERCENT, Gauge, "kafka_log_remote_remotelogmanager_localretentionsizeinpercent",
        "Local size of a partition, in percent of local.retention.bytes; 0 without a limit.";
    REMOTE_CACHE_BYTES, Gauge, "klamm_remote_cache_bytes",
        "The part of the cache of remote records that is in use.";
    SHARE_SESSIONS, Gauge, "kafka_server_sharesessioncache_sharesessionscount",
        "Share sessions.";
    SHARE_SESSION_PARTITIONS, Gauge, "kafka_server_sharesessioncache_sharepartitionscount",
        "Partitions in all share sessions.";
    SHARE_ACKNOWLEDGEMENTS, Counter, "kafka_server_sharegroupmetrics_recordacknowledgements_total",
        "Acknowledged records, by acktype: Accept, Release, Reject, Renew.";
    SHARE_IN_FLIGHT_RECORDS, Gauge, "kafka_server_sharepartitionmetrics_inflightmessagecount",
        "Unfinished offsets in the window of a share partition.";
    SHARE_LOCK_TIMEOUTS, Counter, "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total",
        "Records whose locks have expired.";
    SHARE_IN_FLIGHT_BATCHES, Gauge, "kafka_server_sharepartitionmetrics_inflightbatchcount",
        "Ranges of offsets with the same state in the window.";
    SHARE_DELIVERY_SIZE, Summary,
        "kafka_server_sharepartitionmetrics_inflightbatchmessagecount",
        "Records in a delivery.";
    SHARE_FETCH_LOCK_TIME, Summary,
        "kafka_server_sharepartitionmetrics_fetchlocktimems",
        "Time for which a fetch holds a share partition's lock, in milliseconds.";
    SHARE_FETCH_LOCK_RATIO, Summary,
        "kafka_server_sharepartitionmetrics_fetchlockratio",
        "Time for which a fetch holds the lock, in percent of the time since its last release.";
    SHARE_FETCH_LOCK_WAIT, Summary,
        "kafka_server_sharegroupmetrics_topicpartitionsacquiretimems",
        "Time for which a fetch waits for a share partition's lock, in milliseconds.";
    SHARE_READABLE_PARTITIONS, Summary,
        "kafka_server_sharegroupmetrics_requesttopicpartitionsfetchratio",
        "Percentage of a fetch's partitions that are loaded and have room in their window.";
    SHARE_LAST_PRUNED_OFFSET, Gauge,
        "kafka_server_share_coordinator_metrics_last_pruned_offset",
        "Offset below which a partition of __share_group_state has been deleted.";
    SHARE_REDELIVERIES, Counter, "klamm_share_redeliveries_total",
        "Deliveries of records after their first.";
    SHARE_DROPPED_RECORDS, Counter, "klamm_share_dropped_records_total",
        "Offsets given up without a dead letter, by reason: rejected, delivery_limit, deleted.";
    SHARE_BACKLOG, Gauge, "klamm_share_backlog_records",
        "Offsets of a partition that a share group has not finished.";
    SHARE_OLDEST_AGE, Gauge, "klamm_share_oldest_record_age_seconds",
        "Age of the oldest record that a share group has not finished; 0 if there is none.";
    SHARE_SESSION_EVICTIONS, Counter, "kafka_server_sharesessioncache_sharesessionevictions_total",
        "Share sessions that ended because their connection closed.";
    SHARE_LOAD_TIME, Summary, "kafka_server_sharegroupmetrics_partitionloadtimems",
        "Time to load a share partition, in milliseconds.";
    DEAD_LETTERS, Counter, "kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total",
        "Dead letters that were written.";
    DROPPED_DEAD_LETTERS, Counter, "klamm_share_dead_letters_dropped_total",
        "Records that were archived although their dead letters could not be written.";
    DEAD_LETTER_REQUESTS, Counter,
        "kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests_total",
        "Produce requests for dead letters.";
    FAILED_DEAD_LETTER_REQUESTS, Counter,
        "kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total",
        "Produce requests for dead letters that failed.";
    SHARE_FETCH_REQUESTS, Counter, "kafka_server_brokertopicmetrics_totalsharefetchrequests_total",
        "Share fetches, once for each of their topics.";
    FAILED_SHARE_FETCH_REQUESTS, Counter,
        "kafka_server_brokertopicmetrics_failedsharefetchrequests_total",
        "Partitions of share fetches that failed.";
    SHARE_ACKNOWLEDGE_REQUESTS, Counter,
        "kafka_server_brokertopicmetrics_totalshareacknowledgementrequests_total",
        "Partitions with acknowledgements in a request.";
    FAILED_SHARE_ACKNOWLEDGE_REQUESTS, Counter,
        "kafka_server_brokertopicmetrics_failedshareacknowledgementrequests_total",
        "Partitions whose acknowledgements failed.";
    SHARE_COORDINATOR_PARTITIONS, Gauge, "kafka_server_share_coordinator_metrics_num_partitions",
        "Partitions of __share_group_state led by this broker, by state: loading, active.";
    SHARE_COORDINATOR_WRITES, Counter, "kafka_server_share_coordinator_metrics_write_total",
        "Writes of a share partition's state that this broker has coordinated.";
    SHARE_WRITE_TIME_AVG, Gauge, "kafka_server_share_coordinator_metrics_write_latency_avg",
        "Average time until a write of the state is committed, in milliseconds.";
    SHARE_WRITE_TIME_MAX, Gauge, "kafka_server_share_coordinator_metrics_write_latency_max",
        "Longest time until a write of the state is committed, in milliseconds.";
    SHARE_LOAD_TIME_AVG, Gauge, "kafka_server_share_coordinator_metrics_partition_load_time_avg",
        "Average time to load a partition of __share_group_state, in milliseconds.";
    SHARE_LOAD_TIME_MAX, Gauge, "kafka_server_share_coordinator_metrics_partition_load_time_max",
        "Longest time to load a partition of __share_group_state, in milliseconds.";

    TRANSACTION_LOAD_TIME_AVG, Gauge,
        "kafka_server_transaction_coordinator_metrics_partition_load_time_avg",
        "Average time to load a partition of __transaction_state, in milliseconds.";
    TRANSACTION_LOAD_TIME_MAX, Gauge,
        "kafka_server_transaction_coordinator_metrics_partition_load_time_max",
        "Maximum time to load a partition of __transaction_state, in milliseconds.";
    LOG_APPEND_RETRY_QUEUE_SIZE, Gauge,
        "kafka_coordinator_transaction_transactionmarkerchannelmanager_logappendretryqueuesize",
        "Transactions whose markers are all written, but whose completion could not be appended \
         to __transaction_state yet.";
    UNKNOWN_DESTINATION_QUEUE_SIZE, Gauge,
        "kafka_coordinator_transaction_transactionmarkerchannelmanager_unknowndestinationqueuesize",
        "Transactions whose markers are waiting for a partition to get a leader.";
    VERIFICATION_TIME, Histogram, "kafka_server_addpartitionstotxnmanager_verificationtimems",
        "Time to verify with the coordinator that partitions belong to a transaction, in \
         milliseconds.";
    VERIFICATION_FAILURES, Counter,
        "kafka_server_addpartitionstotxnmanager_verificationfailure_total",
        "Partitions that failed transaction verification.";

    COMPLETED_REBALANCES, Counter,
        "kafka_server_group_coordinator_metrics_group_completed_rebalance_count",
        "Completed rebalances of classic groups.";
    CONSUMER_GROUP_REBALANCES, Counter,
        "kafka_server_group_coordinator_metrics_consumer_group_rebalance_count",
        "Rebalances (group epoch bumps) of groups that use the consumer protocol.";
    OFFSET_COMMITS, Counter, "kafka_server_group_coordinator_metrics_offset_commit_count",
        "Offsets committed.";
    OFFSET_EXPIRATIONS, Counter, "kafka_server_group_coordinator_metrics_offset_expiration_count",
        "Committed offsets expired after offsets.retention.minutes.";
    OFFSET_DELETIONS, Counter, "kafka_server_group_coordinator_metrics_offset_deletion_count",
        "Committed offsets deleted, individually or with their group or topic.";

    CLEANER_DEAD_THREADS, Gauge, "kafka_log_logcleaner_deadthreadcount",
        "Always 0: the log cleaner has no dedicated threads.";
    CLEANER_RECOPY_PERCENT, Gauge, "kafka_log_logcleaner_cleaner_recopy_percent",
        "Bytes retained by the latest cleanings, as a percentage of the bytes read.";
    CLEANER_BUFFER_UTILIZATION, Gauge, "kafka_log_logcleaner_max_buffer_utilization_percent",
        "Maximum utilization of the deduplication buffer in the latest cleanings, in percent.";
    CLEANER_MAX_CLEAN_TIME_SECS, Gauge, "kafka_log_logcleaner_max_clean_time_secs",
        "Maximum duration of the latest cleanings, in seconds.";
    CLEANER_MAX_COMPACTION_DELAY_SECS, Gauge, "kafka_log_logcleaner_max_compaction_delay_secs",
        "Maximum time by which compaction has exceeded max.compaction.lag.ms, in seconds.";
    CLEANER_MAX_DIRTY_PERCENT, Gauge, "kafka_log_logcleanermanager_max_dirty_percent",
        "Highest percentage of any log that is not compacted yet.";
    CLEANER_TIME_SINCE_LAST_RUN_MS, Gauge, "kafka_log_logcleanermanager_time_since_last_run_ms",
        "Time since the log cleaner last checked for work, in milliseconds.";
    UNCLEANABLE_PARTITIONS, Gauge, "kafka_log_logcleanermanager_uncleanable_partitions_count",
        "Logs in which a corrupt segment could not be cleaned; their other segments are cleaned.";
    UNCLEANABLE_BYTES, Gauge, "kafka_log_logcleanermanager_uncleanable_bytes",
        "Bytes in corrupt segments, which the log cleaner skips.";

    ACTIVE_CONTROLLER_COUNT, Gauge, "kafka_controller_kafkacontroller_activecontrollercount",
        "1 on the active controller, else 0.";
    METADATA_ERROR_COUNT, Gauge, "kafka_controller_kafkacontroller_metadataerrorcount",
        "Always 0: a node stops at a metadata record that it cannot apply.";
    CONTROLLER_APPLIED_RECORD_LAG, Gauge, "kafka_controller_kafkacontroller_lastappliedrecordlagms",
        "Age of the last metadata record applied on this controller, in milliseconds.";
    NEW_ACTIVE_CONTROLLERS, Gauge, "kafka_controller_kafkacontroller_newactivecontrollerscount",
        "Changes of the active controller that this node has seen since it started.";
    TIMED_OUT_HEARTBEATS, Gauge, "kafka_controller_kafkacontroller_timedoutbrokerheartbeatcount",
        "Brokers that this controller has fenced since the node started, because their sessions \
         expired.";
    EVENT_QUEUE_TIME, Histogram, "kafka_controller_controllereventmanager_eventqueuetimems",
        "Time that a request waits for the active controller, in milliseconds.";
    EVENT_PROCESSING_TIME, Histogram,
        "kafka_controller_controllereventmanager_eventqueueprocessingtimems",
        "Time that the active controller spends on a request before its commit, in milliseconds.";
    GLOBAL_TOPIC_COUNT, Gauge, "kafka_controller_kafkacontroller_globaltopiccount",
        "Topics in the cluster.";
    GLOBAL_PARTITION_COUNT, Gauge, "kafka_controller_kafkacontroller_globalpartitioncount",
        "Partitions in the cluster.";
    OFFLINE_PARTITIONS_COUNT, Gauge, "kafka_controller_kafkacontroller_offlinepartitionscount",
        "Partitions without a leader.";
    PREFERRED_REPLICA_IMBALANCE_COUNT, Gauge,
        "kafka_controller_kafkacontroller_preferredreplicaimbalancecount",
        "Partitions that are not led by their preferred replica.";
    ACTIVE_BROKER_COUNT, Gauge, "kafka_controller_kafkacontroller_activebrokercount",
        "Registered brokers that are not fenced.";
    FENCED_BROKER_COUNT, Gauge, "kafka_controller_kafkacontroller_fencedbrokercount",
        "Registered brokers that are fenced.";
    CONTROLLED_SHUTDOWN_BROKER_COUNT, Gauge,
        "kafka_controller_kafkacontroller_controlledshutdownbrokercount",
        "Registered brokers in controlled shutdown.";
    BROKER_REGISTRATION_STATE, Gauge, "kafka_controller_kafkacontroller_brokerregistrationstate",
        "State of a registered broker: 10 fenced, 20 in controlled shutdown, 30 active.";
    TIME_SINCE_LAST_HEARTBEAT, Gauge,
        "kafka_controller_kafkacontroller_timesincelastheartbeatreceivedms",
        "Time since a broker's last heartbeat, in milliseconds, capped at \
         broker.session.timeout.ms; on the active controller only.";

    RAFT_STATE, Gauge, "kafka_server_raftmetrics_current_state",
        "Always 1; the label holds this node's quorum state: leader, follower, observer, \
         candidate or unattached.";
    RAFT_LEADER, Gauge, "kafka_server_raftmetrics_current_leader",
        "Id of the quorum leader; -1 if it is unknown.";
    RAFT_VOTE, Gauge, "kafka_server_raftmetrics_current_vote",
        "Id of this node while it is a candidate or the leader; otherwise -1.";
    RAFT_EPOCH, Gauge, "kafka_server_raftmetrics_current_epoch",
        "Current epoch of the metadata quorum.";
    RAFT_HIGH_WATERMARK, Gauge, "kafka_server_raftmetrics_high_watermark",
        "High watermark of the metadata log; -1 if it is unknown.";
    RAFT_LOG_END_OFFSET, Gauge, "kafka_server_raftmetrics_log_end_offset",
        "Log end offset of the metadata log.";
    RAFT_LOG_END_EPOCH, Gauge, "kafka_server_raftmetrics_log_end_epoch",
        "Epoch of the last record in the metadata log.";
    RAFT_VOTERS, Gauge, "kafka_server_raftmetrics_number_of_voters",
        "Voters in the metadata quorum.";
    RAFT_OBSERVERS, Gauge, "kafka_server_raftmetrics_number_of_observers",
        "Observers that replicate the metadata log; on the leader only.";
    RAFT_APPEND_RATE, Gauge, "kafka_server_raftmetrics_append_records_rate",
        "Metadata records appended per second as the leader, over the last minute.";
    RAFT_FETCH_RATE, Gauge, "kafka_server_raftmetrics_fetch_records_rate",
        "Metadata records fetched per second from the leader, over the last minute.";
    RAFT_COMMIT_LATENCY, Gauge, "kafka_server_raftmetrics_commit_latency_avg",
        "Average commit latency of metadata records over the last minute, in milliseconds.";
    RAFT_INCOMING_BYTES, Counter, "kafka_server_raftchannelmetrics_incoming_byte_total",
        "Bytes of the responses received from other voters.";
    RAFT_OUTGOING_BYTES, Counter, "kafka_server_raftchannelmetrics_outgoing_byte_total",
        "Bytes of the requests sent to other voters.";
    RAFT_REQUESTS, Counter, "kafka_server_raftchannelmetrics_request_total",
        "Requests sent to other voters.";
    RAFT_RESPONSES, Counter, "kafka_server_raftchannelmetrics_response_total",
        "Responses received from other voters.";

    CLIENT_METRICS_INSTANCE_COUNT, Gauge, "kafka_server_client_metrics_instance_count",
        "Client instances with a current or recent metrics subscription.";
    CLIENT_METRICS_DROPPED, Counter, "klamm_client_metrics_dropped_total",
        "Pushed client metric values that were dropped because of the limits.";
    CLIENT_GAUGE, Gauge, "klamm_client_gauge",
        "A gauge pushed by a client.";
    CLIENT_COUNTER, Counter, "klamm_client_counter_total",
        "A counter pushed by a client, or the sum of its deltas.";

    PRODUCE_BYTE_RATE, Gauge, "kafka_server_produce_byte_rate",
        "Bytes per second produced by a user or client with a quota.";
    PRODUCE_THROTTLE_TIME, Gauge, "kafka_server_produce_throttle_time",
        "Average throttle time under the produce quota, in milliseconds.";
    FETCH_BYTE_RATE, Gauge, "kafka_server_fetch_byte_rate",
        "Bytes per second fetched by a user or client with a quota.";
    FETCH_THROTTLE_TIME, Gauge, "kafka_server_fetch_throttle_time",
        "Average throttle time under the fetch quota, in milliseconds.";
    REQUEST_TIME, Gauge, "kafka_server_request_request_time",
        "Request handling time of a user or client with a quota, as a percentage of one thread.";
    REQUEST_THROTTLE_TIME, Gauge, "kafka_server_request_throttle_time",
        "Average throttle time under the request quota, in milliseconds.";
    MUTATION_RATE, Gauge, "kafka_server_controllermutation_mutation_rate",
        "Partitions per second created and deleted by a user or client with a quota.";
    MUTATION_THROTTLE_TIME, Gauge, "kafka_server_controllermutation_throttle_time",
        "Average throttle time under the controller mutation quota, in milliseconds.";
    MUTATION_TOKENS, Gauge, "kafka_server_controllermutation_tokens",
        "Partitions that the user or client could still create or delete in a burst, as of its \
         last request.";
    LEADER_REPLICATION_BYTE_RATE, Gauge, "kafka_server_leaderreplication_byte_rate",
        "Bytes per second sent to throttled replicas.";
    FOLLOWER_REPLICATION_BYTE_RATE, Gauge, "kafka_server_followerreplication_byte_rate",
        "Bytes per second fetched for throttled replicas.";
    QUOTA_ACCOUNTS, Gauge, "klamm_quota_accounts",
        "Clients whose quota usage is tracked, by quota.";
    QUOTA_THROTTLES, Counter, "klamm_quota_throttles_total",
        "Throttled responses or connections, by quota.";
    QUOTA_THROTTLE_SECONDS, Counter, "klamm_quota_throttle_seconds_total",
        "Total throttle time, in seconds, by quota.";
}
