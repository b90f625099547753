//! Dead-letter topics of share groups (KIP-1191), and the rules for which topic may be one.

use thiserror::Error;

use crate::error::ConfigError;
use crate::settings::Settings;
use crate::value::is_true;

/// The key of a group that names its dead-letter topic.
pub const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
/// The key of a topic that lets it be a dead-letter topic.
pub const DEAD_LETTERS_ENABLE: &str = "errors.deadletterqueue.group.enable";
/// A header that Kafka lacks, in letters without a copy: it tells their record from that of a
/// recreated topic.
pub const SOURCE_TOPIC_ID: &str = "__dlq.errors.topic.id";
const AUTO_CREATE: &str = "errors.deadletterqueue.auto.create.topics.enable";
const PREFIX: &str = "errors.deadletterqueue.topic.name.prefix";

/// The broker's settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLettersConfig {
    can_create: bool,
    prefix: String,
}

/// The dead-letter topic of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeadLetterTopic<'a> {
    /// `errors.deadletterqueue.topic.name`.
    pub name: &'a str,
    /// `errors.deadletterqueue.copy.record.enable`.
    pub copies_records: bool,
}

/// The reason why a topic cannot take dead letters.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum DeadLetterRefusal {
    #[error("it is the topic of the records")]
    Source,
    #[error("its name does not start with {0:?}, the value of {PREFIX}")]
    Prefix(String),
    #[error("it does not exist, and {AUTO_CREATE} is false")]
    Missing,
    #[error("it does not have {DEAD_LETTERS_ENABLE}=true")]
    NotEnabled,
}

impl<'a> DeadLetterTopic<'a> {
    /// The topic of a group whose own values `own` returns, if it has one.
    pub fn of_group(own: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let name = own(DEAD_LETTER_TOPIC)?.trim();
        let copies_records = own("errors.deadletterqueue.copy.record.enable").is_some_and(is_true);
        (!name.is_empty() && !name.starts_with("__")).then_some(Self { name, copies_records })
    }
}

impl DeadLettersConfig {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let prefix = settings.text(PREFIX)?.unwrap_or_default();
        Ok(Self { can_create: settings.boolean(AUTO_CREATE)?, prefix })
    }

    /// Checks that records of topic `source` may go to topic `name`, whose value of
    /// [`DEAD_LETTERS_ENABLE`] is `enable`.
    ///
    /// # Errors
    /// When they may not. A missing topic passes if it may be created.
    pub fn check(
        &self,
        source: &str,
        name: &str,
        exists: bool,
        enable: Option<&str>,
    ) -> Result<(), DeadLetterRefusal> {
        if name == source {
            Err(DeadLetterRefusal::Source)
        } else if !name.starts_with(&self.prefix) {
            Err(DeadLetterRefusal::Prefix(self.prefix.clone()))
        } else if !exists && !self.can_create {
            Err(DeadLetterRefusal::Missing)
        } else if exists && !enable.is_some_and(is_true) {
            Err(DeadLetterRefusal::NotEnabled)
        } else {
            Ok(())
        }
    }
}
