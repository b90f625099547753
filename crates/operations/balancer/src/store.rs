//! Keeps the balancer's state in a compacted topic with one partition.
//!
//! Each record's key and value are JSON, and each value has a version. Any command may write orders
//! and the pause. Only the elected executor writes its progress, and the broker fences the others.
//!
//! Invariant: after a record that this release cannot read, nothing is written or executed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::sync::{Arc, Mutex};

use anyhow::{Context, Result, bail, ensure};
use client::state_topic::{Claim, StateTopic, TopicFollower};
use client::{Admin, Consumer, ConsumerRecord, Producer, Properties, Record, TopicPartition};
use inspection::TOOL_TIMEOUT;
use protocol::Uuid;
use protocol::sync::lock;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use terminal::measures::join;
use tokio::time::timeout;

use crate::ledger::Ledger;
use crate::throttle::Throttles;
use crate::{Order, OrderKey, Orders, Step, TOPIC, Task};

const VERSION: u64 = 1;
const HISTORY_LENGTH: usize = 50;

#[derive(Debug, Clone, Default)]
pub struct State {
    pub orders: Orders,
    pub is_paused: bool,
    pub progress: Progress,
    pub(super) ledger: Option<Arc<Ledger>>,
    claim: Option<Arc<Claim>>,
    /// The offset of a record that this release cannot read.
    unreadable_at: Option<i64>,
}

/// The executor's current steps, and the changes that it has made.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Progress {
    /// The time of this record, in milliseconds since the Unix epoch.
    pub updated_ms: i64,
    /// The steps that have started or are about to start.
    pub steps: Vec<Step>,
    pub queued_count: usize,
    pub queued_bytes: u64,
    pub bytes_per_second: u64,
    pub throttles: Throttles,
    /// The outcome so far of each order, by its id.
    pub outcomes: BTreeMap<String, Outcome>,
    /// The last steps that have ended, the oldest first.
    pub history: VecDeque<PastStep>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PastStep {
    pub ended_ms: i64,
    pub topic: String,
    pub partition: i32,
    pub from: Vec<i32>,
    pub to: Vec<i32>,
    pub bytes: u64,
    pub reason: String,
    pub purpose: String,
    /// The reason why the step was given up.
    pub failure: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Outcome {
    pub is_complete: bool,
    pub move_count: usize,
    pub copied_bytes: u64,
    /// The rules that the order could not meet, and the steps that have failed repeatedly.
    pub problems: Vec<String>,
    /// The brokers to which a copy of an automatic order has stalled.
    pub avoided: BTreeSet<i32>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Key {
    Order(OrderKey),
    Pause,
    Progress,
    Ledger,
    Claim,
    Fence,
}

/// The balancer's topic, which is followed in the background.
pub struct Store {
    id: Uuid,
    follower: TopicFollower,
    state: Arc<Mutex<State>>,
}

impl Progress {
    /// Returns the number of moves that are started or queued, and the bytes that they still lack.
    pub fn pending(&self) -> (usize, u64) {
        let lacking = self.steps.iter().map(|it| it.total_bytes().saturating_sub(it.copied_bytes));
        (self.steps.len() + self.queued_count, lacking.sum::<u64>() + self.queued_bytes)
    }

    pub(super) fn has_begun(&self, order_id: &str) -> bool {
        self.outcomes.contains_key(order_id) || self.steps.iter().any(|it| it.order == order_id)
    }

    pub(super) fn remember(&mut self, past: PastStep) {
        self.history.push_back(past);
        self.history.drain(..self.history.len().saturating_sub(HISTORY_LENGTH));
    }
}

impl PastStep {
    pub(super) fn of(step: Step, failure: Option<&str>, ended_ms: i64) -> Self {
        let (bytes, failure) = (step.total_bytes(), failure.map(str::to_owned));
        let Step { topic, partition, from, to, reason, purpose, .. } = step;
        Self { ended_ms, topic, partition, from, to, bytes, reason, purpose, failure }
    }

    /// Returns the partition, its replicas before and after, and the purpose.
    pub fn describe(&self) -> String {
        let Self { topic, partition, purpose, .. } = self;
        let (from, to) = (join(&self.from), join(&self.to));
        format!("{topic}-{partition} from {from} to {to}, to {purpose}")
    }
}

impl fmt::Display for PastStep {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = self.describe();
        match &self.failure {
            Some(failure) => write!(formatter, "gave up moving {what}: {failure}"),
            None => write!(formatter, "moved {what}"),
        }
    }
}

impl State {
    /// Returns `paused`, `idle` or `working`.
    pub fn activity(&self) -> &'static str {
        match (self.is_paused, self.is_idle()) {
            (true, _) => "paused",
            (false, true) => "idle",
            (false, false) => "working",
        }
    }

    /// Returns the last order of the automatic balancer, which may be complete.
    pub fn automatic(&self) -> Option<&Order> {
        self.orders.get(&OrderKey::Automatic)
    }

    /// Returns the steps of [`Self::automatic`].
    pub(super) fn automatic_steps(&self) -> &[Step] {
        match self.automatic().map(|order| &order.task) {
            Some(Task::Steps(steps)) => steps,
            _ => &[],
        }
    }

    /// Returns the orders that are not complete.
    pub fn open_orders(&self) -> impl Iterator<Item = (&OrderKey, &Order)> {
        self.orders.iter().filter(|(_, order)| self.outcome(order).is_none())
    }

    /// Returns true if an order is complete or withdrawn, and has left nothing behind. The executor
    /// of another open order would remove the throttles.
    pub fn is_settled(&self, order_id: &str) -> bool {
        self.open_orders().all(|(_, order)| order.id != order_id)
            && self.progress.steps.iter().all(|step| step.order != order_id)
            && (self.is_idle() || self.open_orders().next().is_some())
    }

    /// Returns the outcome of an order that has completed.
    pub fn outcome(&self, order: &Order) -> Option<&Outcome> {
        self.progress.outcomes.get(&order.id).filter(|outcome| outcome.is_complete)
    }

    /// Returns true if no order is open and no move or throttled replica is left.
    pub fn is_idle(&self) -> bool {
        self.open_orders().next().is_none()
            && self.progress.steps.is_empty()
            && !self.progress.throttles.has_topics()
    }

    fn apply(&mut self, key: &[u8], value: Option<&[u8]>) -> Option<()> {
        match serde_json::from_slice(key).ok()? {
            Key::Order(key) => match decode(value)? {
                Some(order) => _ = self.orders.insert(key, order),
                None => _ = self.orders.remove(&key),
            },
            Key::Pause => self.is_paused = decode(value)?.unwrap_or(false),
            Key::Progress => self.progress = decode(value)?.unwrap_or_default(),
            Key::Ledger => self.ledger = decode(value)?.map(Arc::new),
            Key::Claim => {
                let claim = |(generation, nonce)| Claim { generation, nonce, url: String::new() };
                self.claim = decode(value)?.map(claim).map(Arc::new);
            }
            Key::Fence => {}
        }
        Some(())
    }
}

/// Returns `None` if the value is malformed, and `Some(None)` for a tombstone.
fn decode<T: DeserializeOwned>(value: Option<&[u8]>) -> Option<Option<T>> {
    let Some(value) = value else { return Some(None) };
    let mut value: Value = serde_json::from_slice(value).ok()?;
    (value["version"] == VERSION).then_some(())?;
    serde_json::from_value(value["data"].take()).ok().map(Some)
}

fn record(key: &Key, value: Option<impl Serialize>) -> Record {
    let value = value.map(|data| json!({ "version": VERSION, "data": data }).to_string().into());
    Record { value, ..Record::new(TOPIC, "").with_key(json!(key).to_string()).with_partition(0) }
}

impl Store {
    /// Reads the topic, which has this id.
    pub(super) async fn open(admin: &Admin, id: Uuid) -> Result<Self> {
        admin.cluster().disable_auto_creation([TOPIC.to_owned()]);
        admin.cluster().refresh(&[TOPIC]).await?;
        let properties = [("auto.offset.reset", "earliest"), ("enable.auto.commit", "false")];
        let consumer = Consumer::new(admin.cluster(), &Properties::from_iter(properties))?;
        let state = Arc::<Mutex<State>>::default();
        let replayed = Arc::clone(&state);
        let replay = move |record: ConsumerRecord| {
            let state = &mut *lock(&replayed);
            if state
                .apply(record.key.as_deref().unwrap_or_default(), record.value.as_deref())
                .is_none()
            {
                state.unreadable_at = Some(record.offset);
            }
        };
        let follower = TopicFollower::start(
            admin.clone(),
            consumer,
            vec![TopicPartition::new(TOPIC, 0)],
            replay,
        )?;
        let store = Self { id, follower, state };
        store.catch_up().await?;
        Ok(store)
    }

    /// Returns the state that has been read so far.
    ///
    /// # Errors
    /// Fails if the topic has a record that this release cannot read.
    pub fn state(&self) -> Result<State> {
        let state = lock(&self.state).clone();
        if let Some(offset) = state.unreadable_at {
            bail!(
                "the record at offset {offset} of {TOPIC} is malformed or from a newer release of \
                 Klamm. Use that release. If another program wrote the record, delete the topic, \
                 which drops all orders, and then check the throttles with `klamm configs`"
            );
        }
        Ok(state)
    }

    /// Stores or withdraws an order.
    ///
    /// # Errors
    /// Fails if the topic cannot be written.
    pub async fn set_order(&self, key: OrderKey, order: Option<&Order>) -> Result<()> {
        self.write(record(&Key::Order(key), order)).await
    }

    /// # Errors
    /// Fails if the topic cannot be written.
    pub async fn set_paused(&self, is_paused: bool) -> Result<()> {
        self.write(record(&Key::Pause, Some(is_paused))).await
    }

    pub(super) async fn set_ledger(&self, ledger: &Ledger) -> Result<()> {
        self.write(record(&Key::Ledger, Some(ledger))).await
    }

    pub(super) fn encode(progress: &Progress) -> Record {
        record(&Key::Progress, Some(progress))
    }

    async fn write(&self, record: Record) -> Result<()> {
        // Idempotence would need a permission of its own, and a repeated record changes nothing.
        let properties = [
            ("enable.idempotence", "false"),
            ("request.timeout.ms", "5000"),
            ("delivery.timeout.ms", "15000"),
            ("max.block.ms", "15000"),
        ];
        let producer =
            Producer::new(self.follower.admin().cluster(), &Properties::from_iter(properties))?;
        producer
            .send_and_wait(record)
            .await
            .with_context(|| format!("write to the topic {TOPIC}"))?;
        self.catch_up().await
    }

    pub(super) async fn catch_up(&self) -> Result<()> {
        let read = timeout(TOOL_TIMEOUT, self.follower.read_to_end()).await;
        ensure!(read.is_ok(), "the topic {TOPIC} is unavailable; `klamm cluster health` shows why");
        read?.with_context(|| format!("read the topic {TOPIC}"))?;
        self.state().map(drop)
    }
}

impl StateTopic for Store {
    fn follower(&self) -> &TopicFollower {
        &self.follower
    }

    fn id(&self) -> Uuid {
        self.id
    }

    fn latest_claim(&self) -> Option<Arc<Claim>> {
        lock(&self.state).claim.clone()
    }

    fn has_diverged(&self) -> bool {
        lock(&self.state).unreadable_at.is_some()
    }

    fn encode_claim(&self, claim: Option<&Claim>) -> Vec<Record> {
        let key = if claim.is_some() { Key::Claim } else { Key::Fence };
        vec![record(&key, claim.map(|claim| (claim.generation, &claim.nonce)))]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Limits, Task};

    #[test]
    fn an_order_has_a_stable_format_and_a_tombstone_withdraws_it() {
        let task = Task::Drain { directory: None, earlier_cordon: None };
        let order = Order { id: "a".into(), task, limits: Limits::default() };
        let key = br#"{"order":{"broker":4}}"#;
        let value = br#"{"version":1,"data":{"id":"a",
            "task":{"drain":{"directory":null,"earlierCordon":null}},
            "limits":{"rateMin":10485760,"rateMax":209715200,"diskShare":0.8}}}"#;
        assert_eq!(record(&Key::Order(OrderKey::Broker(4)), Some(&order)).key.unwrap(), &key[..]);
        let mut state = State::default();
        state.apply(key, Some(value)).unwrap();
        assert_eq!(
            (&state.orders, state.is_idle()),
            (&[(OrderKey::Broker(4), order)].into(), false)
        );
        state.apply(key, None).unwrap();
        assert!(state.is_idle());
    }

    #[test]
    fn a_record_of_a_newer_release_or_another_program_is_not_applied() {
        let mut state = State::default();
        assert_eq!(state.apply(br#""pause""#, Some(br#"{"version":2,"data":true}"#)), None);
        assert_eq!(state.apply(br#""pause""#, Some(b"[]")), None);
        assert_eq!(state.apply(b"hello", None), None);
        assert!(!state.is_paused);
    }
}
