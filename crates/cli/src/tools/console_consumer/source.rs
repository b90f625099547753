//! The records of a subscription to a topic, of topics that match a pattern, or of one partition.
//!
//! Not the job of this module: what becomes of the records.
//!
//! Invariants:
//! - Dropping the future of [`Records::next`] loses nothing.
//! - The position of a partition is behind the last record that was handed out, until
//!   [`Records::rewind`] takes some back.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use client::admin::AdminClient;
use client::consumer::Consumer;
use client::krafka::admin::ListTopicsOptions;
use client::krafka::{ConsumerRecord, Kafka};
use client::reader::{Lookup, Position, Start as From};
use client::{Properties, topics};
use regex::Regex;
use tokio::time::{Instant, sleep};

use super::arguments::{Source, Start};
use crate::cluster;

/// The longest call of `poll`: the topics of a pattern are looked at between two.
const POLL: Duration = Duration::from_secs(1);

/// The pause after a temporary failure.
const PAUSE: Duration = Duration::from_millis(100);

/// The age at which the list of topics for a pattern is refreshed, unless `metadata.max.age.ms` is
/// set.
const TOPICS_AGE_MAX: Duration = Duration::from_secs(5);

/// A consumer and what it reads.
pub(super) struct Records {
    consumer: Consumer,
    subscription: Subscription,
}

enum Subscription {
    /// Not subscribed yet.
    Topic(String),
    Partition {
        topic: String,
        partition: i32,
        start: Start,
    },
    Pattern(Box<Pattern>),
    /// Subscribed or assigned.
    Done,
}

struct Pattern {
    names: Regex,
    are_internal_included: bool,
    admin: AdminClient,
    /// The topics of the subscription.
    topics: BTreeSet<String>,
    age_max: Duration,
    /// The time of the next refresh.
    due: Instant,
}

impl Records {
    /// Opens a consumer without a subscription.
    ///
    /// # Errors
    /// When a property cannot be applied, or the pattern is none.
    pub(super) fn open(kafka: &Kafka, source: Source, properties: &Properties) -> Result<Self> {
        if let Source::Topic(topic) | Source::Partition { topic, .. } = &source {
            cluster::warn_of_missing_topic(kafka, topic);
        }
        let consumer = Consumer::new(kafka, properties, Arc::new(()))?;
        let subscription = match source {
            Source::Topic(topic) => Subscription::Topic(topic),
            Source::Partition { topic, partition, start } => {
                Subscription::Partition { topic, partition, start }
            }
            Source::Included(pattern) => {
                let pattern = Pattern::new(&pattern, kafka, properties)?;
                Subscription::Pattern(Box::new(pattern))
            }
        };
        cluster::warn_of_unknown(properties);
        Ok(Self { consumer, subscription })
    }

    /// The next records; none if none came before `deadline`. Temporary failures are logged, and
    /// the call goes on.
    ///
    /// # Errors
    /// Failures that do not pass.
    pub(super) async fn next(&mut self, deadline: Option<Instant>) -> Result<Vec<ConsumerRecord>> {
        loop {
            let now = Instant::now();
            if deadline.is_some_and(|deadline| deadline <= now) {
                return Ok(Vec::new());
            }
            let wait = deadline.map_or(POLL, |deadline| POLL.min(deadline - now));
            match self.poll(wait).await {
                Ok(records) if records.is_empty() => {}
                Ok(records) => return Ok(records),
                Err(error) if cluster::is_retriable(&error) => {
                    cluster::warn(format_args!("{}", cluster::words_of(&error)));
                    sleep(PAUSE.min(wait)).await;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Returns records that were handed out last: the next ones begin with them.
    pub(super) fn rewind(&mut self, records: &[ConsumerRecord]) {
        let mut seen = BTreeSet::new();
        for record in records {
            if seen.insert((&record.topic, record.partition)) {
                let start = From::At(Position::at(record.offset));
                self.consumer.seek(&record.topic, record.partition, start);
            }
        }
    }

    /// Commits, if the properties say so, and leaves the group.
    ///
    /// # Errors
    /// When that fails.
    pub(super) async fn close(self) -> Result<()> {
        Ok(self.consumer.close().await?)
    }

    async fn poll(&mut self, wait: Duration) -> Result<Vec<ConsumerRecord>> {
        match &mut self.subscription {
            Subscription::Done => {}
            Subscription::Topic(topic) => {
                topics::check_name(topic)?;
                let topics = BTreeSet::from([topic.clone()]);
                self.consumer.subscribe(topics)?;
                self.subscription = Subscription::Done;
            }
            Subscription::Partition { topic, partition, start } => {
                topics::check_name(topic)?;
                let start = match start {
                    Start::Earliest => From::Lookup(Lookup::Beginning),
                    Start::Latest => From::Lookup(Lookup::End),
                    Start::Offset(offset) => From::At(Position::at(*offset)),
                };
                let partitions = [(topic.clone(), *partition)].into();
                self.consumer.assign(&partitions);
                self.consumer.seek(topic, *partition, start);
                self.subscription = Subscription::Done;
            }
            Subscription::Pattern(pattern) => {
                pattern.follow(&mut self.consumer).await?;
                if pattern.topics.is_empty() {
                    sleep(wait).await;
                    return Ok(Vec::new());
                }
            }
        }
        Ok(self.consumer.poll(wait).await?)
    }
}

impl Pattern {
    fn new(pattern: &str, kafka: &Kafka, properties: &Properties) -> Result<Self> {
        // The whole name has to match, as with Java's `matches`.
        let names = Regex::new(&format!("^(?:{pattern})$"));
        let are_internal_excluded = properties.boolean("exclude.internal.topics")?;
        let age_max = properties.milliseconds("metadata.max.age.ms")?;
        Ok(Self {
            names: names.context("read --include")?,
            are_internal_included: are_internal_excluded == Some(false),
            admin: AdminClient::new(kafka),
            topics: BTreeSet::new(),
            age_max: age_max.unwrap_or(TOPICS_AGE_MAX),
            due: Instant::now(),
        })
    }

    /// Subscribes to the topics that there are now, if there are others than before.
    async fn follow(&mut self, consumer: &mut Consumer) -> Result<()> {
        if Instant::now() < self.due {
            return Ok(());
        }
        let options = ListTopicsOptions::default();
        let options = options.include_internal(self.are_internal_included);
        let topics = self.admin.list_topics(options).await?;
        let topics = topics.into_iter().filter(|topic| self.names.is_match(topic));
        let topics: BTreeSet<String> = topics.collect();
        if topics != self.topics && !topics.is_empty() {
            consumer.subscribe(topics.clone())?;
            self.topics = topics;
        }
        self.due = Instant::now() + self.age_max;
        Ok(())
    }
}
