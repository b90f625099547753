//! Creates a source's topics before their first record, by `topic.creation.*` (KIP-158).

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::time::Duration;

use client::admin::NewTopic;
use client::{Admin, Producer};
use connect_api::{Error, Result};
use futures_util::future::join_all;
use java::{Pattern, PatternError};
use tokio::time::timeout;

use crate::catalog::distinct_items;
use crate::connector::ConfiguredConnector;
use crate::kafka::{ensure_topic, kafka_error, retry};
use crate::task::TaskContext;

/// The time after which a task logs that it is waiting for a topic.
const WARNING_DELAY: Duration = Duration::from_secs(5);
const CONCURRENT_TOPICS_MAX: usize = 100;

pub(super) struct Topics {
    context: Arc<TaskContext>,
    creator: Option<TopicCreator>,
    prepared: HashSet<Arc<str>>,
}

struct TopicCreator {
    admin: Admin,
    /// The first group that matches applies.
    groups: Vec<Group>,
    default: NewTopic,
}

struct Group {
    include: Pattern,
    exclude: Pattern,
    template: NewTopic,
}

impl Topics {
    pub(super) fn new(context: &Arc<TaskContext>) -> Result<Self> {
        let creator = TopicCreator::new(context)?;
        Ok(Self { context: Arc::clone(context), creator, prepared: HashSet::new() })
    }

    pub(super) fn is_new(&self, name: &str) -> bool {
        // The producer rejects an invalid name with an error that names the record.
        !self.prepared.contains(name) && client::topics::validate_name(name).is_ok()
    }

    pub(super) async fn prepare(&mut self, name: &Arc<str>, producer: &Producer) -> Result<()> {
        if self.is_new(name) {
            // Boxed, because this future is part of the future of every record.
            Box::pin(self.create_and_find(name, producer)).await?;
            self.prepared.insert(Arc::clone(name));
        }
        Ok(())
    }

    /// A topic that fails stays new, so that [`Self::prepare`] fails at its first record.
    pub(super) async fn prepare_all(&mut self, names: BTreeSet<&Arc<str>>, producer: &Producer) {
        let names: Vec<_> = names.into_iter().filter(|name| self.is_new(name)).collect();
        for names in names.chunks(CONCURRENT_TOPICS_MAX) {
            let results = join_all(names.iter().map(|it| self.create_and_find(it, producer))).await;
            let prepared = names.iter().zip(results).filter(|(_, result)| result.is_ok());
            self.prepared.extend(prepared.map(|(name, _)| Arc::clone(name)));
        }
    }

    async fn create_and_find(&self, name: &str, producer: &Producer) -> Result<()> {
        let connector = &self.context.connector;
        if connector.worker.config.is_exactly_once() && name == connector.offsets_topic() {
            // A lookup of an offset would wait for the task's own open transaction.
            return Err(Error::config(
                "Source tasks may not produce to their own offsets topics when exactly-once \
                 support is enabled",
            ));
        }
        if let Some(creator) = &self.creator {
            creator.ensure(name).await?;
        }
        if timeout(WARNING_DELAY, producer.partition_count(name)).await.is_err() {
            let hint = "if it does not exist, create it or set topic.creation.default.*";
            self.context.warn("waiting for metadata", &format!("topic '{name}': {hint}"));
        }
        Ok(())
    }
}

impl TopicCreator {
    /// `None` if the creation of topics is left to the brokers.
    fn new(context: &TaskContext) -> Result<Option<Self>> {
        let connector = &context.connector;
        let settings = connector.config().with_prefix("topic.creation.");
        if settings.is_empty() || !context.worker_config().boolean("topic.creation.enable") {
            return Ok(None);
        }
        let names = distinct_items(&settings, "groups").into_iter().filter(|it| *it != "default");
        Ok(Some(Self {
            admin: connector.admin(&format!("connector-adminclient-{}", context.id))?,
            groups: names.map(|name| Group::new(connector, name)).collect::<Result<_>>()?,
            default: Group::new(connector, "default")?.template,
        }))
    }

    async fn ensure(&self, name: &str) -> Result<()> {
        let template = self.template(name).map_err(|error| {
            Error::config(format!("match topic '{name}' with topic.creation.groups: {error}"))
        })?;
        let topic = NewTopic { name: name.to_string(), ..template.clone() };
        let created = retry(|| ensure_topic(&self.admin, &topic)).await;
        created.map_err(kafka_error(format!("create topic '{name}'")))?;
        Ok(())
    }

    fn template(&self, name: &str) -> Result<&NewTopic, PatternError> {
        for group in &self.groups {
            if group.include.try_matches(name)? && !group.exclude.try_matches(name)? {
                return Ok(&group.template);
            }
        }
        Ok(&self.default)
    }
}

impl Group {
    fn new(connector: &ConfiguredConnector, group: &str) -> Result<Self> {
        let key = |name| format!("topic.creation.{group}.{name}");
        let pattern = |name| {
            let pattern = Pattern::new(&connector.values.list(&key(name)).join("|"));
            pattern.map_err(|error| Error::config(format!("{}: {error}", key(name))))
        };
        let count = connector.values.integer(&key("partitions"));
        let factor = connector.values.integer(&key("replication.factor"));
        let mut template = NewTopic::new("", count as i32, factor as i16);
        template.configs.append(&mut connector.config().with_prefix(&key("")));
        for name in ["include", "exclude", "partitions", "replication.factor"] {
            template.configs.remove(name);
        }
        Ok(Self { include: pattern("include")?, exclude: pattern("exclude")?, template })
    }
}
