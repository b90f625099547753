//! A node whose log directory is `/data`, formatted as `--standalone`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::generated::FetchSnapshotRequest;
use protocol::generated::fetch_snapshot_request::{PartitionSnapshot, SnapshotId, TopicSnapshot};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use protocol::{ErrorCode, Uuid};
use quorum::{
    Committed, FormatError, FormatOptions, Formatted, InitialVoters, LogIdentity, OpenError,
    Quorum, QuorumLogConfig, QuorumOptions, QuorumTask, Via, format,
};
use raft::{BatchContent, Endpoint, OffsetAndEpoch, VoterSet};
use storage::directories::NodeIdentity;
use storage::directory_health::DirectoryHealth;
use storage::disk::{self, Disk};

pub(crate) const LOG: &str = "/data/__cluster_metadata-0";
pub(crate) const VIA: Via<'_> = Via { listener: "CONTROLLER", version: 1 };
pub(crate) const CLUSTER: &str = "iykqZaBdSNekMPfftoQUpg";

/// The feature records of the `bootstrap.checkpoint` that Kafka writes, in their frames.
pub(crate) const FEATURES: [&str; 6] = [
    "010c00116d657461646174612e76657273696f6e001e00",
    "010c0021656c696769626c652e6c65616465722e7265706c696361732e76657273696f6e000100",
    "010c000e67726f75702e76657273696f6e000100",
    "010c000e73686172652e76657273696f6e000100",
    "010c001073747265616d732e76657273696f6e000100",
    "010c00147472616e73616374696f6e2e76657273696f6e000200",
];

pub(crate) fn directory_id() -> Uuid {
    "Le9E-thxSbm6hFerTHjKBQ".parse().unwrap()
}

pub(crate) const fn at(wall_ms: i64) -> Now {
    Now { monotonic_ms: wall_ms as u64, wall_ms }
}

pub(crate) fn format_options(now_ms: i64) -> FormatOptions {
    FormatOptions {
        identity: NodeIdentity { node_id: 1, cluster_id: CLUSTER.to_owned() },
        log_dirs: vec![(PathBuf::from("/data"), directory_id())],
        metadata_log_dir: PathBuf::from("/data"),
        is_controller: true,
        bootstrap_records: FEATURES.map(hex).to_vec(),
        voters: InitialVoters::Standalone { endpoints: vec![endpoint(29093)] },
        ignore_formatted: false,
        now_ms,
    }
}

pub(crate) fn endpoint(port: u16) -> Endpoint {
    Endpoint { name: "CONTROLLER".to_owned(), host: "127.0.0.1".to_owned(), port }
}

pub(crate) async fn format_standalone(disk: &dyn Disk) -> Result<Formatted, FormatError> {
    format(disk, &format_options(1000)).await
}

/// Opens the quorum; it begins when its task is run.
pub(crate) async fn open(
    disk: &Arc<dyn Disk>,
    config: QuorumLogConfig,
    configured_voters: VoterSet,
) -> Result<(Arc<Quorum>, QuorumTask), OpenError> {
    let options = QuorumOptions {
        identity: quorum::CLUSTER_METADATA,
        log_dir: PathBuf::from("/data"),
        node_id: 1,
        directory_id: Some(directory_id()),
        endpoints: vec![endpoint(29093)],
        configured_voters,
        config,
        observer: None,
    };
    let health = Arc::new(DirectoryHealth::default());
    let (quorum, task) = Quorum::open(disk.clone(), health, options, at(2000)).await?;
    Ok((Arc::new(quorum), task))
}

/// Opens the quorum and waits until it has a leader, which is this node; returns the epoch too.
pub(crate) async fn start_with(
    disk: &Arc<dyn Disk>,
    config: QuorumLogConfig,
) -> Result<(Arc<Quorum>, LeaderEpoch), OpenError> {
    let (quorum, task) = open(disk, config, VoterSet::default()).await?;
    net::spawn(task.run(|| at(2000)));
    let epoch = quorum.lead().await.unwrap();
    Ok((quorum, epoch))
}

pub(crate) async fn start(disk: &Arc<dyn Disk>) -> (Arc<Quorum>, LeaderEpoch) {
    start_with(disk, QuorumLogConfig::default()).await.unwrap()
}

/// Has the leader resign; returns the epoch in which it leads again.
pub(crate) async fn resign(quorum: &Quorum, epoch: LeaderEpoch) -> LeaderEpoch {
    quorum.resign().await.unwrap();
    quorum.lead_lost(epoch).await;
    quorum.lead().await.unwrap()
}

/// Appends records to the end of the log; returns where they end.
pub(crate) async fn append(quorum: &Quorum, epoch: LeaderEpoch, records: &[&str]) -> Offset {
    quorum.append(epoch, quorum.log_end_offset(), records, at(3000)).await.unwrap()
}

/// Appends records and waits until they are committed; returns where they end.
pub(crate) async fn commit(quorum: &Quorum, epoch: LeaderEpoch, records: &[&str]) -> Offset {
    let end_offset = append(quorum, epoch, records).await;
    quorum.committed(epoch, end_offset).await.unwrap();
    end_offset
}

/// All records that are committed, in order, with those of the latest snapshot first.
pub(crate) async fn committed(quorum: &Arc<Quorum>) -> Vec<String> {
    let mut listener = quorum.listen(Offset::ZERO);
    let mut records = Vec::new();
    while Some(listener.position()) < quorum.high_watermark() {
        match listener.next().await.unwrap() {
            Committed::SnapshotBegin(_) => records.clear(),
            Committed::SnapshotRecords(values) => records.extend(values.iter().map(<[u8]>::to_vec)),
            Committed::SnapshotEnd(_) => {}
            Committed::Batches(batches) => {
                for batch in batches {
                    if let BatchContent::Data(values) = batch.content {
                        records.extend(values);
                    }
                }
            }
        }
    }
    let texts = records.into_iter().map(|record| String::from_utf8(record).unwrap());
    texts.collect()
}

/// Requests the start of a snapshot of `log`; returns the error code.
pub(crate) async fn fetch_snapshot(
    quorum: &Quorum,
    epoch: LeaderEpoch,
    log: &LogIdentity,
    id: OffsetAndEpoch,
) -> ErrorCode {
    let partition = PartitionSnapshot {
        current_leader_epoch: epoch.0,
        snapshot_id: SnapshotId { end_offset: id.offset.0, epoch: id.epoch.0 },
        ..Default::default()
    };
    let topics = vec![TopicSnapshot { name: log.topic.into(), partitions: vec![partition] }];
    let request = FetchSnapshotRequest { topics, ..Default::default() };
    let (response, _) = quorum.fetch_snapshot(&request, VIA, at(3000)).await;
    response.topics[0].partitions[0].error_code
}

pub(crate) async fn read(disk: &dyn Disk, path: &str) -> Vec<u8> {
    disk::read_whole(disk, Path::new(path), 1 << 20).await.unwrap().unwrap()
}

pub(crate) fn hex(text: &str) -> Vec<u8> {
    let digits: Vec<u32> = text.chars().filter_map(|digit| digit.to_digit(16)).collect();
    digits.chunks(2).map(|pair| (pair[0] * 16 + pair[1]) as u8).collect()
}
