//! The metadata quorum and its log.

use super::*;

pub(super) const QUORUM_KEYS: &[ConfigKey] = keys! {
    "controller.quorum.append.linger.ms", Int, Is("25"), AtLeast(0), ReadOnly, NotYet,
        "Time for which the quorum leader accumulates records before it writes them.";
    "controller.quorum.auto.join.enable", Boolean, Is("false"), Any, ReadOnly, Used,
        "Whether a controller adds itself to the voter set automatically.";
    "controller.quorum.bootstrap.servers", List, Is(""), Endpoints, ReadOnly, Used,
        "Controller addresses, as host:port, used to discover a dynamic quorum.";
    "controller.quorum.election.backoff.max.ms", Int, Is("1000"), AtLeast(0), ReadOnly, Used,
        "Maximum backoff before a new election after an election without a winner.";
    "controller.quorum.election.timeout.ms", Int, Is("1000"), AtLeast(0), ReadOnly, Used,
        "Time that a candidate waits for votes before it starts a new election.";
    "controller.quorum.fetch.max.bytes", Int, Is("1048576"), AtLeast(1), ReadOnly, Used,
        "Maximum bytes of the metadata log in one Fetch response. The first batch is returned \
         even if it is larger.";
    "controller.quorum.fetch.snapshot.max.bytes", Int, Is("1048576"), AtLeast(1), ReadOnly, Used,
        "Maximum bytes of a metadata snapshot in one FetchSnapshot response.";
    "controller.quorum.fetch.timeout.ms", Int, Is("2000"), AtLeast(0), ReadOnly, Used,
        "Time without a response from the leader after which a voter starts an election. A leader \
         resigns after this time without fetches from a majority.";
    "controller.quorum.request.timeout.ms", Int, Is("2000"), AtLeast(0), ReadOnly, Used,
        "Timeout for requests between nodes of the quorum.";
    "controller.quorum.retry.backoff.ms", Int, Is("20"), AtLeast(0), ReadOnly, Used,
        "Backoff before a failed request between nodes of the quorum is retried.";
    "controller.quorum.voters", List, Is(""), Voters, ReadOnly, Used,
        "Voters of a static quorum, each as id@host:port. Leave it empty for a dynamic quorum.";
    #[internal]
    "internal.metadata.delete.delay.millis", Long, Is("60000"), Any, ReadOnly, Used,
        "Delay before deleted files of the metadata log are removed; for tests.";
    #[internal]
    "internal.metadata.log.segment.bytes", Int, Null, Any, ReadOnly, Used,
        "Segment size of the metadata log without a lower bound; for tests.";
    #[internal]
    "internal.metadata.max.batch.size.in.bytes", Int, Is("8388608"), Any, ReadOnly, NotYet,
        "Maximum batch size in the metadata log; for tests.";
    "metadata.log.dir", Text, Null, Any, ReadOnly, Used,
        "Directory of the metadata log. Defaults to the first log directory.";
    "metadata.log.max.record.bytes.between.snapshots", Long, Is("20971520"), AtLeast(1), ReadOnly,
        Used,
        "Bytes of metadata records after which a new snapshot is written.";
    "metadata.log.max.snapshot.interval.ms", Long, Is("3600000"), AtLeast(0), ReadOnly, Used,
        "Time after which a new metadata snapshot is written if there are new records; 0 disables \
         this trigger.";
    "metadata.log.segment.bytes", Int, Is("1073741824"), AtLeast(8_388_608), ReadOnly, Used,
        "Size at which a new segment of the metadata log is rolled.";
    "metadata.log.segment.ms", Long, Is("604800000"), Any, ReadOnly, Used,
        "Time after which a new segment of the metadata log is rolled.";
    "metadata.max.idle.interval.ms", Int, Is("500"), AtLeast(0), ReadOnly, Used,
        "Interval at which the active controller writes a no-op record; 0 disables these records.";
    "metadata.max.retention.bytes", Long, Is("104857600"), Any, ReadOnly, Used,
        "Total size of the metadata log and its snapshots above which old ones are deleted.";
    "metadata.max.retention.ms", Long, Is("604800000"), Any, ReadOnly, Used,
        "Retention time of metadata log segments and snapshots.";
};
