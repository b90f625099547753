//! The configuration of one node: typed, checked, and all that its parts read at their start.
//!
//! Not the job of this module: values that change while the node runs (`dynamic`), topics' own
//! values (`topic`), reading files.
//!
//! Invariants:
//! - Nothing here asks for security that is not there.
//! - What Apache Kafka refuses together is refused here too.

use std::collections::BTreeMap;
use std::path::Path;

use security::acl::Policy;

use crate::authorizer;
use crate::balancer::BalancerSettings;
use crate::client_metrics::ClientTelemetrySettings;
use crate::coordinators::{GroupsConfig, InternalTopicsConfig, TransactionsConfig};
use crate::error::{ConfigError, ConfigWarning};
use crate::listeners::ListenersConfig;
use crate::logs::{CompactionSettings, LogsConfig};
use crate::network::{MetricsConfig, NetworkConfig};
use crate::node::NodeConfig;
use crate::quorum::{MetadataLogConfig, QuorumConfig};
use crate::quotas::{QuotaSettings, quotas};
use crate::remote_store::RemoteStoreConfig;
use crate::replication::ReplicationConfig;
use crate::security::SecurityConfig;
use crate::settings::{Base, Settings, Sources};
use crate::tiering::TieringSettings;
use crate::topic::{TopicConfig, TopicDefaults};

/// The configuration of a node. Times are in milliseconds, sizes in bytes.
#[derive(Debug, Clone, PartialEq)]
pub struct BrokerConfig {
    pub node: NodeConfig,
    pub listeners: ListenersConfig,
    pub security: SecurityConfig,
    /// `None` without `authorizer.class.name`: all requests are allowed.
    pub authorizer: Option<Policy>,
    pub quorum: QuorumConfig,
    pub metadata_log: MetadataLogConfig,
    /// Sockets, requests and fetches.
    pub network: NetworkConfig,
    pub topics: TopicsConfig,
    /// The upkeep of logs.
    pub logs: LogsConfig,
    pub compaction: CompactionSettings,
    /// Replicas and the life of brokers.
    pub replication: ReplicationConfig,
    /// Groups and committed offsets.
    pub groups: GroupsConfig,
    /// Producers and transactions.
    pub transactions: TransactionsConfig,
    pub internal_topics: InternalTopicsConfig,
    pub metrics: MetricsConfig,
    pub client_telemetry: ClientTelemetrySettings,
    pub quotas: QuotaSettings,
    /// None unless tiered storage is enabled.
    pub remote_store: Option<RemoteStoreConfig>,
    pub tiering: TieringSettings,
    pub balancer: BalancerSettings,
    pub(super) topic_defaults: TopicDefaults,
    /// `klamm.log.retention.keep.late.records`.
    keeps_late_records: bool,
    /// The texts that the configuration was read from.
    pub(super) settings: Settings,
}

/// The defaults of new topics.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicsConfig {
    /// `num.partitions`.
    pub partition_count: i32,
    /// `default.replication.factor`.
    pub replication_factor: i16,
    /// `auto.create.topics.enable`.
    pub auto_create: bool,
    /// `delete.topic.enable`.
    pub delete_enabled: bool,
    /// The topics that a container's variables declare, which are never created automatically.
    pub declared: std::collections::BTreeSet<String>,
}

impl BrokerConfig {
    /// The configuration that the sources make up.
    ///
    /// # Errors
    /// When a value is not allowed, alone or with others, or asks for security that is not there.
    pub fn load(sources: &Sources<'_>) -> Result<(Self, Vec<ConfigWarning>), ConfigError> {
        let (settings, mut warnings) = Settings::collect(sources)?;
        let config = Self::from_settings(settings).map_err(|error| explained(error, &warnings))?;
        config.replication.warn(&mut warnings);
        warnings.extend(config.security.warnings(&config.settings, &config.listeners));
        warnings.extend(authorizer::warnings(&config.settings));
        warnings.extend(config.node.literal_paths().map(ConfigWarning::LiteralPath));
        Ok((config, warnings))
    }

    /// The configuration for a tool that works on the node's directories. As in Kafka, it does not
    /// need the JAAS file, which often only the node's own `KAFKA_OPTS` names.
    ///
    /// # Errors
    /// As [`BrokerConfig::load`].
    pub fn load_offline(sources: &Sources<'_>) -> Result<Self, ConfigError> {
        let (mut settings, warnings) = Settings::collect(sources)?;
        settings.make_secrets_optional();
        Self::from_settings(settings).map_err(|error| explained(error, &warnings))
    }

    /// One node on this machine with its data in a directory, as without any file.
    ///
    /// # Errors
    /// When the name of the directory cannot stand in a configuration.
    pub fn standalone(directory: &Path) -> Result<Self, ConfigError> {
        let sources =
            Sources { base: Base::Standalone(directory), environment: &[], overrides: &[] };
        Self::load(&sources).map(|(config, _)| config)
    }

    /// Whether tiered storage is enabled. A dedicated controller has no store even then.
    pub const fn has_tier(&self) -> bool {
        self.topic_defaults.has_tier
    }

    /// Lowers the log cleaner's default buffer, which alone would exceed a small memory limit.
    ///
    /// # Errors
    /// As [`BrokerConfig::load`].
    pub fn fit_to_memory(mut self, memory_bytes: u64) -> Result<Self, ConfigError> {
        const KEY: &str = "log.cleaner.dedupe.buffer.size";
        let thread_count: u64 = self.settings.number("log.cleaner.threads")?;
        // Each thread needs more than 1 MiB.
        let bytes = (memory_bytes / 8).max((thread_count + 1) << 20);
        if self.settings.given(KEY).is_none() && bytes < self.compaction.map_bytes {
            self.settings.replace(KEY, &bytes.to_string());
            self.compaction = CompactionSettings::new(&self.settings)?;
        }
        Ok(self)
    }

    /// The configuration that settings make up.
    ///
    /// # Errors
    /// As [`BrokerConfig::load`].
    pub(super) fn from_settings(settings: Settings) -> Result<Self, ConfigError> {
        settings.check()?;
        let node = NodeConfig::new(&settings)?;
        let quorum = QuorumConfig::new(&settings)?;
        let listeners = ListenersConfig::new(&settings, &node, &quorum)?;
        quorum.check(&node)?;
        Ok(Self {
            security: SecurityConfig::new(&settings, &node, &quorum, &listeners)?,
            authorizer: authorizer::policy(&settings)?,
            metadata_log: MetadataLogConfig::new(&settings)?,
            network: NetworkConfig::new(&settings)?,
            topics: TopicsConfig::new(&settings)?,
            logs: LogsConfig::new(&settings)?,
            compaction: CompactionSettings::new(&settings)?,
            replication: ReplicationConfig::new(&settings)?,
            groups: GroupsConfig::new(&settings)?,
            transactions: TransactionsConfig::new(&settings)?,
            internal_topics: InternalTopicsConfig::new(&settings)?,
            metrics: MetricsConfig::new(&settings)?,
            client_telemetry: ClientTelemetrySettings {
                bytes_max: settings.number("telemetry.max.bytes")?,
                is_received: settings.boolean("klamm.client.metrics.receive")?,
            },
            quotas: quotas(&settings)?,
            remote_store: RemoteStoreConfig::new(&settings)?,
            tiering: TieringSettings::new(&settings)?,
            balancer: BalancerSettings::new(&settings)?,
            topic_defaults: TopicDefaults::new(&settings)?,
            keeps_late_records: settings.boolean("klamm.log.retention.keep.late.records")?,
            node,
            listeners,
            quorum,
            settings,
        })
    }

    /// The configuration of a topic without values of its own.
    pub const fn topic_defaults(&self) -> &TopicConfig {
        self.topic_defaults.config()
    }

    /// The configuration of a topic with these values of its own. They were checked when they were
    /// set, perhaps by another release: one that its key does not take counts as not set, and never
    /// has records deleted that it may have been meant to keep.
    pub fn topic_config<'a>(
        &self,
        own: impl IntoIterator<Item = (&'a String, &'a String)>,
    ) -> TopicConfig {
        let mut has_retention = false;
        let own = own.into_iter().inspect(|(name, _)| has_retention |= *name == "retention.ms");
        let mut config = self.topic_defaults.with(own);
        config.log.keeps_late_records = self.keeps_late_records && !has_retention;
        config
    }

    /// Checks the values that a topic would have of its own.
    ///
    /// # Errors
    /// When a key is unknown, or a value is not allowed, alone or with the others and the node's.
    pub fn check_topic(&self, own: &BTreeMap<String, String>) -> Result<(), ConfigError> {
        self.topic_defaults.check(own)
    }

    /// The texts that the configuration was read from.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }
}

/// Adds the variables that were ignored: one of them may be what is missing.
fn explained(error: ConfigError, warnings: &[ConfigWarning]) -> ConfigError {
    let ignored = warnings.iter();
    let ignored = ignored.filter(|each| matches!(each, ConfigWarning::VariableIgnored { .. }));
    let ignored: Vec<_> = ignored.map(ToString::to_string).collect();
    if ignored.is_empty() {
        return error;
    }
    ConfigError::Conflict(format!("{error}; {}", ignored.join("; ")))
}

impl TopicsConfig {
    fn new(settings: &Settings) -> Result<Self, ConfigError> {
        Ok(Self {
            partition_count: settings.number("num.partitions")?,
            replication_factor: settings.number("default.replication.factor")?,
            auto_create: settings.boolean("auto.create.topics.enable")?,
            delete_enabled: settings.boolean("delete.topic.enable")?,
            declared: std::collections::BTreeSet::new(),
        })
    }
}
