//! Error handlers, which decide whether a failed record stops the application or is skipped, and
//! the records of the dead-letter topic (KIP-1034).
//!
//! Invariant: a failure of a local store or of a changelog never reaches a handler, because
//! skipping it would leave state and changelog inconsistent.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use client::Header;

use crate::error::{Error, ErrorKind, Result, catch_panic};
use crate::record::Headers;

/// The start of the names of a dead letter's own headers.
pub(crate) const ERROR_HEADER_PREFIX: &str = "__streams.errors.";

/// A record that could not be deserialized, processed or produced.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Failure {
    /// The error, whose location names the processor, topic, partition and offset.
    pub error: Error,
    /// The key of the input record. None if it is null, or if the record is no longer in memory,
    /// as downstream of a punctuation, the cache or `suppress`, or when a result is sent.
    pub key: Option<Bytes>,
    /// The value of the input record; see [`Self::key`].
    pub value: Option<Bytes>,
    /// The headers of the record.
    pub headers: Headers,
    /// The timestamp of the record.
    pub timestamp: i64,
}

/// The decision of an error handler.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Response {
    /// Stop the application without committing the record.
    Fail,
    /// Skip the record, and write it to `errors.dead.letter.queue.topic.name` if that is set.
    Continue,
    /// Skip the record, and write it to this topic.
    DeadLetter(String),
}

pub(crate) type Handler = Arc<dyn Fn(&Failure) -> Response + Send + Sync>;

/// The step at which a record failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    Deserialization,
    Processing,
    Production,
}

/// The handlers of an application. A stage without a handler fails.
#[derive(Clone, Default)]
pub(crate) struct Handlers {
    pub(crate) deserialization: Option<Handler>,
    pub(crate) processing: Option<Handler>,
    pub(crate) production: Option<Handler>,
    /// `errors.dead.letter.queue.topic.name`.
    pub(crate) dead_letter_topic: Option<String>,
}

impl Handlers {
    /// Calls the handler of a stage. If it skips the record, returns the record for the dead-letter
    /// topic, if any; otherwise the error.
    pub(crate) fn handle(&self, stage: Stage, failure: &Failure) -> Result<Option<client::Record>> {
        let handler = match stage {
            Stage::Deserialization => &self.deserialization,
            Stage::Processing => &self.processing,
            Stage::Production => &self.production,
        };
        let response = match handler {
            Some(handler) if failure.error.kind() != ErrorKind::Store => {
                // A handler that panics has not decided to skip the record.
                catch_panic(|| Ok(handler(failure))).unwrap_or(Response::Fail)
            }
            _ => Response::Fail,
        };
        let topic = match &response {
            Response::Fail => return Err(failure.error.clone()),
            Response::Continue => self.dead_letter_topic.as_deref(),
            Response::DeadLetter(topic) => Some(topic.as_str()),
        };
        Ok(topic.map(|topic| failure.dead_letter(topic)))
    }
}

impl fmt::Debug for Handlers {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = formatter.debug_struct("Handlers");
        fields.field("dead_letter_topic", &self.dead_letter_topic).finish_non_exhaustive()
    }
}

impl Failure {
    /// The failure of a record that is no longer in memory.
    pub(crate) fn without_record(error: Error, timestamp: i64) -> Self {
        Self { error, key: None, value: None, headers: Headers::default(), timestamp }
    }

    /// The input record with Java's error headers.
    pub(crate) fn dead_letter(&self, topic: &str) -> client::Record {
        let record = self.error.location().and_then(|location| location.record.as_ref());
        let details = [
            ("exception", Some(format!("{:?}", self.error.kind()))),
            ("message", Some(self.error.short_cause())),
            ("stacktrace", Some(self.error.to_string())),
            ("topic", record.map(|record| record.topic.to_string())),
            ("partition", Some(record.map_or(-1, |record| record.partition).to_string())),
            ("offset", Some(record.map_or(-1, |record| record.offset).to_string())),
        ];
        let details = details.into_iter().map(|(name, value)| Header {
            key: format!("{ERROR_HEADER_PREFIX}{name}"),
            value: value.map(Bytes::from),
        });
        client::Record {
            topic: topic.into(),
            partition: None,
            timestamp: (self.timestamp >= 0).then_some(self.timestamp),
            key: self.key.clone(),
            value: self.value.clone(),
            headers: self.headers.iter().cloned().chain(details).collect(),
        }
    }
}
