//! Creates topics automatically on first use: internal topics, and client topics if
//! `auto.create.topics.enable` is set.
//!
//! The callers check whether a topic may be created, and decide how to respond to the client in the
//! meantime.
//!
//! Invariants:
//! - At most one creation request per topic is in flight, however many clients need the topic.
//! - A topic that a client requests by name is created with the client's principal. An internal
//!   topic that the broker needs is created on behalf of the broker.
//! - Clients keep requesting a topic that cannot be created, so only the first failure, a change of
//!   the error, and the eventual success are logged.
//! - If no key sets an internal topic's replication factor, the controller chooses the factor, and
//!   lets the topic grow. A controller that cannot do so gets a request with Kafka's defaults.
//! - A declared topic is never created here, because it would not get its declared settings.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex};

use config::{BrokerConfig, InternalTopicsConfig, MetadataTopicSettings};
use metadata::controller::{WAITING_FOR_BROKERS, check_topic_name};
use net::request_context::RequestContext;
use protocol::ErrorCode;
use protocol::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use protocol::generated::{CreateTopicsRequest, CreateTopicsResponse};
use protocol::sync::lock;
use protocol::topic::AUTOMATIC_REPLICAS;
use tracing::{info, warn};

use crate::ControllerChannel;
use metadata::topic_names::{
    CONSUMER_OFFSETS, REMOTE_LOG_METADATA, SHARE_GROUP_STATE, TRANSACTION_STATE,
};

/// The version of CreateTopics that is sent.
const VERSION: i16 = 7;
/// The maximum number of failed topics to remember. The limit is needed because clients can request
/// any number of names.
const REFUSALS_MAX: usize = 1000;
const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// The configuration keys that set the replication factor and minimum ISR of an internal topic.
struct InternalKeys {
    topic: &'static str,
    /// The feature that does not work without the topic.
    needed_for: &'static str,
    replication_factor: &'static str,
    min_isr: Option<&'static str>,
}

const INTERNAL_KEYS: [InternalKeys; 3] = [
    InternalKeys {
        topic: CONSUMER_OFFSETS,
        needed_for: "consumer groups",
        replication_factor: "offsets.topic.replication.factor",
        min_isr: None,
    },
    InternalKeys {
        topic: TRANSACTION_STATE,
        needed_for: "transactions",
        replication_factor: "transaction.state.log.replication.factor",
        min_isr: Some("transaction.state.log.min.isr"),
    },
    InternalKeys {
        topic: SHARE_GROUP_STATE,
        needed_for: "share groups",
        replication_factor: "share.coordinator.state.topic.replication.factor",
        min_isr: Some("share.coordinator.state.topic.min.isr"),
    },
];

/// The configuration of topics that are created automatically.
#[derive(Debug, Clone)]
pub struct AutoTopicSettings {
    /// The settings of the internal topics for consumer offsets, transactions and share groups.
    pub internal: InternalTopicsConfig,
    pub remote_log: MetadataTopicSettings,
    /// The keys of `INTERNAL_KEYS` that are not set.
    unset_keys: Vec<&'static str>,
    /// The topics that only their declaration may create.
    declared: BTreeSet<String>,
    /// The value of `num.partitions` if it is set on this broker, or else -1, which selects the
    /// controller's default.
    pub partition_count: i32,
    /// The value of `default.replication.factor` if it is set on this broker, or else -1, which
    /// selects the controller's default.
    pub replication_factor: i16,
    /// The timeout of the CreateTopics request (`request.timeout.ms`).
    pub request_timeout_ms: i32,
}

/// The service that sends CreateTopics requests to the controller in the background, for
/// automatically created topics.
pub struct AutoTopicCreation {
    settings: AutoTopicSettings,
    controller: ControllerChannel,
    /// The names of the topics whose CreateTopics request is in flight.
    under_way: Arc<Mutex<BTreeSet<String>>>,
    refusals: Arc<Refusals>,
}

/// The topics whose latest creation attempt failed, each with its error. The map is cleared when it
/// would exceed `REFUSALS_MAX` entries.
#[derive(Debug, Default)]
struct Refusals(Mutex<BTreeMap<String, Refusal>>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Refusal {
    error_code: ErrorCode,
    message: Option<String>,
}

/// A guard that keeps topic names in the shared set of in-flight creations, and removes the names
/// when dropped.
struct UnderWay {
    names: Vec<String>,
    all: Arc<Mutex<BTreeSet<String>>>,
}

impl From<&BrokerConfig> for AutoTopicSettings {
    fn from(config: &BrokerConfig) -> Self {
        let is_given = |name| config.settings().given(name).is_some();
        let (has_count, has_factor) =
            (is_given("num.partitions"), is_given("default.replication.factor"));
        let topics = &config.topics;
        let keys = INTERNAL_KEYS.iter().flat_map(|it| [Some(it.replication_factor), it.min_isr]);
        Self {
            internal: config.internal_topics.clone(),
            remote_log: config.tiering.metadata_topic,
            unset_keys: keys.flatten().filter(|key| !is_given(key)).collect(),
            declared: topics.declared.clone(),
            partition_count: if has_count { topics.partition_count } else { -1 },
            replication_factor: if has_factor { topics.replication_factor } else { -1 },
            request_timeout_ms: i32::try_from(config.network.request_timeout_ms)
                .unwrap_or(i32::MAX),
        }
    }
}

impl AutoTopicCreation {
    /// Creates the service, which sends its requests through `controller`.
    pub fn new(settings: AutoTopicSettings, controller: ControllerChannel) -> Self {
        Self { settings, controller, under_way: Arc::default(), refusals: Arc::default() }
    }

    /// Starts creating topics on behalf of a client, without waiting for the result. Invalid names,
    /// and topics that are already being created, are skipped.
    ///
    /// # Panics
    /// Panics if called outside a Tokio runtime.
    pub fn begin_for_client<'n>(
        &self,
        context: &RequestContext,
        names: impl IntoIterator<Item = &'n str>,
    ) {
        self.begin(Some(context.clone()), names.into_iter().map(|name| self.topic(name)));
    }

    /// Starts creating an internal topic, unless the topic is already being created.
    ///
    /// # Panics
    /// Panics if called outside a Tokio runtime.
    pub fn begin_internal(&self, name: &str) {
        self.begin(None, [self.topic(name)]);
    }

    /// Returns the error message of the latest attempt to create the topic, if that attempt failed.
    pub fn refusal_of(&self, name: &str) -> Option<String> {
        let Refusal { error_code, message } = lock(&self.refusals.0).get(name)?.clone();
        message.or_else(|| error_code.message().map(str::to_owned))
    }

    /// Returns whether the controller delays the creation of the topic until more brokers have
    /// joined.
    pub fn is_waiting_for_brokers(&self, name: &str) -> bool {
        let refusals = lock(&self.refusals.0);
        refusals.get(name).is_some_and(|it| it.message.as_deref() == Some(WAITING_FOR_BROKERS))
    }

    /// Starts creating topics in the background. Invalid names, declared names, and topics that are
    /// already being created, are skipped. The request is sent on behalf of the client in
    /// `context`, or on behalf of the broker if `context` is `None`.
    ///
    /// # Panics
    /// Panics if called outside a Tokio runtime.
    pub fn begin(
        &self,
        context: Option<RequestContext>,
        topics: impl IntoIterator<Item = CreatableTopic<'static>>,
    ) {
        let mut under_way = lock(&self.under_way);
        let topics = topics.into_iter().filter(|topic| {
            check_topic_name(&topic.name).is_ok()
                && !self.settings.declared.contains(&*topic.name)
                && under_way.insert(topic.name.to_string())
        });
        let topics: Vec<_> = topics.collect();
        drop(under_way);
        if topics.is_empty() {
            return;
        }
        let names = topics.iter().map(|topic| topic.name.to_string()).collect();
        let request = CreateTopicsRequest {
            topics,
            timeout_ms: self.settings.request_timeout_ms,
            validate_only: false,
        };
        let all = Arc::clone(&self.under_way);
        let (controller, names) = (self.controller.clone(), UnderWay { names, all });
        let refusals = Arc::clone(&self.refusals);
        net::spawn(async move {
            let created = create(&controller, context.as_ref(), request, &refusals).await;
            if let Err(error_code) = created {
                for name in &names.names {
                    refusals.note(name, Some(Refusal { error_code, message: None }));
                }
            }
        });
    }

    fn topic(&self, name: &str) -> CreatableTopic<'static> {
        let settings = &self.settings;
        let internal = &settings.internal;
        let (own, configs) = match name {
            CONSUMER_OFFSETS => {
                let compressed_as_sent = config("compression.type", "producer");
                let compacted = config("cleanup.policy", "compact");
                (Some(&internal.offsets), vec![compacted, compressed_as_sent])
            }
            TRANSACTION_STATE => {
                let compacted = config("cleanup.policy", "compact");
                let uncompressed = config("compression.type", "uncompressed");
                let clean = config("unclean.leader.election.enable", "false");
                let own = &internal.transactions;
                (Some(own), vec![compacted, uncompressed, clean])
            }
            SHARE_GROUP_STATE => {
                let deleted = config("cleanup.policy", "delete");
                let compressed_as_sent = config("compression.type", "producer");
                let kept = config("retention.ms", "-1");
                let own = &internal.share;
                (Some(own), vec![deleted, compressed_as_sent, kept])
            }
            REMOTE_LOG_METADATA => return self.remote_log_topic(),
            _ => (None, Vec::new()),
        };
        let (num_partitions, replication_factor, configs) = match own {
            Some(own) => {
                let segment_bytes = config("segment.bytes", own.segment_bytes.to_string());
                let is_automatic = self.is_unset(name, |keys| Some(keys.replication_factor));
                let minimum = own.min_insync_replicas;
                let minimum =
                    minimum.filter(|_| !is_automatic || !self.is_unset(name, |keys| keys.min_isr));
                let replication = replication_configs(is_automatic, minimum);
                let configs = configs.into_iter().chain([segment_bytes]).chain(replication);
                (own.partition_count, own.replication_factor, configs.collect())
            }
            None => (settings.partition_count, settings.replication_factor, Vec::new()),
        };
        CreatableTopic {
            name: name.to_owned().into(),
            num_partitions,
            replication_factor,
            configs,
            ..CreatableTopic::default()
        }
    }

    fn remote_log_topic(&self) -> CreatableTopic<'static> {
        let own = self.settings.remote_log;
        let of_offsets = self.settings.internal.offsets.replication_factor;
        let replication_factor = own.replication_factor.unwrap_or(of_offsets);
        let is_automatic = own.replication_factor.is_none()
            && self.is_unset(CONSUMER_OFFSETS, |keys| Some(keys.replication_factor));
        let of_factor = (!is_automatic).then(|| (replication_factor - 1).clamp(1, 2));
        let minimum = own.min_insync_replicas.or(of_factor).map(i32::from);
        let mut configs = vec![
            config("cleanup.policy", "delete"),
            config("retention.ms", own.retention_ms.to_string()),
            config("retention.bytes", "-1"),
            config("remote.storage.enable", "false"),
            // Fsync every record, because brokers delete local segments once these records say that
            // the segments are in remote storage.
            config("flush.messages", "1"),
            config("unclean.leader.election.enable", "false"),
        ];
        configs.extend(replication_configs(is_automatic, minimum));
        CreatableTopic {
            name: REMOTE_LOG_METADATA.into(),
            num_partitions: own.partition_count,
            replication_factor,
            configs,
            ..CreatableTopic::default()
        }
    }

    /// Returns whether the internal topic has the key that `select` returns, and the key is unset.
    fn is_unset(&self, name: &str, select: fn(&InternalKeys) -> Option<&'static str>) -> bool {
        let key = INTERNAL_KEYS.iter().find(|keys| keys.topic == name).and_then(select);
        key.is_some_and(|key| self.settings.unset_keys.contains(&key))
    }
}

fn replication_configs(
    is_automatic: bool,
    minimum: Option<i32>,
) -> impl Iterator<Item = CreatableTopicConfig<'static>> {
    let automatic = is_automatic.then(|| config(AUTOMATIC_REPLICAS, "true"));
    automatic.into_iter().chain(minimum.map(|count| config(MIN_INSYNC_REPLICAS, count.to_string())))
}

async fn create(
    controller: &ControllerChannel,
    context: Option<&RequestContext>,
    mut request: CreateTopicsRequest<'static>,
    refusals: &Refusals,
) -> Result<(), ErrorCode> {
    while !request.topics.is_empty() {
        let response = match context {
            Some(context) => controller.ask_for(context, &request, VERSION).await?,
            None => controller.ask(&request, VERSION).await?,
        };
        let response: CreateTopicsResponse<'_> = response.decode()?;
        let mut again = Vec::new();
        for result in response.topics {
            if result.error_code == ErrorCode::INVALID_CONFIG
                && let Some(topic) = request.topics.iter().find(|it| it.name == result.name)
                && let Some(topic) = with_kafka_defaults(topic)
            {
                again.push(topic);
                continue;
            }
            // TOPIC_ALREADY_EXISTS counts as success, because this broker may request a topic again
            // before its metadata shows the new topic.
            let is_there = [ErrorCode::NONE, ErrorCode::TOPIC_ALREADY_EXISTS];
            let message = result.error_message.map(Cow::into_owned);
            let refusal = Refusal { error_code: result.error_code, message };
            refusals
                .note(&result.name, (!is_there.contains(&result.error_code)).then_some(refusal));
        }
        request.topics = again;
    }
    Ok(())
}

/// Returns the request for a controller that cannot choose the replication factor, or `None` if
/// `topic` does not leave that choice to the controller. The topic will not grow under such a
/// controller, so it keeps Kafka's default of three replicas, and Kafka's minimum ISR.
fn with_kafka_defaults(topic: &CreatableTopic<'static>) -> Option<CreatableTopic<'static>> {
    let position = topic.configs.iter().position(|it| it.name == AUTOMATIC_REPLICAS)?;
    let mut topic = topic.clone();
    topic.configs.remove(position);
    let has_minimum = topic.configs.iter().any(|it| it.name == MIN_INSYNC_REPLICAS);
    if !has_minimum && topic.name != CONSUMER_OFFSETS {
        topic.configs.push(config(MIN_INSYNC_REPLICAS, "2"));
    }
    Some(topic)
}

impl Refusals {
    /// Records the result of an attempt to create a topic, where `None` means success. Logs a new
    /// or changed error, and a success that follows a failure.
    fn note(&self, name: &str, refusal: Option<Refusal>) {
        if !self.is_news(name, refusal.as_ref()) {
            return;
        }
        match refusal {
            Some(Refusal { message: Some(message), .. }) if message == WAITING_FOR_BROKERS => {
                info!(
                    name,
                    "topic waits for a third broker, for at most the cluster's first minute"
                );
            }
            Some(Refusal { error_code, message }) => {
                let (message, advice) = (message.as_deref(), advice(name, error_code));
                warn!(name, ?error_code, message, "topic cannot be created; retrying{advice}");
            }
            None => info!(name, "topic was created after earlier failures"),
        }
    }

    fn is_news(&self, name: &str, refusal: Option<&Refusal>) -> bool {
        let mut refusals = lock(&self.0);
        let Some(refusal) = refusal else {
            return refusals.remove(name).is_some();
        };
        if refusals.len() >= REFUSALS_MAX && !refusals.contains_key(name) {
            refusals.clear();
        }
        refusals.insert(name.to_owned(), refusal.clone()).as_ref() != Some(refusal)
    }
}

/// Returns the advice to append to the log message about a failed topic creation. The advice names
/// the keys to change, and is empty unless the replication factor is the problem.
fn advice(name: &str, error_code: ErrorCode) -> String {
    if error_code != ErrorCode::INVALID_REPLICATION_FACTOR {
        return String::new();
    }
    let Some(keys) = INTERNAL_KEYS.iter().find(|keys| keys.topic == name) else {
        return "; start more brokers, or lower default.replication.factor".to_owned();
    };
    let InternalKeys { needed_for, replication_factor, min_isr, .. } = keys;
    let min_isr = min_isr.map(|key| format!(" and {key}=1")).unwrap_or_default();
    format!(
        "; {needed_for} do not work until then: start more brokers, or on a single node set \
         {replication_factor}=1{min_isr} and restart it"
    )
}

fn config(
    name: &'static str,
    value: impl Into<Cow<'static, str>>,
) -> CreatableTopicConfig<'static> {
    CreatableTopicConfig { name: name.into(), value: Some(value.into()) }
}

impl Drop for UnderWay {
    fn drop(&mut self) {
        let mut all = lock(&self.all);
        for name in &self.names {
            all.remove(name);
        }
    }
}

impl fmt::Debug for AutoTopicCreation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("AutoTopicCreation")
            .field("under_way", &lock(&self.under_way))
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
