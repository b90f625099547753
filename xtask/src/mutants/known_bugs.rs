//! Lists the known bugs, each with its name in the code, its effect, and the tests that detect it.

/// A bug that another implementation had.
#[derive(Debug)]
pub(super) struct KnownBug {
    /// The name in the code: `mutant!(name …)`.
    pub(super) name: &'static str,
    /// Proposals and issues.
    pub(super) known_as: &'static str,
    /// One sentence that says what goes wrong while the bug is active.
    pub(super) effect: &'static str,
    /// The tests beside the code that has it.
    pub(super) tests: Tests,
    /// The simulation that can show it.
    pub(super) simulation: Option<Simulation>,
}

/// A simulation that looks for bugs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Simulation {
    /// That of the cores of a cluster, seed by seed.
    Cores,
    /// Whole `klamm-streams` applications, seed by seed.
    Streams,
    /// Tiered storage on a whole cluster, seed by seed.
    Tier,
    /// The search of all paths of transactions, which is a test.
    TransactionPath,
}

/// Some tests of one program.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Tests {
    pub(super) program: &'static str,
    /// Part of their names.
    pub(super) filter: &'static str,
}

const REPLICA: Tests = Tests { program: "replication", filter: "" };
const METADATA: Tests = Tests { program: "metadata", filter: "controller::" };
const RESTORE: Tests = Tests { program: "metadata", filter: "restore::" };
const COORDINATOR: Tests = Tests { program: "coordinators", filter: "groups::" };
const TRANSACTIONS: Tests = Tests { program: "coordinators", filter: "transactions::" };
const STORAGE: Tests = Tests { program: "directories", filter: "partitions::" };
const PRODUCERS: Tests = Tests { program: "storage", filter: "producer_state::" };
const CLEANER: Tests = Tests { program: "storage", filter: "compaction::" };
const BROKER: Tests = Tests { program: "partitions", filter: "" };
const ACLS: Tests = Tests { program: "security", filter: "acl::" };
const AUTHORIZER: Tests = Tests { program: "context", filter: "authorization::" };
const ACL_NODES: Tests = Tests { program: "node", filter: "acls::" };
const SATURATED: Tests = Tests { program: "node", filter: "saturated_link::" };
const SLOW_FOLLOWER: Tests = Tests { program: "node", filter: "slow_follower::" };
const PAUSES: Tests = Tests { program: "node", filter: "paused_leader::" };
const HANGING_DISK: Tests = Tests { program: "node", filter: "hanging_disk::" };
const GROWN_QUORUM: Tests = Tests { program: "node", filter: "one_static_voter" };
const NO_CONTROLLER: Tests = Tests { program: "node", filter: "without_controller::" };
const RECOVERY: Tests = Tests { program: "node", filter: "unclean_recovery::" };
const PRODUCE: Tests = Tests { program: "broker", filter: "api::produce::" };
const FETCH: Tests = Tests { program: "broker", filter: "api::fetch::" };
const SASL: Tests = Tests { program: "security", filter: "sasl::" };
const TOKENS: Tests = Tests { program: "node", filter: "delegation_tokens::" };
const APPLICATIONS: Tests = Tests { program: "simulations", filter: "match_the_model" };
const SPLIT_BATCHES: Tests = Tests { program: "simulations", filter: "split_batch" };
const JOINS: Tests = Tests { program: "streams", filter: "stream_joins::" };
const CRASHES: Tests = Tests { program: "streams", filter: "crashes::" };
const ZNODES: Tests = Tests { program: "znodes", filter: "" };
const ENSEMBLE_RULES: Tests = Tests { program: "znode", filter: "" };
const LOST_LOGS: Tests = Tests { program: "elections", filter: "lost_logs::" };
const STALLS: Tests = Tests { program: "replica", filter: "disk_stall::" };
const PLAUSIBILITY: Tests = Tests { program: "replica", filter: "plausibility::" };
const REPAIR_RULES: Tests = Tests { program: "replica", filter: "repair::" };
const SCRUBBING: Tests = Tests { program: "node", filter: "scrubbing::" };
const GROUP_LOADING: Tests =
    Tests { program: "coordination", filter: "groups::tests::replication::" };
const REPLACED: Tests = Tests { program: "node", filter: "replaced_leader::" };
const LOST_FILES: Tests = Tests { program: "node", filter: "lost_files::" };
const TIERING: Tests = Tests { program: "node", filter: "tiering::" };
const DELETIONS: Tests = Tests { program: "tier", filter: "deletions::" };
const AWAY: Tests = Tests { program: "node", filter: "replicated::away::" };
const STARTUP: Tests = Tests { program: "storage", filter: "startup_damage::" };
const RECORD_SYNC: Tests = Tests { program: "storage", filter: "record_sync::" };
const SOLE_COPY: Tests = Tests { program: "node", filter: "sole_copy::" };
const LATE_RECORDS: Tests = Tests { program: "storage", filter: "tests::late::" };
const LEFT_BEHIND: Tests = Tests { program: "directories", filter: "left_behind::" };
const LISTENERS: Tests = Tests { program: "config", filter: "listeners::" };
const POWER_CUTS: Tests = Tests { program: "simulations", filter: "fifty_power_cuts" };
const SEGMENT_REPAIR: Tests = Tests { program: "storage", filter: "repair::" };
const BALANCER: Tests = Tests { program: "balancer", filter: "automatic::" };
const WINDOWS: Tests = Tests { program: "replica", filter: "share::" };
const SHARE_STATE: Tests = Tests { program: "coordinators", filter: "share_state::" };
pub(super) const TRANSACTION_PATH: Tests =
    Tests { program: "simulations", filter: "transaction_path::" };

// rustfmt would put each argument on its own line, which doubles the length of the table.
#[rustfmt::skip]
pub(super) const KNOWN_BUGS: &[KnownBug] = &[
    bug("follower_truncates_to_its_high_watermark", "KIP-101", REPLICA,
        "A follower does not compare leader epochs, and truncates committed records that it does \
         not yet know to be committed."),
    bug("leader_does_not_say_whose_end_it_is", "KIP-279, KAFKA-6361", REPLICA,
        "The leader returns an end offset without its epoch, so logs diverge permanently after \
         two quick elections."),
    bug("fetches_of_earlier_epochs_count", "KIP-320", REPLICA,
        "A delayed fetch makes the leader believe that a follower has records that it has since \
         truncated."),
    bug("high_watermark_moves_before_truncation", "KAFKA-14704", REPLICA,
        "A former leader exposes records as committed that it is about to truncate."),
    bug("epochs_without_records_are_not_truncated", "KAFKA-10706", REPLICA,
        "A follower looks for the point of divergence from the leader's log forever."),
    bug("high_watermark_stays_when_the_log_starts_over", "KAFKA-9491", REPLICA,
        "The high watermark is below the log start offset."),
    bug("lost_records_are_looked_for_after_truncation", "KAFKA-19474", REPLICA,
        "The loss of committed records in an unclean election is not reported."),
    bug("sole_copies_are_committed_without_fsync", "Kafka's default", POWER_CUTS,
        "A power cut of a single node loses records that were acknowledged with acks=all.")
        .not_simulated(),
    bug("reassignments_leave_an_unsynced_copy", "Kafka's default", SOLE_COPY,
        "A reassignment to one replica deletes the others before that replica has synced.")
        .not_simulated(),
    bug("new_topics_get_one_replica", "Kafka's default", METADATA,
        "A cluster of three brokers keeps one copy of a new topic.").not_simulated(),
    bug("short_internal_topics_never_grow", "Kafka's default", METADATA,
        "The offsets of a cluster that began with one broker keep one copy.").not_simulated(),
    bug("tombstones_expire_during_copies", "Kafka's cleaner", AWAY,
        "A slow copy of a compacted log misses a tombstone, and keeps the deleted key.")
        .not_simulated(),
    bug("late_records_are_deleted_on_arrival", "Kafka's default", LATE_RECORDS,
        "Retention deletes the records of a restored backup at once.").not_simulated(),
    bug("moves_delete_saved_records", "Klamm 0.5.0", LEFT_BEHIND,
        "A move deletes the only copy of truncated records.").not_simulated(),
    bug("failing_jobs_are_dropped", "Kafka's default", WINDOWS,
        "A queue drops its jobs while the workers' database is down.").not_simulated(),
    bug("deleted_users_stay_connected", "Kafka's default", TOKENS,
        "A deleted user keeps reading on an open connection.").not_simulated(),
    bug("local_nodes_listen_on_all_interfaces", "Kafka's default", LISTENERS,
        "Other machines can read the data of a node that advertises only localhost.")
        .not_simulated(),
    bug("session_passwords_follow_from_ids", "ZooKeeper's default", ZNODES,
        "Any client can take over a session whose id it has seen.").not_simulated(),
    bug("syncs_omit_the_names_of_new_segments", "fsync(2)", RECORD_SYNC,
        "A power cut loses a new segment although its records were synced.").not_simulated(),
    bug("fenced_replicas_join_the_isr", "KIP-841, KAFKA-13916", METADATA,
        "A fenced broker joins the ISR."),
    // A broker would have to restart while the leader's question about it is under way.
    bug("restarted_replicas_join_the_isr", "KIP-903", METADATA,
        "A broker that has lost records joins the ISR, because the leader uses its position from \
         before the restart.").not_simulated(),
    bug("leader_believes_a_stale_controller", "KAFKA-14154", METADATA,
        "A leader abandons an ISR change that was rejected by a controller that is no longer \
         active."),
    bug("every_stop_counts_as_clean", "KIP-966, KAFKA-18106", METADATA,
        "The last replica returns without its unsynced records, and becomes leader."),
    bug("last_leader_is_elected_without_evidence", "KIP-966", METADATA,
        "A broker that was restored from a snapshot becomes leader, and the intact replicas \
         truncate their logs."),
    bug("recovery_ignores_absent_replicas", "KIP-966", METADATA,
        "The first replicas to return elect a leader, although a later one has more records."),
    bug("only_known_committed_records_are_saved", "Kafka 4.3", REPLICA,
        "A follower discards acknowledged records above its own high watermark."),
    bug("log_reports_outlive_their_epochs", "KIP-966", METADATA,
        "A broker is elected for a log that it had before a restart.").not_simulated(),
    bug("uncommitted_epoch_beats_the_last_leader", "Raft, figure 8", METADATA,
        "A deposed leader wins with uncommitted records of a later epoch, and committed records \
         are truncated.").not_simulated(),
    bug("restored_metadata_keep_their_isr", "KIP-966", RESTORE,
        "A replica that has left the ISR since a backup of the metadata becomes leader.")
        .not_simulated(),
    bug("replicas_that_may_not_join_are_waited_for", "KAFKA-15021", REPLICA,
        "Acknowledgements wait for a broker that is shutting down."),
    bug("logs_belong_to_topics_of_their_name", "KIP-516, KAFKA-14616", BROKER,
        "A returning broker serves the records of a deleted topic in the new topic with the same \
         name."),
    bug("offsets_belong_to_topics_of_their_name", "KAFKA-19154", COORDINATOR,
        "A group skips the first records of a recreated topic."),
    // The cores have no files.
    bug("logs_of_other_topics_are_opened", "KAFKA-14190, KAFKA-12835", STORAGE,
        "A partition is opened although its `partition.metadata` has a different topic id.")
        .not_simulated(),
    // The simulated groups have no members.
    bug("partitions_are_assigned_before_they_are_given_up", "KAFKA-16147", COORDINATOR,
        "Two members of a consumer group read the same partition.").not_simulated(),
    bug("members_commit_what_they_have_given_up", "KIP-1251", COORDINATOR,
        "A member that no longer owns a partition rewinds the new owner's offset.").not_simulated(),
    // Runs are over long before anything expires.
    bug("offsets_without_an_expiry_expire_at_once", "KAFKA-8069", COORDINATOR,
        "A group loses its offsets shortly after a coordinator loads them.").not_simulated(),
    bug("truncated_commits_are_acknowledged", "KAFKA-20634", REPLICA,
        "A former leader acknowledges truncated offset commits and records when the high \
         watermark passes the records that replaced them."),
    // The cores show these only if several rare events meet, or not at all.
    bug("producers_go_with_their_records", "KIP-360, KAFKA-7190", PRODUCERS,
        "A retried batch is written twice if retention has deleted the original.").not_simulated(),
    bug("expired_producers_are_out_of_order", "KIP-360, redpanda#22670", PRODUCERS,
        "A producer that was idle for a long time cannot continue.").not_simulated(),
    bug("only_the_last_batch_is_recognized", "redpanda#3038, redpanda#3039", PRODUCERS,
        "A retried batch is rejected as out of order if later batches were sent, so the client \
         writes it again in its next epoch.").not_simulated(),
    bug("aborted_batches_have_retries", "KIP-98", PRODUCERS,
        "A batch that reuses the sequence numbers of an aborted batch is acknowledged and \
         committed, but never written.").not_simulated(),
    bug("markers_do_not_keep_producers", "KAFKA-9144", PRODUCERS,
        "The log forgets the transaction coordinator's epoch, and accepts markers from an earlier \
         coordinator.").not_simulated(),
    bug("snapshots_lack_producers_without_a_batch", "redpanda#30003", PRODUCERS,
        "After a restart, the log has forgotten where a transaction starts, or that a producer is \
         fenced.").not_simulated(),
    bug("late_batches_join_the_next_transaction", "KIP-890, KAFKA-14402", PRODUCERS,
        "A batch of an aborted transaction is committed with the next transaction, or starts a \
         hanging transaction.").not_simulated(),
    bug("late_requests_end_the_next_transaction", "KIP-890, KAFKA-17754", TRANSACTIONS,
        "A delayed commit request commits the next transaction.").on_transaction_path(),
    bug("later_producer_epochs_are_accepted", "KAFKA-9600", TRANSACTIONS,
        "A producer ends a transaction with an epoch that it was never assigned.").not_simulated(),
    bug("markers_count_for_every_epoch", "KAFKA-16352", TRANSACTIONS,
        "A transaction is considered complete while partitions lack its marker, so consumers \
         block there forever.").not_simulated(),
    bug("partitions_join_transactions_in_memory", "redpanda#6018", TRANSACTIONS,
        "After a failover, the coordinator completes a transaction in only some of its \
         partitions."),
    // The simulated logs are not compacted.
    bug("cleanings_forget_open_transactions", "KAFKA-8351", CLEANER,
        "Compaction removes a marker before the records of its transaction, which then appears \
         open.").not_simulated(),
    bug("markers_replace_each_other", "crabka#528", CLEANER,
        "Compaction retains only the last marker, because all markers have the same key.")
        .not_simulated(),
    bug("tombstones_go_by_the_age_of_their_records", "KIP-534, KAFKA-8522", CLEANER,
        "A tombstone is removed before consumers have seen it, so they keep the deleted key.")
        .not_simulated(),
    // The cores have no authorizer.
    bug("allow_wins_over_deny", "KIP-11", ACLS,
        "A Deny ACL is ignored if an Allow ACL matches too.").not_simulated(),
    bug("removed_acls_stay_in_the_index", "KIP-801", METADATA,
        "A deleted ACL still applies.").not_simulated(),
    bug("all_are_allowed_until_acls_are_loaded", "KIP-801", AUTHORIZER,
        "A starting node allows every request.").not_simulated(),
    bug("connections_keep_revoked_grants", "KIP-801", AUTHORIZER,
        "An open connection keeps producing after its ACL was deleted.").not_simulated(),
    bug("controller_listeners_count_as_the_node_itself", "KIP-919", ACL_NODES,
        "A client on a controller listener bypasses the authorizer.").not_simulated(),
    bug("produce_skips_the_transactional_id", "CVE-2018-17196", PRODUCE,
        "A producer writes to a transaction without Write on its transactional id.")
        .not_simulated(),
    bug("fetch_sessions_keep_removed_acls", "KIP-227", FETCH,
        "Idle partitions of a fetch session do not report that Read was revoked.").not_simulated(),
    // The cores have no connections.
    bug("fast_producers_evict_followers", "Kafka 4.3", SATURATED,
        "Healthy followers leave the ISR under load, and records are acknowledged with one copy.")
        .not_simulated(),
    bug("replaced_coordinators_serve_offsets", "Kafka 4.3", NO_CONTROLLER,
        "A group coordinator that has a successor returns stale offsets.").not_simulated(),
    bug("unsigned_tokens_are_accepted", "CVE-2026-33557", SASL,
        "An OAuth token with the algorithm `none` logs in as any user.").not_simulated(),
    bug("the_audience_is_ignored", "CVE-2026-33557", SASL,
        "An OAuth token that was issued for another service logs in.").not_simulated(),
    bug("expired_oauth_tokens_are_accepted", "CWE-613", SASL,
        "An OAuth token logs in after its expiry.").not_simulated(),
    bug("sessions_outlive_their_tokens", "KIP-368", SASL,
        "A connection stays usable after its token has expired.").not_simulated(),
    bug("the_default_rule_admits_every_realm", "CWE-290", SASL,
        "A Kerberos principal of a foreign realm logs in as the local user of its name.")
        .not_simulated(),
    bug("delegation_tokens_last_until_they_are_removed", "KIP-48", TOKENS,
        "An expired delegation token logs in and can be renewed.").not_simulated(),
    bug("interrupted_restorations_count_as_complete", "KAFKA-16017", APPLICATIONS,
        "A task that is closed during its restoration stores the end offset of its changelog, and \
         never restores the rest.").in_streams(),
    bug("uncommitted_writes_stay_in_the_store", "KAFKA-9891", CRASHES,
        "The writes of an aborted transaction survive in a local store, which a standby or active \
         task then reuses.").in_streams(),
    bug("tasks_share_the_stream_time_of_a_join", "KAFKA-14862", JOINS,
        "One partition of an outer join closes the windows of another, or keeps it from emitting \
         its unmatched results.").in_streams(),
    bug("both_join_sides_close_after_the_same_time", "KAFKA-13721", JOINS,
        "With asymmetric windows, a record is reported as unmatched while it can still get a \
         match.").in_streams(),
    // An instance would have to crash between the commit and the retry of the halves.
    bug("flushes_do_not_wait_for_split_batches", "KAFKA-19479", SPLIT_BATCHES,
        "With at-least-once, offsets are committed for results that the broker rejects as too \
         large.").not_simulated(),
    // The ZooKeeper server is not part of these simulations.
    bug("expired_sessions_are_replaced", "ClickHouse Keeper", ZNODES,
        "A ZooKeeper client that reconnects too late silently gets a new session, and believes \
         that it still has its locks.").not_simulated(),
    bug("deletions_keep_the_pzxid", "missed child watches", ZNODES,
        "A child watch misses a deletion that happens while its client reconnects.")
        .not_simulated(),
    bug("failed_multis_stay_visible", "non-atomic multi", ZNODES,
        "The operations of a `multi` before the failing one take effect.").not_simulated(),
    bug("snapshots_have_half_a_multi", "fuzzy snapshots", ZNODES,
        "A snapshot with a valid digest lacks a part of its last transaction.").not_simulated(),
    bug("cut_off_servers_ignore_the_sync_limit", "stale reads", ZNODES,
        "A ZooKeeper server that is cut off serves stale data after `syncLimit`.").not_simulated(),
    bug("abandoned_parts_are_kept", "large znodes", ZNODES,
        "The parts of a large write that a failover has interrupted join the next write.")
        .not_simulated(),
    bug("snapshots_split_a_record", "large znodes", ZNODES,
        "A snapshot lies between two parts of a large write.").not_simulated(),
    bug("readers_may_reconfigure", "CWE-862", ZNODES,
        "A client with read permission changes the servers of an ensemble.").not_simulated(),
    bug("a_majority_founds_an_empty_ensemble", "lost znodes", ENSEMBLE_RULES,
        "Empty servers serve an empty tree while the server with the data is down.")
        .not_simulated(),
    bug("copies_of_a_standalone_server_all_grow", "split brain", ENSEMBLE_RULES,
        "Two copies of a standalone server each lead an ensemble.").not_simulated(),
    bug("the_leaders_file_alone_changes_the_voters", "rolling restarts", ENSEMBLE_RULES,
        "Each new leader undoes the voter changes of its predecessor.").not_simulated(),
    bug("an_emptied_voter_elects_a_lagging_one", "KAFKA-14205", LOST_LOGS,
        "A controller that was formatted again votes for a lagging one, and topics vanish.")
        .not_simulated(),
    bug("a_restart_makes_an_emptied_voter_a_founder", "KAFKA-14205", LOST_LOGS,
        "An emptied controller votes after a restart, although it has not caught up.")
        .not_simulated(),
    bug("emptied_voters_outvote_an_intact_one", "KAFKA-14205", LOST_LOGS,
        "Two emptied controllers start a new log beside the one that has the metadata.")
        .not_simulated(),
    bug("an_emptied_voter_counts_for_a_deposed_leader", "KAFKA-14205", LOST_LOGS,
        "An emptied controller gives a deposed leader its majority back.").not_simulated(),
    bug("a_rolled_back_leader_votes", "restored volumes", LOST_LOGS,
        "A former leader that was restored from a snapshot votes without the records that it had \
         committed.").not_simulated(),
    bug("slow_disks_keep_their_stall_timeout", "flapping leaders", STALLS,
        "Leadership moves from broker to broker when all disks are slow.").not_simulated(),
    bug("stalled_leaders_accept_appends", "lost acks=1 records", BROKER,
        "A leader that is resigning because of its disk acknowledges records that its successor \
         lacks.").not_simulated(),
    bug("leaders_fail_over_to_frozen_disks", "volume snapshots", HANGING_DISK,
        "A freeze of all disks moves every leader.").not_simulated(),
    bug("slow_followers_throttle_producers_for_good", "degraded disks", SLOW_FOLLOWER,
        "One slow follower never leaves the ISR.").not_simulated(),
    bug("paused_leaders_acknowledge_at_once", "lost acks=1 records", PAUSES,
        "A leader that was replaced during a pause acknowledges the requests in its sockets.")
        .not_simulated(),
    bug("heartbeats_hide_a_fencing", "lost acks=1 records", PAUSES,
        "The first heartbeat after a pause unfences the broker, and seems to confirm its old \
         leaderships.").not_simulated(),
    bug("new_voters_abstain_beside_a_sole_voter", "static quorums", GROWN_QUORUM,
        "A static quorum that grows from one voter to three has no leader.").not_simulated(),
    bug("elections_wait_for_long_dead_replicas", "KIP-966", RECOVERY,
        "An election waits for a replica that cannot win.").not_simulated(),
    bug("restores_fill_a_freed_disk", "full disks", LOST_FILES,
        "A repair restores the segments that an operator has deleted to free space.")
        .not_simulated(),
    bug("followers_copy_impossible_gaps_and_epochs", "Kafka 4.3", PLAUSIBILITY,
        "A flipped bit in a base offset or a leader epoch spreads to the followers.")
        .not_simulated(),
    bug("scrubbing_trusts_what_no_checksum_covers", "bit rot", SEGMENT_REPAIR,
        "A changed base offset or leader epoch is not found.").not_simulated(),
    bug("scrubbing_blames_one_of_two_overlapping_batches", "bit rot", SEGMENT_REPAIR,
        "If two batches overlap, a repair replaces the intact batch.").not_simulated(),
    bug("batches_may_end_after_their_segment", "bit rot", SEGMENT_REPAIR,
        "The last batch of a segment is served with a base offset that has grown.").not_simulated(),
    bug("repaired_segments_count_as_clean", "revived keys", SEGMENT_REPAIR,
        "The cleaner drops a tombstone, and keeps the repaired record that it deletes.")
        .not_simulated(),
    bug("repaired_segments_may_overlap_the_next", "bit rot", SEGMENT_REPAIR,
        "A start that finishes the swap of a repair removes the next segment.").not_simulated(),
    bug("read_errors_fail_the_log_directory", "bad sectors", SEGMENT_REPAIR,
        "One bad sector takes all partitions of its disk offline.").not_simulated(),
    bug("markers_of_damaged_batches_are_cleaned", "revived records", SEGMENT_REPAIR,
        "The cleaner drops the marker of a batch that a repair restores later.").not_simulated(),
    bug("repairs_keep_the_producer_state", "hanging transactions", SEGMENT_REPAIR,
        "A marker that a recovery has skipped stays unknown after its repair.").not_simulated(),
    bug("scrubbing_ignores_missing_segments", "lost files", SEGMENT_REPAIR,
        "Consumers skip records that other replicas have.").not_simulated(),
    bug("startup_trusts_the_last_base_offset", "bit rot", SEGMENT_REPAIR,
        "A flipped bit moves the log end offset.").not_simulated(),
    bug("moves_forget_damage", "bit rot", SCRUBBING,
        "Known damage is not repaired after a move between log directories.").not_simulated(),
    bug("coordinators_skip_repairable_records", "lost offsets", GROUP_LOADING,
        "A coordinator loads without records that are about to be repaired.").not_simulated(),
    bug("coordinators_keep_their_state_after_a_repair", "lost offsets", SCRUBBING,
        "A coordinator that has skipped records never loads them.").not_simulated(),
    bug("repairs_trust_the_base_offsets_of_a_copy", "bit rot", REPAIR_RULES,
        "A repair copies a batch whose base offset is damaged on the other replica.")
        .not_simulated(),
    bug("repairs_ignore_leader_epochs", "KIP-101", REPAIR_RULES,
        "A repair takes records from a replica whose log has diverged.").not_simulated(),
    bug("repairs_ignore_missing_markers", "hanging transactions", REPAIR_RULES,
        "A repair from a compacted replica leaves a transaction open.").not_simulated(),
    bug("repairs_revive_deleted_keys", "revived keys", REPAIR_RULES,
        "A repair brings back a record whose tombstone is gone.").not_simulated(),
    bug("repairs_revive_aborted_records", "revived records", REPAIR_RULES,
        "A repair brings back an aborted record whose marker is gone.").not_simulated(),
    bug("replaced_leaders_acknowledge_by_offset", "KIP-101", REPLACED,
        "A former leader acknowledges a batch whose offset holds a record of its successor.")
        .not_simulated(),
    bug("early_failovers_duplicate_batches", "early fencing", REPLACED,
        "A short pause of a leader duplicates batches of producers without idempotence.")
        .not_simulated(),
    bug("a_bad_sector_prevents_the_startup", "bad sectors", STARTUP,
        "One unreadable sector keeps a log directory offline.").not_simulated(),
    bug("recovery_trusts_what_no_checksum_covers", "bit rot", STARTUP,
        "After a crash, a flipped bit moves the log end or replaces the epoch history.")
        .not_simulated(),
    bug("scrubbing_trusts_loaded_transaction_indexes", "bit rot", STARTUP,
        "A transaction index that was corrupt at startup exposes aborted records.").not_simulated(),
    bug("recovery_truncates_at_decayed_batches", "bit rot", RECOVERY,
        "After an outage, a flipped bit on each replica costs all later records.").not_simulated(),
    bug("tiered_bytes_count_twice", "KAFKA-20732", TIERING,
        "Retention counts the bytes of overlapping segments twice, and deletes records early.")
        .not_simulated(),
    bug("remote_reads_use_only_local_aborts", "Redpanda 7819", TIERING,
        "A consumer with `read_committed` receives aborted records from a remote segment.")
        .not_simulated(),
    bug("deletions_ignore_the_owner", "cloned clusters", DELETIONS,
        "A copy of a cluster deletes the remote segments of the original.").in_tier(),
    bug("deletions_leave_the_prefix", "restored topics", DELETIONS,
        "A cluster deletes the objects of another prefix, from which it has restored a topic.")
        .in_tier(),
    bug("deletions_take_kept_orphans", "restored metadata", DELETIONS,
        "A restore of older metadata deletes the remote segments of topics that were tiered \
         later.").in_tier(),
    bug("readers_skip_repairable_gaps", "lost files", LOST_FILES,
        "Consumers and followers skip a missing segment before its repair.").not_simulated(),
    bug("startup_ignores_the_segment_inventory", "lost files", LOST_FILES,
        "The loss of a leader's first segment spreads to all replicas.").not_simulated(),
    bug("startup_trusts_the_epoch_checkpoint", "bit rot", LOST_FILES,
        "A flipped bit in `leader-epoch-checkpoint` makes the other replicas truncate.")
        .not_simulated(),
    bug("shutdown_markers_vouch_for_backups", "KIP-966", RECOVERY,
        "A restored broker leads without a comparison of the logs.").not_simulated(),
    bug("stale_empty_logs_beat_the_last_leader", "KIP-966", METADATA,
        "An empty log from before an unclean election deletes newer records.").not_simulated(),
    bug("retention_trusts_corrupt_timestamps", "bit rot", STARTUP,
        "A flipped bit expires a segment.").not_simulated(),
    bug("repeated_truncations_fill_the_disk", "bit rot", BROKER,
        "A leader's corrupt epoch history makes a follower save the same records without end.")
        .not_simulated(),
    bug("replaced_logs_are_deleted", "bit rot", BROKER,
        "A follower that replicates a compacted log again deletes the only intact copy.")
        .not_simulated(),
    bug("truncations_keep_cleaned_logs", "vanishing keys", AWAY,
        "A key vanishes when the value that has replaced it is truncated.").not_simulated(),
    bug("delete_horizons_prevent_repairs", "bit rot", REPAIR_RULES,
        "Compacted replicas that are all corrupt do not repair each other.").not_simulated(),
    bug("only_repeated_fetches_are_suspect", "bit rot", SCRUBBING,
        "A Java consumer that is stuck at a corrupt batch triggers no repair.").not_simulated(),
    bug("batches_wait_for_their_whole_timeout", "overload", SATURATED,
        "Every batch is appended just before its timeout, and sent again.").not_simulated(),
    bug("batches_overtake_one_without_room", "KAFKA-15591", PRODUCE,
        "librdkafka reports a batch as delivered that was never appended.").not_simulated(),
    bug("shutdowns_interrupt_pipelines", "pipelining", REPLACED,
        "A rolling restart duplicates all pipelined batches of producers without idempotence.")
        .not_simulated(),
    bug("removed_leaders_duplicate_batches", "pipelining", REPLACED,
        "A leader that is reassigned or abdicates duplicates the pipelined batches of producers \
         without idempotence.").not_simulated(),
    bug("unclean_elections_are_forgotten", "KIP-966", REPLICA,
        "Acknowledged records above the checkpointed high watermark expire without a finding."),
    bug("a_crash_leaves_a_truncated_cleaned_log", "vanishing keys", AWAY,
        "After a crash, a compacted log lacks the keys whose latest values were truncated.")
        .not_simulated(),
    bug("recovery_trusts_any_epoch_of_the_past", "bit rot", STARTUP,
        "A flipped bit in the last batch starts a leader epoch.").not_simulated(),
    bug("recovery_ignores_the_epoch_marker", "bit rot", STARTUP,
        "A flipped bit gives an uncommitted batch an epoch of the leader, so the replica keeps \
         records that the leader lacks.").not_simulated(),
    bug("decayed_batches_hide_their_epochs", "bit rot", STARTUP,
        "The first batch of a leader epoch is never repaired after a crash.").not_simulated(),
    bug("reassignments_keep_only_damaged_replicas", "bit rot", SCRUBBING,
        "Lowering the replication factor deletes the only intact copy.").not_simulated(),
    bug("batch_across_the_start_is_tracked_again", "KAFKA-19954", WINDOWS,
        "A share group receives finished records again.").not_simulated(),
    bug("expired_lock_releases_an_acknowledged_record", "KAFKA-19476", WINDOWS,
        "An accepted record is delivered again.").not_simulated(),
    bug("new_leader_drops_dead_letters", "KAFKA-20672", WINDOWS,
        "A failover loses a dead letter that was not yet written.").not_simulated(),
    bug("deleted_topic_stops_pruning", "KAFKA-19695", SHARE_STATE,
        "`__share_group_state` grows without limit.").not_simulated(),
    bug("leaders_hand_over_unreplicated_records", "planned elections", REPLICA,
        "A planned change of leader loses records that were written with acks=1.").not_simulated(),
    bug("balancer_heals_at_once", "the balancer", BALANCER,
        "The replicas of a broker that restarts are copied to other brokers.").not_simulated(),
    bug("balancer_heals_when_most_brokers_are_down", "the balancer", BALANCER,
        "A network failure makes the remaining brokers copy all data of the others.")
        .not_simulated(),
    bug("balancer_lowers_replication_factors", "the balancer", BALANCER,
        "A missing replica that fits on no other broker is given up.").not_simulated(),
    bug("balancer_moves_saved_records", "the balancer", BALANCER,
        "The only copy of committed records is deleted along with its replica.").not_simulated(),
    bug("balancer_optimizes_while_replicas_lag", "the balancer", BALANCER,
        "Copies compete with a replica that is catching up.").not_simulated(),
    bug("balancer_forgets_recent_moves", "the balancer", BALANCER,
        "An operator's move is undone within hours.").not_simulated(),
    bug("balancer_starts_where_it_stops", "the balancer", BALANCER,
        "Each small change of the load causes moves.").not_simulated(),
    bug("balancer_follows_brief_peaks", "the balancer", BALANCER,
        "A peak of a few minutes causes moves.").not_simulated(),
    bug("balancer_has_no_budget", "the balancer", BALANCER,
        "Balancing can copy all data of a cluster in one day.").not_simulated(),
];

const fn bug(
    name: &'static str,
    known_as: &'static str,
    tests: Tests,
    effect: &'static str,
) -> KnownBug {
    KnownBug { name, known_as, effect, tests, simulation: Some(Simulation::Cores) }
}

impl KnownBug {
    const fn not_simulated(self) -> Self {
        Self { simulation: None, ..self }
    }

    const fn in_streams(self) -> Self {
        Self { simulation: Some(Simulation::Streams), ..self }
    }

    const fn in_tier(self) -> Self {
        Self { simulation: Some(Simulation::Tier), ..self }
    }

    const fn on_transaction_path(self) -> Self {
        Self { simulation: Some(Simulation::TransactionPath), ..self }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    use regex::Regex;

    use super::*;
    use crate::workspace;

    #[test]
    fn the_code_has_the_bugs_of_the_table_and_no_others() {
        let mut found = BTreeSet::new();
        let name = Regex::new(r"\bmutant!\((\w+)").unwrap();
        let mut collect = |text: &str| {
            found.extend(name.captures_iter(text).map(|captures| captures[1].to_owned()));
        };
        read_sources(&workspace::root().unwrap().join("crates"), &mut collect);
        found.remove("name");
        let known = KNOWN_BUGS.iter().map(|bug| bug.name.to_owned());
        assert_eq!(found, known.collect());
    }

    fn read_sources(folder: &Path, read: &mut impl FnMut(&str)) {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                read_sources(&path, read);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                read(&fs::read_to_string(&path).unwrap());
            }
        }
    }
}
