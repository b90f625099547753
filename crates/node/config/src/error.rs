//! Errors and warnings about configurations.

use security::SettingError;
use thiserror::Error;

use crate::key::Reason;
use crate::literal_path::LiteralPath;

/// An error for which a configuration or a change of one is refused.
///
/// The texts are for people and say which key is meant; where Apache Kafka has a text, it is that.
/// No value of a password is ever part of them.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ConfigError {
    /// A value that its key does not take.
    #[error("Invalid value {value} for configuration {key}: {reason}")]
    Value {
        key: String,
        value: String,
        /// The values that are allowed.
        reason: String,
    },
    /// A list that its key does not take.
    #[error("Configuration '{key}' {reason}")]
    List { key: String, reason: String },
    /// A key that has to be set.
    #[error("Missing required configuration \"{0}\" which has no default value.")]
    Missing(&'static str),
    /// A key that asks for what is not there, so that serving without it would be less strict.
    #[error(
        "start with {key}: not implemented, and serving without it would be less strict than \
         configured{}",
        alternative(key)
    )]
    NotImplemented { key: String },
    /// A TLS or SASL setting that a listener cannot apply.
    #[error("listener {listener}: {source}")]
    Listener { listener: String, source: SettingError },
    /// An environment variable that asks for security and does not apply beside a file.
    #[error(
        "environment variable {variable} asks for security, but KAFKA_ variables are ignored \
         beside a configuration file, so the node would start less secured; move the setting into \
         the file, rename the variable to KAFKA_CFG_..., or unset it"
    )]
    SecurityIgnored { variable: String },
    /// A dynamic security setting that cannot be applied when a node starts.
    #[error("the node does not start without the dynamic security setting {key}: {reason}")]
    NotInForce { key: String, reason: String },
    /// A file that is for Apache Kafka with ZooKeeper.
    #[error(
        "zookeeper.connect is set and process.roles is not: the file is for Apache Kafka with \
         ZooKeeper, which is not needed here; it starts one node with these lines:{lines}"
    )]
    OfZookeeper {
        /// The lines, each behind a line feed.
        lines: String,
    },
    /// Values that cannot be together.
    #[error("{0}")]
    Conflict(String),
    /// A variable that cannot be resolved.
    #[error(transparent)]
    Provider(#[from] providers::ProviderError),
    /// Text that is not of Java's properties format.
    #[error("read configuration: {0}")]
    Malformed(String),
}

impl ConfigError {
    pub(super) fn value(key: &str, value: &str, reason: impl Into<String>) -> Self {
        Self::Value { key: key.to_owned(), value: value.to_owned(), reason: reason.into() }
    }

    /// Values that cannot be together, as Kafka's server says it.
    pub(super) fn requirement(text: &str) -> Self {
        Self::Conflict(format!("requirement failed: {text}"))
    }

    pub(super) fn list(key: &str, reason: impl Into<String>) -> Self {
        Self::List { key: key.to_owned(), reason: reason.into() }
    }
}

/// A warning about a configuration that is accepted.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ConfigWarning {
    /// The key is unknown.
    #[error("configuration {key} is unknown{}", suggestion(.nearest))]
    UnknownKey {
        key: String,
        /// A known key that is spelled almost so.
        nearest: Option<&'static str>,
    },
    /// An environment variable that looks like a key and is none.
    #[error("environment variable {variable} names no configuration{}", suggestion(.nearest))]
    UnknownVariable {
        variable: String,
        /// A known key that is spelled almost so.
        nearest: Option<&'static str>,
    },
    /// Environment variables that configure a node without a file.
    #[error("configured by environment variables: {variables}")]
    FromEnvironment {
        /// Their names.
        variables: String,
    },
    /// The node keeps its data in Kafka's default directory, which is below `/tmp`.
    #[error(
        "log.dirs is not set, and the data is in {path}, which the system may empty; stop the \
         node, move that directory elsewhere, and set log.dirs"
    )]
    TemporaryDirectory { path: String },
    /// The node uses its default directory, and that directory has no data yet.
    #[error(
        "log.dirs is not set, so the node uses {path} in its working directory, which has no data; \
         if the node has run in another working directory, do not format this one, but set \
         log.dirs to the {path} there"
    )]
    EmptyDefaultDirectory { path: String },
    /// An environment variable that counts more than the configuration file.
    #[error("environment variable {variable} overrides {setting}")]
    FileOverridden {
        /// The variable with its value.
        variable: String,
        /// The key with its value in the file, or the default of the key.
        setting: String,
    },
    /// An environment variable that counts less than the configuration file.
    #[error(
        "environment variable {variable} is ignored beside a configuration file, and {setting} \
         holds; KAFKA_CFG_ variables would override it"
    )]
    VariableIgnored {
        /// The variable with its value.
        variable: String,
        /// The key with its value in the file, or the default of the key.
        setting: String,
    },
    /// Listeners made of `advertised.listeners`.
    #[error("listeners is not set: listening on the advertised ports with listeners={listeners}")]
    ListensAsAdvertised {
        /// The value of `listeners`.
        listeners: String,
    },
    /// Listeners that had none for the controller.
    #[error(
        "configuration listeners has no controller listener: listening with listeners={listeners}"
    )]
    ListensForController {
        /// The value of `listeners`.
        listeners: String,
    },
    /// An environment for Kafka with ZooKeeper, which cannot name the other nodes.
    #[error(
        "zookeeper.connect is set and controller.quorum.voters is not: this node forms a cluster \
         of its own; set controller.quorum.voters on every node to form one cluster of several"
    )]
    OwnCluster,
    /// A directory name that looks like shell syntax.
    #[error(transparent)]
    LiteralPath(LiteralPath),
    /// The key changes nothing here.
    #[error("configuration {key} has no meaning here: {}", .reason.text())]
    WithoutMeaning { key: String, reason: Reason },
    /// The key has no effect so far.
    #[error("configuration {key} is not implemented yet and has no effect")]
    NotYet { key: String },
    /// A dynamic value that cannot be applied.
    #[error("dynamic configuration {key} is not in force: {reason}")]
    Ignored { key: String, reason: String },
    /// A value of a topic that is passed over.
    #[error("configuration {key} of topic {topic} is ignored: {reason}")]
    IgnoredOfTopic { topic: String, key: String, reason: String },
    /// Something that is allowed and unwise.
    #[error("{0}")]
    Unwise(String),
}

impl ConfigWarning {
    /// Whether it only says what the configuration was made of.
    pub fn is_notice(&self) -> bool {
        matches!(
            self,
            Self::FromEnvironment { .. }
                | Self::ListensAsAdvertised { .. }
                | Self::ListensForController { .. }
        )
    }
}

fn suggestion(nearest: &Option<&'static str>) -> String {
    nearest.map_or_else(String::new, |name| format!("; did you mean {name}?"))
}

/// Advice for the classes that users most often have to replace.
fn alternative(setting: &str) -> &'static str {
    if setting.ends_with("AclAuthorizer") {
        "; use org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    } else if setting.ends_with("principal.builder.class") {
        "; use ssl.principal.mapping.rules, sasl.kerberos.principal.to.local.rules or, instead of \
         Strimzi's OAuth, the sasl.oauthbearer.* keys"
    } else {
        ""
    }
}
