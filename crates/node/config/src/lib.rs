//! Parses and validates the configuration of a node (`server.properties`) and of its topics and
//! groups, including dynamic changes at run time (KIP-226). The broker, the controller and the
//! tools use this crate.
//!
//! Start with the `keys` module, which defines every key. [`Settings`] holds the values as text,
//! and [`BrokerConfig`] holds the typed and validated values. In this diagram, `>` means
//! "overrides":
//!
//! ```text
//! command line > environment > file > default ──> Settings (text) ──> BrokerConfig (typed)
//!                                                    │ + dynamic values
//!                                                    v
//!                                          effective Settings ──> BrokerConfig, TopicConfig
//! ```
//!
//! The caller reads the configuration file and the environment, logs the warnings, and notifies the
//! node's components when a value changes.
//!
//! Invariants:
//! - Every key is defined once, in the `keys` table. Parsing, validation and DescribeConfigs all
//!   use that table.
//! - A configuration that enables an unimplemented security feature is an error, so a node never
//!   runs with less security than was configured.
//! - No error, warning, description or debug output contains a secret.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

mod authorizer;
mod balancer;
mod broker;
mod change;
mod client_keys;
mod client_metrics;
mod coordinators;
mod dead_letters;
mod default_directory;
mod describe;
mod dynamic;
mod endpoint;
mod environment;
mod error;
mod group;
mod ignored_security;
mod key;
mod keys;
mod listeners;
mod literal_path;
mod logs;
mod network;
mod node;
mod offset_reset;
mod offset_safeguards;
mod properties;
mod quorum;
mod quotas;
mod reconfiguration;
mod remote_store;
mod replication;
pub mod reports;
mod rules;
mod schemas;
mod security;
mod security_files;
mod served_versions;
mod settings;
mod share;
mod standalone;
mod streams;
#[cfg(test)]
mod tests;
mod throttled_replicas;
mod tiering;
mod topic;
mod value;
mod voters;

pub use self::security::{
    KerberosConfig, ListenerTls, OAuthConfig, SecuredListener, SecurityConfig,
};
pub use balancer::{BalancerMode, BalancerSettings};
pub use broker::{BrokerConfig, TopicsConfig};
pub use change::ConfigChange;
pub use client_keys::unknown_topic_key_message;
pub use client_metrics::ClientTelemetrySettings;
pub use coordinators::{
    ConsumerGroupsConfig, GroupsConfig, InternalTopicConfig, InternalTopicsConfig,
    TransactionsConfig,
};
pub use dead_letters::{
    DEAD_LETTER_TOPIC, DEAD_LETTERS_ENABLE, DeadLetterRefusal, DeadLetterTopic, DeadLettersConfig,
    SOURCE_TOPIC_ID,
};
pub use default_directory::DATA_DIRECTORY;
pub use describe::{ConfigEntry, ConfigSource, ConfigSynonym};
pub use dynamic::{DynamicConfig, Scope, layers};
pub use endpoint::{AdvertisedListener, HostPort};
pub use environment::{
    CLUSTER_IDS, INITIAL_SCRAM_USERS, MOUNTED_FILE, decode_variable_name, is_service_link,
};
pub use error::{ConfigError, ConfigWarning};
pub use key::{ConfigKey, DefaultValue, Kind, Reason, Support, UpdateMode, Valid};
pub use keys::{broker_keys, client_metrics_keys, group_keys, topic_keys};
pub use listeners::{Listener, ListenersConfig};
pub use literal_path::LiteralPath;
pub use logs::{CompactionSettings, LogsConfig, ScrubSettings};
pub use network::{ListenerAllowance, MetricNames, MetricsConfig, NetworkConfig};
pub use node::{NodeConfig, Roles};
pub use offset_reset::OffsetReset;
pub use offset_safeguards::OffsetSafeguardsConfig;
pub use properties::parse_properties;
pub use protocol::nearest::nearest;
pub use providers::resolve;
pub use quorum::{MetadataLogConfig, QuorumConfig};
pub use quotas::{QuotaSettings, Windows};
pub use remote_store::RemoteStoreConfig;
pub use replication::{FetchingConfig, ReplicaSelector, ReplicationConfig};
pub use schemas::{SchemaValidation, SubjectRule};
pub use served_versions::ServedVersions;
pub use settings::{Base, Settings, Sources};
pub use share::{ShareGroupSettings, ShareGroupsConfig};
pub use streams::{StreamsGroupValues, StreamsGroupsConfig};
pub use throttled_replicas::ThrottledReplicas;
pub use tiering::{MetadataTopicSettings, TieringSettings};
pub use topic::{TopicConfig, topic_warnings};
pub use value::Value;
pub use voters::Voter;
