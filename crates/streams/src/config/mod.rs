//! The configuration of an application, with the keys and defaults of Kafka Streams.
//!
//! `settings` reads the keys of Streams, `clients` derives the properties of the clients, and
//! `compatibility` has the keys that are refused or have no effect.
//!
//! Invariants:
//! - A key is applied, refused, or named in a warning.
//! - No message contains the value of a key that may be a secret, and `Debug` prints no value.

mod clients;
mod compatibility;
mod settings;
#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::sync::Arc;

use java::properties::parse_config;

use crate::error::{BoxError, Error, ErrorKind, Result};
use crate::handler::{Failure, Handlers, Response};

pub(crate) use clients::unread_security_warnings;
pub(crate) use settings::Settings;

/// The configuration of an application, by the keys of Java's `StreamsConfig`. It is checked when
/// the application starts.
///
/// ```
/// use klamm_streams::{Config, Response};
///
/// let config = Config::new("localhost:9092")
///     .set("processing.guarantee", "exactly_once_v2")
///     .set("num.stream.threads", 2)
///     .on_deserialization_error(|_| Response::Continue);
/// ```
#[derive(Clone)]
#[must_use]
pub struct Config {
    values: BTreeMap<String, String>,
    handlers: Handlers,
}

impl Config {
    /// The defaults, with `bootstrap.servers`: a comma-separated list of `host:port`.
    pub fn new(bootstrap_servers: impl Into<String>) -> Self {
        let values = [("bootstrap.servers".to_owned(), bootstrap_servers.into())].into();
        Self { values, handlers: Handlers::default() }
    }

    /// Reads a file in Java's properties format, encoded in UTF-8, UTF-16 or ISO 8859-1.
    ///
    /// # Errors
    /// If the file cannot be read, or has an invalid `\u` escape.
    pub fn from_file(path: impl AsRef<Path>) -> Result<Self> {
        let path = path.as_ref();
        let read = || Ok(parse_config(&std::fs::read(path)?)?);
        let values = read().map_err(|cause: BoxError| {
            Error::new(ErrorKind::Config, format!("read {}: {cause}", path.display()))
        })?;
        Ok(Self { values, handlers: Handlers::default() })
    }

    /// Sets a key, and replaces its previous value.
    pub fn set(mut self, name: impl Into<String>, value: impl ToString) -> Self {
        self.values.insert(name.into(), value.to_string());
        self
    }

    /// Handles input records that cannot be decoded; replaces `deserialization.exception.handler`.
    pub fn on_deserialization_error(
        mut self,
        handler: impl Fn(&Failure) -> Response + Send + Sync + 'static,
    ) -> Self {
        self.handlers.deserialization = Some(Arc::new(handler));
        self
    }

    /// Handles errors and panics of processors; replaces `processing.exception.handler`.
    pub fn on_processing_error(
        mut self,
        handler: impl Fn(&Failure) -> Response + Send + Sync + 'static,
    ) -> Self {
        self.handlers.processing = Some(Arc::new(handler));
        self
    }

    /// Handles results that cannot be encoded or are rejected; replaces
    /// `production.exception.handler`.
    pub fn on_production_error(
        mut self,
        handler: impl Fn(&Failure) -> Response + Send + Sync + 'static,
    ) -> Self {
        self.handlers.production = Some(Arc::new(handler));
        self
    }
}

impl fmt::Debug for Config {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys: Vec<_> =
            self.values.keys().filter(|it| compatibility::is_printable(it)).collect();
        formatter.debug_struct("Config").field("keys", &keys).finish_non_exhaustive()
    }
}
