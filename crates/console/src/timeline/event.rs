//! One entry of the timeline: what happened to nodes, and the consequences within a few seconds.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Serialize, Serializer};
use serde_json::json;
use terminal::measures::count_of;

/// A failover reaches the metadata in several steps, which make one event.
const MERGE_WINDOW_MS: i64 = 3_000;
/// More topics are not named.
const TOPIC_COUNT_MAX: usize = 3;

#[derive(Debug, Default)]
pub(super) struct Event {
    pub time_ms: i64,
    causes: Vec<(Severity, String)>,
    /// The active controller or its absence, if that has changed.
    pub controller: Option<Option<i32>>,
    counts: BTreeMap<Change, usize>,
    topics: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Severity {
    Info,
    Ok,
    Warning,
    Critical,
}

/// In the order of the text: the consequences of failures, then the changes by administrators.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Change {
    LeaderMoved,
    PartitionOffline,
    PartitionOnline,
    LeftIsr,
    JoinedIsr,
    ReplicaAdded,
    ReplicaRemoved,
    TopicCreated,
    TopicDeleted,
    PartitionAdded,
}

impl Change {
    fn describe(self, count: usize) -> (Severity, String) {
        let (severity, noun, verb) = match self {
            Self::LeaderMoved => (Severity::Info, "leader", "moved"),
            Self::PartitionOffline => (Severity::Critical, "partition", "offline"),
            Self::PartitionOnline => (Severity::Ok, "partition", "back online"),
            Self::LeftIsr => (Severity::Warning, "replica", "out of sync"),
            Self::JoinedIsr => (Severity::Ok, "replica", "caught up"),
            Self::ReplicaAdded => (Severity::Info, "replica", "added"),
            Self::ReplicaRemoved => (Severity::Info, "replica", "removed"),
            Self::TopicCreated => (Severity::Info, "topic", "created"),
            Self::TopicDeleted => (Severity::Info, "topic", "deleted"),
            Self::PartitionAdded => (Severity::Info, "partition", "added"),
        };
        (severity, format!("{} {verb}", count_of(count, noun)))
    }
}

impl Event {
    pub(super) fn at(time_ms: i64) -> Self {
        Self { time_ms, ..Self::default() }
    }

    pub(super) fn add_cause(&mut self, severity: Severity, text: String) {
        self.causes.push((severity, text));
    }

    pub(super) fn count(&mut self, change: Change, topic: &str) {
        *self.counts.entry(change).or_default() += 1;
        self.add_topic(topic);
    }

    pub(super) fn merge(&mut self, later: Self) {
        self.causes.extend(later.causes);
        self.controller = later.controller.or(self.controller);
        for (change, count) in later.counts {
            *self.counts.entry(change).or_default() += count;
        }
        later.topics.iter().for_each(|topic| self.add_topic(topic));
    }

    fn add_topic(&mut self, topic: &str) {
        if self.topics.len() <= TOPIC_COUNT_MAX {
            self.topics.insert(topic.to_owned());
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.causes.is_empty() && self.counts.is_empty() && self.controller.is_none()
    }

    /// A cause may follow its consequences: a controlled shutdown moves the leaders first.
    pub(super) fn is_continued_by(&self, later: &Self) -> bool {
        (0..MERGE_WINDOW_MS).contains(&(later.time_ms - self.time_ms))
            && (self.causes.is_empty() || later.causes.is_empty())
            && self.operation() == later.operation()
    }

    /// The change that an administrator made, which is no consequence of a failure.
    fn operation(&self) -> Option<Change> {
        self.counts.keys().copied().rfind(|change| *change >= Change::ReplicaAdded)
    }

    /// The severity, and phrases such as "broker 2 fenced" and "14 leaders moved".
    pub(super) fn describe(&self) -> (Severity, Vec<String>) {
        let counts = self.counts.iter().map(|(change, count)| change.describe(*count));
        let controller = self.controller.map(|controller| match controller {
            Some(id) => (Severity::Info, format!("node {id} elected controller")),
            None => (Severity::Critical, "no active controller".to_owned()),
        });
        let (severities, phrases): (Vec<_>, _) =
            self.causes.iter().cloned().chain(counts).chain(controller).unzip();
        (severities.into_iter().fold(Severity::Info, Ord::max), phrases)
    }
}

impl Serialize for Event {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (severity, phrases) = self.describe();
        let topics = (self.topics.len() <= TOPIC_COUNT_MAX).then_some(&self.topics);
        json!({"timeMs": self.time_ms, "severity": severity, "phrases": phrases, "topics": topics})
            .serialize(serializer)
    }
}
