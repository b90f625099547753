//! Follows all partitions of `__remote_log_metadata`, with one fetch at a time to each leader, and
//! keeps a snapshot of the result in a log directory.
//!
//! Invariants:
//! - A partition counts as loaded only at an end offset from ListOffsets. The high watermark in a
//!   new leader's fetch response may be behind records that this broker has acted on.
//! - The snapshot is only a shortcut: if the topic contradicts it, the topic is replayed.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use protocol::compression::Decompressor;
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::generated::fetch_response::PartitionData;
use protocol::generated::{FetchRequest, FetchResponse};
use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use protocol::records::{BatchError, INFLATED_BYTES_MAX, StoredBatch, StoredBatches};
use protocol::topic_names::REMOTE_LOG_METADATA;
use protocol::wire::Records;
use protocol::{ErrorCode, Uuid};
use storage::directories::REMOTE_SNAPSHOT_NAME;
use storage::disk;
use tier::{Position, RemoteMetadata};
use tokio::time::sleep;
use tracing::{info, warn};

use super::RemoteLog;
use super::following::{EARLIEST, LATEST, list_offsets};
use super::metadata_topic::{BACKOFF, RESPONSE_TIMEOUT};
use context::broker_peers::BrokerPeers;
use context::metadata_cache::Published;

/// Short, because a stopping leader waits for it.
const FETCH_WAIT_MS: i32 = 500;
const FETCH_BYTES_MAX: i32 = 4 << 20;
/// The first failure that is logged; a failover causes fewer.
const LOGGED_FAILURE_COUNT: u32 = 20;
const SNAPSHOT_CHECK_INTERVAL: Duration = Duration::from_secs(60);
const SNAPSHOT_BYTES_MAX: usize = i32::MAX as usize;

/// The topic's id, and the leader and leader epoch of each partition.
#[derive(Debug, Default, PartialEq, Eq)]
struct Leaders(Uuid, Vec<(BrokerId, LeaderEpoch)>);

/// Follows the partitions of a single leader.
struct Follower<'a> {
    remote_log: &'a RemoteLog,
    peers: &'a BrokerPeers,
    /// The records that were applied since the last snapshot.
    applied_count: &'a AtomicUsize,
    topic_id: Uuid,
    leader: BrokerId,
    epochs: Vec<(i32, LeaderEpoch)>,
    /// The end offsets, of the partitions whose position was compared with the leader's log.
    ends: BTreeMap<i32, Offset>,
}

impl Leaders {
    fn of(published: &Published) -> Self {
        let Some(topic) = published.image.topics().by_name(REMOTE_LOG_METADATA) else {
            return Self::default();
        };
        let leaders = topic.partitions.values();
        Self(
            topic.id,
            leaders.map(|it| (BrokerId(it.leader), LeaderEpoch(it.leader_epoch))).collect(),
        )
    }
}

impl RemoteLog {
    pub(super) async fn follow_metadata(self: Arc<Self>) {
        self.load_snapshot().await;
        let applied_count = AtomicUsize::new(0);
        let follow = async {
            loop {
                self.follow_leaders(&applied_count).await;
            }
        };
        let save = async {
            while self.sleep(SNAPSHOT_CHECK_INTERVAL).await.is_ok() {
                let count: usize =
                    self.topic.read().metadata.partitions().map(|it| it.segments().len()).sum();
                // So the snapshots cost a constant amount for each record.
                if applied_count.load(Ordering::Relaxed) > count / 4 {
                    self.save_snapshot(&applied_count).await;
                }
            }
        };
        let _ = tokio::join!(biased; self.unless_ended(follow), save);
        if applied_count.load(Ordering::Relaxed) > 0 {
            self.save_snapshot(&applied_count).await;
        }
    }

    /// Returns when the leaders have changed.
    async fn follow_leaders(&self, applied_count: &AtomicUsize) {
        // Before the first image, the topic would seem to be deleted.
        let published = self.parts.metadata.until(|it| it.end_offset > Offset::ZERO).await;
        let leaders = Leaders::of(&published);
        self.topic.change(|state| {
            let known = (state.metadata.topic_id, state.metadata.positions.len());
            if known != (leaders.0, leaders.1.len()) {
                state.replace(RemoteMetadata::new(leaders.0, leaders.1.len()));
            }
        });
        let mut epochs = BTreeMap::<_, Vec<_>>::new();
        for (index, (leader, epoch)) in (0..).zip(&leaders.1).filter(|(_, it)| it.0.0 >= 0) {
            epochs.entry(*leader).or_default().push((index, *epoch));
        }
        // New connections, because the old ones may have a fetch that still waits.
        let peers = self.parts.peers.sibling();
        let mut followers = Vec::new();
        for (leader, epochs) in epochs {
            let (topic_id, ends) = (leaders.0, BTreeMap::new());
            let follower = Follower {
                remote_log: self,
                peers: &peers,
                applied_count,
                topic_id,
                leader,
                epochs,
                ends,
            };
            followers.push(follower.run());
        }
        tokio::select! {
            biased;
            _ = self.parts.metadata.until(|next| Leaders::of(next) != leaders) => {}
            _ = join_all(followers), if leaders.1.iter().any(|(leader, _)| leader.0 >= 0) => {}
        }
    }

    fn snapshot_path(&self) -> Option<PathBuf> {
        let directory =
            self.parts.partitions.logs().directories().iter().find(|it| it.is_online())?;
        Some(directory.path().join(REMOTE_SNAPSHOT_NAME))
    }

    async fn load_snapshot(&self) {
        let Some(path) = self.snapshot_path() else { return };
        let loaded = match disk::read_whole(
            &*self.parts.environment.disk,
            &path,
            SNAPSHOT_BYTES_MAX,
        )
        .await
        {
            Ok(None) => return,
            Ok(Some(bytes)) => RemoteMetadata::from_snapshot(&bytes).map_err(|error| error.0),
            Err(error) => Err(error.to_string()),
        };
        match loaded {
            Ok(metadata) => self.topic.change(|state| state.replace(metadata)),
            Err(error) => {
                warn!("load {}: {error}; replaying {REMOTE_LOG_METADATA}", path.display())
            }
        }
    }

    async fn save_snapshot(&self, applied_count: &AtomicUsize) {
        applied_count.store(0, Ordering::Relaxed);
        let snapshot = self.topic.read().metadata.to_snapshot();
        if let (Some(path), Ok(bytes)) = (self.snapshot_path(), snapshot)
            && let Err(error) =
                disk::replace_whole(&*self.parts.environment.disk, &path, &bytes).await
        {
            warn!("save the snapshot of {REMOTE_LOG_METADATA}: {error}");
        }
    }
}

impl Follower<'_> {
    async fn run(mut self) {
        let mut failure_count = 0;
        loop {
            let compared = self.compare_positions().await;
            let Err(error) = self.fetch().await.and(compared) else {
                failure_count = 0;
                continue;
            };
            failure_count += 1;
            if failure_count == LOGGED_FAILURE_COUNT {
                warn!("read {REMOTE_LOG_METADATA} from broker {}: {error}; retrying", self.leader);
            }
            sleep(BACKOFF.delay(failure_count)).await;
        }
    }

    /// Learns the end offsets that are unknown, and moves each position into the leader's log.
    async fn compare_positions(&mut self) -> Result<(), ErrorCode> {
        let mut unknown = self.epochs.clone();
        unknown.retain(|(index, _)| !self.ends.contains_key(index));
        if unknown.is_empty() {
            return Ok(());
        }
        let starts =
            list_offsets(self.peers, self.leader, REMOTE_LOG_METADATA, &unknown, EARLIEST).await?;
        let ends =
            list_offsets(self.peers, self.leader, REMOTE_LOG_METADATA, &unknown, LATEST).await?;
        let mut outcome = Ok(());
        for ((index, _), (start, end)) in unknown.into_iter().zip(starts.into_iter().zip(ends)) {
            let Ok((start, end)) =
                start.and_then(|it| Ok((it, end?))).inspect_err(|it| outcome = Err(*it))
            else {
                continue;
            };
            if self.position(index).offset > end {
                self.rewind(index);
            }
            self.remote_log.topic.change(|state| {
                let position = &mut state.metadata.positions[index as usize];
                if position.offset < start {
                    *position = Position { offset: start, ..Position::START };
                }
            });
            self.ends.insert(index, end);
            // A position from the snapshot needs a fetch, which checks its epoch.
            if self.position(index).epoch == LeaderEpoch::NONE {
                self.note_progress(index);
            }
        }
        outcome
    }

    async fn fetch(&mut self) -> Result<(), ErrorCode> {
        let known = self.epochs.iter().filter(|(index, _)| self.ends.contains_key(index));
        let partitions = Vec::from_iter(known.map(|&(index, epoch)| FetchPartition {
            partition: index,
            current_leader_epoch: epoch.0,
            fetch_offset: self.position(index).offset.0,
            last_fetched_epoch: self.position(index).epoch.0,
            partition_max_bytes: FETCH_BYTES_MAX,
            ..FetchPartition::default()
        }));
        if partitions.is_empty() {
            return Ok(());
        }
        let is_loaded =
            |it: &FetchPartition| self.remote_log.topic.read().is_loaded[it.partition as usize];
        let max_wait_ms = if partitions.iter().all(is_loaded) { FETCH_WAIT_MS } else { 1 };
        let topic =
            FetchTopic { topic: REMOTE_LOG_METADATA.into(), topic_id: self.topic_id, partitions };
        let request = FetchRequest {
            max_wait_ms,
            min_bytes: 1,
            max_bytes: FETCH_BYTES_MAX,
            topics: vec![topic],
            ..FetchRequest::default()
        };
        let response = self.peers.ask(self.leader, RESPONSE_TIMEOUT, |_| request).await;
        let response = response.map_err(|_| ErrorCode::NETWORK_EXCEPTION)?;
        let response: FetchResponse<'_> =
            response.decode().map_err(|_| ErrorCode::CORRUPT_MESSAGE)?;
        let mut outcome = match response.responses.is_empty() {
            true => Err(response.error_code),
            false => Ok(()),
        };
        for data in response.responses.iter().flat_map(|topic| &topic.partitions) {
            if self.ends.contains_key(&data.partition_index) {
                outcome = self.apply(data).and(outcome);
            }
        }
        outcome
    }

    fn apply(&mut self, data: &PartitionData<'_>) -> Result<(), ErrorCode> {
        let index = data.partition_index;
        if data.error_code != ErrorCode::NONE || data.diverging_epoch.epoch >= 0 {
            self.ends.remove(&index);
            if matches!(data.error_code, ErrorCode::NONE | ErrorCode::OFFSET_OUT_OF_RANGE) {
                self.rewind(index);
            }
            return Err(data.error_code);
        }
        let records = if let Some(Records::Inline(records)) = data.records { records } else { &[] };
        for batch in StoredBatches::new(records, self.position(index).offset.0) {
            match batch.and_then(|batch| self.apply_batch(index as usize, &batch)) {
                Ok(()) => {}
                Err(BatchError::Truncated { .. }) => break,
                Err(_) => return Err(ErrorCode::CORRUPT_MESSAGE),
            }
        }
        self.note_progress(index);
        Ok(())
    }

    fn apply_batch(&self, index: usize, batch: &StoredBatch<'_>) -> Result<(), BatchError> {
        batch.check_crc()?;
        let (header, mut decompressor) = (batch.header(), Decompressor::new());
        let records = batch.records(&mut decompressor, INFLATED_BYTES_MAX)?;
        let records = records.filter(|_| !header.attributes.is_control());
        self.applied_count.fetch_add(header.record_count.max(0) as usize, Ordering::Relaxed);
        self.remote_log.topic.change(|state| {
            let claimed = state.metadata.claims.latest();
            for record in records {
                let record = record?;
                if let Err(error) = state.metadata.apply(record.value.unwrap_or_default()) {
                    warn!(
                        "skipping offset {} of {REMOTE_LOG_METADATA}-{index}: {error}",
                        record.offset
                    );
                }
            }
            if state.metadata.claims.latest() != claimed {
                state.claimed_ms = self.remote_log.now_ms();
            }
            let epoch = LeaderEpoch(header.partition_leader_epoch);
            state.metadata.positions[index] =
                Position { offset: Offset(header.next_offset()), epoch };
            Ok(())
        })
    }

    fn note_progress(&self, index: i32) {
        self.remote_log.update_expected_folders();
        let topic = &self.remote_log.topic;
        let has_reached = Some(&self.position(index).offset) >= self.ends.get(&index);
        let is_due = has_reached && !topic.read().is_loaded[index as usize];
        if is_due && topic.change(|state| state.set_loaded(index as usize)) {
            self.remote_log.wake.raise();
        }
    }

    fn rewind(&self, index: i32) {
        info!("{REMOTE_LOG_METADATA}-{index} has lost records; replaying it from its start");
        self.remote_log.topic.change(|state| {
            state.metadata.rewind(index as usize);
            state.is_loaded[index as usize] = false;
        });
    }

    fn position(&self, index: i32) -> Position {
        self.remote_log.topic.read().metadata.positions[index as usize]
    }
}
