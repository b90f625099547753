//! The registry's topic: it is created or checked, and then replayed into the store.
//!
//! Invariants:
//! - Once the log has lost records that the store has, nothing is written. The store may be the
//!   last copy of them, so it is still served.
//! - If compaction has overtaken this instance, it may have missed a tombstone, and replays again.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::admin::{ConfigResource, NewTopic};
use client::state_topic::{CLAIM_HEADER, Claim, Replayer, StateTopic, TopicFollower};
use client::{
    Admin, Cluster, Consumer, ConsumerRecord, ErrorCode, Header, Record, TopicPartition, Uuid,
};
use protocol::sync::lock;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

use crate::lineage::Lineage;
use crate::store::{Change, Entry, Key, RawRecord, Store};
use crate::{RegistryConfig, StartError};

/// The header of a record whose schema has our canonical text.
const OWN_HEADER: &str = "klamm.canonical";
pub(crate) const RETRY_BACKOFF: Duration = Duration::from_millis(100);
const START_BACKOFF: Duration = Duration::from_secs(1);

pub(crate) struct Topic {
    partition: TopicPartition,
    id: Uuid,
    pub(crate) follower: TopicFollower,
    pub(crate) state: Arc<State>,
}

/// The result of the replay so far.
#[derive(Default)]
pub(crate) struct State {
    store: Mutex<Store>,
    pub(crate) claims: watch::Sender<Option<Arc<Claim>>>,
    pub(crate) invalid_count: AtomicU64,
    has_diverged: AtomicBool,
    /// Whether the first replay has ended, in which gaps are expected.
    is_loaded: AtomicBool,
}

#[derive(Default)]
struct Replay {
    state: Arc<State>,
    next_offset: i64,
    /// The store of a further replay, and the offset from which it replaces the current one.
    successor: Option<(Store, i64)>,
    needs_restart: bool,
    lineage: Lineage,
}

/// The outcome of an attempt to open the topic, unless a request has failed.
type Checked = Result<Uuid, StartError>;

impl Topic {
    /// Returns when the topic is replayed.
    pub(crate) async fn open(
        cluster: &Cluster,
        config: &RegistryConfig,
    ) -> Result<Self, StartError> {
        let failed =
            |error: client::Error| StartError::new(format!("open topic {}: {error}", config.topic));
        // A broker would create the topic without compaction.
        cluster.disable_auto_creation([config.topic.clone()]);
        let admin = Admin::new(cluster).map_err(failed)?;
        let deadline = Instant::now() + config.start_timeout;
        let id = retry_until(deadline, || prepare(&admin, config)).await.map_err(failed)??;
        let mut properties = config.client.clone();
        properties.extend([("auto.offset.reset", "earliest"), ("enable.auto.commit", "false")]);
        // The replay waits for the high watermark, which an open transaction must not delay.
        properties.set_default("isolation.level", "read_uncommitted");
        let consumer = Consumer::new(cluster, &properties).map_err(failed)?;
        let (partition, state) = (TopicPartition::new(&config.topic, 0), Arc::<State>::default());
        let follower = TopicFollower::start(
            admin,
            consumer,
            vec![partition.clone()],
            Replay { state: Arc::clone(&state), ..Replay::default() },
        );
        let follower = follower.map_err(failed)?;
        follower.confirm_leaders().await;
        retry_until(deadline, || follower.read_to_end()).await.map_err(failed)?;
        state.is_loaded.store(true, Ordering::Relaxed);
        Ok(Self { partition, id, follower, state })
    }

    /// Marks the state as diverged when the brokers have lost the topic.
    pub(crate) async fn watch(&self) {
        self.follower.wait_for_loss(&self.partition).await;
        self.state.diverge();
    }

    pub(crate) fn encode(&self, changes: &[Change]) -> Vec<Record> {
        let record = |RawRecord { key, value, is_own }| Record {
            value: value.map(Into::into),
            headers: Vec::from_iter(is_own.then(|| Header { key: OWN_HEADER.into(), value: None })),
            ..Record::tombstone(&*self.partition.topic, key)
        };
        self.snapshot().encode(changes).into_iter().map(record).collect()
    }

    pub(crate) fn snapshot(&self) -> Store {
        lock(&self.state.store).clone()
    }

    pub(crate) fn index_digests(&self) {
        lock(&self.state.store).index_digests();
    }
}

impl StateTopic for Topic {
    fn follower(&self) -> &TopicFollower {
        &self.follower
    }

    fn id(&self) -> Uuid {
        self.id
    }

    fn latest_claim(&self) -> Option<Arc<Claim>> {
        lock(&self.state.store).claim.clone()
    }

    fn has_diverged(&self) -> bool {
        self.state.has_diverged()
    }

    fn encode_claim(&self, claim: Option<&Claim>) -> Vec<Record> {
        let key = if claim.is_some() { Key::Writer } else { Key::Noop };
        self.encode(&[(key, claim.cloned().map(Entry::Claim))])
    }
}

impl State {
    pub(crate) fn has_diverged(&self) -> bool {
        self.has_diverged.load(Ordering::Relaxed)
    }

    fn diverge(&self) {
        if !self.has_diverged.swap(true, Ordering::Relaxed) {
            error!(
                "the registry's topic has lost records or was recreated, so changes are refused. \
                 Save the schemas with `klamm schemas export` before you restart this instance"
            );
        }
    }
}

impl Replayer for Replay {
    fn apply(&mut self, record: ConsumerRecord) {
        let (state, offset) = (&self.state, record.offset);
        if offset < self.next_offset {
            state.diverge();
        }
        if state.has_diverged() {
            return;
        }
        let mut current = lock(&state.store);
        let is_following = self.successor.is_none() && state.is_loaded.load(Ordering::Relaxed);
        if is_following && offset > self.next_offset {
            info!(
                "offsets before {offset} were compacted before they were read; replaying the topic"
            );
            self.successor = Some((current.successor(), offset));
            (self.next_offset, self.needs_restart) = (0, true);
            return;
        }
        let claim = record.headers.iter().find(|header| header.key == CLAIM_HEADER);
        let nonce = claim.and_then(|header| header.value.as_deref());
        match nonce {
            Some(nonce) if is_following && !self.lineage.contains(nonce) => return state.diverge(),
            // In a replay, compaction may have removed the record of the claim.
            Some(nonce) => self.lineage.add(nonce),
            None => {}
        }
        self.next_offset = offset + 1;
        let store = self.successor.as_mut().map_or(&mut *current, |(store, _)| store);
        let is_own = record.headers.iter().any(|header| header.key == OWN_HEADER);
        let key = record.key.as_deref().unwrap_or_default();
        if let Err(cause) = store.replay(key, record.value.as_deref(), is_own) {
            state.invalid_count.fetch_add(1, Ordering::Relaxed);
            warn!("offset {offset} of topic {}: {cause}", record.topic);
        }
        store.claim.iter().for_each(|claim| self.lineage.add(claim.nonce.as_bytes()));
        if let Some((successor, _)) = self.successor.take_if(|(_, end)| offset >= *end) {
            *current = successor;
        }
        let latest = &current.claim;
        state.claims.send_if_modified(|claim| std::mem::replace(claim, latest.clone()) != *latest);
    }

    fn on_resets(&mut self, _: u64) {
        self.state.diverge();
    }

    fn take_restart(&mut self) -> bool {
        std::mem::take(&mut self.needs_restart)
    }
}

async fn retry_until<T, F: Future<Output = client::Result<T>>>(
    deadline: Instant,
    mut call: impl FnMut() -> F,
) -> client::Result<T> {
    loop {
        match call().await {
            Err(error) if error.is_retriable() && Instant::now() < deadline => {
                warn!("waiting for the brokers: {error}")
            }
            result => return result,
        }
        sleep(START_BACKOFF).await;
    }
}

/// Creates the topic if it is missing, and checks it otherwise.
async fn prepare(admin: &Admin, config: &RegistryConfig) -> client::Result<Checked> {
    let (cluster, name) = (admin.cluster(), config.topic.as_str());
    let metadata = cluster.refresh(&[name]).await?;
    let mut is_created = false;
    if metadata.topic_error(name) == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
        let broker_count = i16::try_from(metadata.nodes().len()).unwrap_or(i16::MAX);
        let factor = config.replication_factor.unwrap_or(3).min(broker_count.max(1));
        let mut topic = NewTopic::new(name, 1, factor).with_config("cleanup.policy", "compact");
        match config.replication_factor {
            // Only the controller knows of the brokers that are starting or restarting.
            None => topic = topic.with_config(NewTopic::AUTOMATIC_REPLICAS, "true"),
            Some(wanted) if factor < wanted => warn!(
                "creating topic {name} with only {factor} replica(s), since there are no more \
                 brokers"
            ),
            Some(_) => {}
        }
        match admin.create_topic(topic).await {
            Err(error) if error.code() != Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {
                return Err(error);
            }
            result => is_created = result.is_ok(),
        }
    }
    let topic = client::topics::wait_for(cluster, name, config.start_timeout).await?;
    if topic.partitions.len() != 1 {
        return Ok(Err(StartError::new(format!(
            "topic {name} has {} partitions, but the order of its records needs exactly one; \
             name another topic in kafkastore.topic",
            topic.partitions.len()
        ))));
    }
    let skips_check = config
        .get(&["kafkastore.topic.skip.validation"])
        .is_some_and(|it| it.eq_ignore_ascii_case("true"));
    let checked =
        if is_created || skips_check { Ok(()) } else { check_compaction(admin, config).await? };
    Ok(checked.map(|()| topic.id))
}

async fn check_compaction(
    admin: &Admin,
    config: &RegistryConfig,
) -> client::Result<Result<(), StartError>> {
    let name = &config.topic;
    let described = admin.describe_configs(&[ConfigResource::topic(name)], false).await;
    let entries = described.into_values().next().unwrap_or(Ok(Vec::new()))?;
    let policy = entries.into_iter().find(|it| it.name == "cleanup.policy").and_then(|it| it.value);
    Ok(match policy.filter(|policy| policy.trim() != "compact") {
        None => Ok(()),
        Some(policy) => Err(StartError::new(format!(
            "topic {name} has cleanup.policy={policy}, with which retention would delete \
             schemas. Run: klamm configs --bootstrap-server {} --alter --topic {name} \
             --add-config cleanup.policy=compact",
            config.client.get("bootstrap.servers").unwrap_or_default()
        ))),
    })
}

#[cfg(test)]
mod tests {
    use client::TimestampType;

    use super::*;

    fn record(offset: i64, nonce: &'static str) -> ConsumerRecord {
        ConsumerRecord {
            topic: "_schemas".into(),
            partition: 0,
            offset,
            leader_epoch: None,
            timestamp: 0,
            timestamp_type: TimestampType::CreateTime,
            key: Some(r#"{"keytype":"NOOP","magic":0}"#.into()),
            value: None,
            headers: vec![Header { key: CLAIM_HEADER.into(), value: Some(nonce.into()) }],
        }
    }

    #[test]
    fn an_unknown_claim_is_another_history_unless_compaction_has_removed_it() {
        let mut replay = Replay::default();
        replay.state.is_loaded.store(true, Ordering::Relaxed);
        // The gap makes it read the topic again.
        [5, 5, 6].into_iter().for_each(|offset| replay.apply(record(offset, "compacted")));
        assert!(!replay.state.has_diverged());
        replay.apply(record(7, "unknown"));
        assert!(replay.state.has_diverged());
    }
}
