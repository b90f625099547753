//! The checks of `klamm cluster health`, from which `docs/reference/health-findings.md` is written.
//!
//! The tool derives some findings from the cluster's metadata, and brokers report other findings
//! about themselves. Both take the name of a check from this table, so that the page is complete.
//! Scripts match these names, so a released name never changes.

/// The urgency of a finding, the highest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// Clients are failing or blocked.
    Critical,
    /// Redundancy is reduced, or a failure is near.
    Warning,
    /// Nothing is wrong, but the fact is worth knowing.
    Info,
}

/// The description of a check.
#[derive(Debug, Clone, Copy)]
pub struct HealthCheck {
    /// The value of the field `check` in a finding.
    pub name: &'static str,
    /// The severities that its findings can have, the highest first.
    pub severities: &'static [Severity],
    /// The path of the guide that says what to do; empty if the finding itself says enough.
    pub guide: &'static str,
    /// The situation that the check reports.
    pub meaning: &'static str,
}

impl Severity {
    /// Returns the severity that a check's findings have unless their source raises them to
    /// critical. A check that is not in the table gives a warning.
    pub fn of(check: &str) -> Self {
        let known = ALL.iter().find(|known| known.name == check);
        known.and_then(|known| known.severities.last().copied()).unwrap_or(Self::Warning)
    }

    /// Returns the word for this severity in reports and in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
            Self::Info => "info",
        }
    }
}

macro_rules! checks {
    ($(
        $constant:ident = $name:literal, [$($severity:ident),+], $guide:literal, $meaning:literal;
    )*) => {
        $(
            #[doc = $meaning]
            pub const $constant: &str = $name;
        )*

        /// All checks, the most severe first.
        pub const ALL: &[HealthCheck] = &[
            $(HealthCheck {
                name: $name,
                severities: &[$(Severity::$severity),+],
                guide: $guide,
                meaning: $meaning,
            }),*
        ];
    };
}

checks! {
    NO_ACTIVE_CONTROLLER = "no-active-controller", [Critical], "docs/operate/recovery.md",
        "No broker that responds can reach an active controller. The rest of the report may be \
         stale.";
    OFFLINE_PARTITIONS = "offline-partitions", [Critical], "docs/operate/replication.md",
        "A partition has no leader, or its leader does not respond while no controller is active.";
    UNDER_MIN_ISR_PARTITIONS = "under-min-isr-partitions", [Critical],
        "docs/operate/replication.md",
        "A partition has fewer in-sync replicas than `min.insync.replicas`, so it refuses writes \
         with `acks=all`. If the replication factor is lower than that setting, the replication \
         factor is the minimum.";
    LOG_DIR_OFFLINE = "log-dir-offline", [Critical], "docs/operate/replacement.md",
        "A log directory has failed.";
    LOG_DIR_FULL = "log-dir-full", [Critical], "docs/operate/disks.md",
        "The file system of a log directory has less than 1 % and less than 256 MiB free.";
    LOG_DIR_STALLED = "log-dir-stalled", [Critical], "docs/operate/disks.md",
        "The disk of a log directory hangs.";
    UNREADABLE_RECORDS = "unreadable-records", [Critical], "docs/operate/disks.md",
        "A fetch has run into a read error of the disk.";
    DAMAGED_SEGMENT = "damaged-segment", [Critical, Warning], "docs/operate/disks.md",
        "A broker has corrupt records. The finding is critical if the broker cannot repair them, \
         and then names the offsets and says why the other copies are unusable. It is a warning \
         during a repair, if only an index is damaged, or if a partition without other replicas \
         lacks a segment.";
    HANGING_TRANSACTIONS = "hanging-transactions", [Critical], "",
        "A transaction has been idle for longer than the maximum timeout, and no coordinator \
         knows it. Consumers with `read_committed` cannot read past it.";
    SCHEMA_VALIDATION_FAILING = "schema-validation-failing", [Critical],
        "docs/schema-registry/validation.md",
        "A broker has refused records in the last 30 s, because it cannot reach the schema \
         registry or lacks the registry's URL.";
    VOTER_DOWN = "voter-down", [Warning], "docs/operate/replacement.md",
        "A voter has not fetched from the active controller for 2 s.";
    VOTER_LAGGING = "voter-lagging", [Warning], "",
        "A voter is more than 10,000 records behind the active controller.";
    TWO_VOTERS = "two-voters", [Warning], "docs/operate/growth.md",
        "The quorum has two voters, so it tolerates no failure.";
    CONTROLLER_NO_VOTE = "controller-no-vote", [Warning], "docs/operate/replacement.md",
        "A controller cannot vote, because its directory id differs from the id in the voter set.";
    BROKER_FENCED = "broker-fenced", [Warning], "docs/operate/replacement.md",
        "A registered broker is fenced: it is down, still starting, or cut off from the \
         controller.";
    BROKER_UNREACHABLE = "broker-unreachable", [Critical, Warning], "docs/operate/health.md",
        "A broker is not fenced, but does not respond at its advertised address. The finding is \
         critical if the broker leads partitions.";
    BROKER_ISOLATED = "broker-isolated", [Warning], "",
        "A broker responds, but cannot reach the active controller that other brokers reach.";
    BROKER_MISSING = "broker-missing", [Warning], "docs/operate/replacement.md",
        "A broker has replicas, but is not registered. With Apache Kafka before 4.0, a fenced \
         broker is also reported as missing.";
    UNDER_REPLICATED_PARTITIONS = "under-replicated-partitions", [Warning],
        "docs/operate/replication.md",
        "A replica is not in sync. A replica that a reassignment is adding does not count.";
    LOG_DIR_NEARLY_FULL = "log-dir-nearly-full", [Warning], "docs/operate/disks.md",
        "The file system of a log directory has less than 10 % free.";
    REMOTE_STORAGE = "remote-storage", [Critical, Warning], "docs/operate/tiered-storage.md",
        "Tiered storage fails, or its objects or metadata need attention. The finding is critical \
         if a log directory will be full within six hours, if remote records are unreadable, or \
         if `__remote_log_metadata` can lose records.";
    TRUNCATED_RECORDS = "truncated-records", [Warning], "docs/operate/durability.md",
        "A broker had records that its leader lacks and that may have been committed. The broker \
         has saved them to a file.";
    SLOW_FOLLOWER = "slow-follower", [Warning], "docs/operate/replication.md",
        "A follower has held producers back for 30 s, and has not caught up since.";
    SLOW_FSYNC = "slow-fsync", [Warning], "docs/operate/durability.md",
        "For 30 s, every fsync that records wait for has taken longer than 100 ms.";
    DEAD_LETTERS_DROPPED = "dead-letters-dropped", [Warning], "docs/operate/queues.md",
        "In the last ten minutes, a share group has given up on records without copying them to \
         its dead-letter topic.";
    QUEUE_BLOCKED = "queue-blocked", [Warning], "docs/operate/queues.md",
        "A share group has reached its limit of records in flight, and its workers finish none of \
         them.";
    QUEUE_CANNOT_START = "queue-cannot-start", [Warning], "docs/operate/queues.md",
        "A share group has workers, but the brokers cannot create the topic that stores its state.";
    FAILING_JOBS = "failing-jobs", [Critical, Warning], "docs/operate/queues.md",
        "The workers of a share group fail on some records again and again, and the broker keeps \
         delivering those records. The finding is critical if they are so many that the partition \
         has paused.";
    UNREAD_RECORDS_EXPIRING = "unread-records-expiring", [Warning], "docs/operate/groups.md",
        "Retention is about to delete records that a group with members, or a share group, has \
         not read.";
    IDLE_GROUPS_EXPIRED = "idle-groups-expired", [Warning], "docs/operate/groups.md",
        "A broker has reached its limit of idle groups, and has expired offsets whose topics \
         still have records.";
    BALANCER_STALLED = "balancer-stalled", [Warning], "docs/operate/balancing.md",
        "The balancer makes no progress, or cannot heal the cluster.";
    SCHEMA_VALIDATION_OMITTED = "schema-validation-omitted", [Warning], "docs/install/source.md",
        "A broker has the URL of a schema registry, but was built without the feature `schemas`.";
    SCHEMA_VALIDATION_PARTIAL = "schema-validation-partial", [Warning],
        "docs/schema-registry/validation.md",
        "Only some brokers can validate schemas. The other brokers run Apache Kafka, or lack the \
         registry's URL.";
    SETTING_NOT_IN_FORCE = "setting-not-in-force", [Warning], "docs/operate/nodes.md",
        "A broker cannot apply a dynamic setting, or refuses a changed key store or trust store; \
         a dedicated controller only logs this. The check also reports a dead-letter topic that \
         the cluster's feature level disables.";
    REMOTE_STORAGE_NOTE = "remote-storage-note", [Info], "docs/operate/tier-recovery.md",
        "The owner marker cannot guard the deletions in an object store, or some remote records \
         were already corrupt before their upload.";
    SAVED_RECORDS = "saved-records", [Info], "docs/operate/durability.md",
        "A broker has saved records that were never replicated, because it cannot tell whether \
         the later elections were clean.";
    GROUP_STUCK = "group-stuck", [Info], "docs/operate/stuck-consumer.md",
        "The members of a group have committed no progress in a partition for two minutes, \
         although records are waiting. The brokers are not at fault, so a restart may continue.";
    SINGLE_REPLICA_TOPICS = "single-replica-topics", [Info], "docs/operate/growth.md",
        "A topic has only one replica, although the cluster has several brokers.";
    REASSIGNMENTS = "reassignments", [Info], "docs/operate/reassignment.md",
        "Partitions are being reassigned. The finding shows the bytes that have been copied.";
    UNBALANCED = "unbalanced", [Info], "docs/operate/balancing.md",
        "The balancer recommends moves that its mode does not allow it to make.";
    LOG_DIR_CORDONED = "log-dir-cordoned", [Info], "docs/operate/balancing.md",
        "A log directory gets no new replicas, because `cordoned.log.dirs` names it.";
    LEADER_IMBALANCE = "leader-imbalance", [Info], "docs/operate/replication.md",
        "All replicas of a partition are in sync, but its preferred leader does not lead it.";
    NOT_CHECKED = "not-checked", [Info], "docs/operate/health.md",
        "A check could not run, for example because the client lacks a permission.";
}
