//! The error of this crate, which names the processor and the input record where it has them.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use crate::record::{RecordMetadata, TaskId};

/// The size of a displayed cause, which may quote a whole record.
const CAUSE_BYTES_MAX: usize = 2_000;

/// The result of a fallible operation of this crate.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Any error of an application or a library.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// A failure of an application, of one of its tasks, or of a query.
#[derive(Clone)]
pub struct Error(Box<Details>);

#[derive(Clone)]
struct Details {
    kind: ErrorKind,
    cause: Arc<dyn std::error::Error + Send + Sync>,
    location: Option<Location>,
}

/// The category of an [`Error`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A configuration property is invalid or not supported.
    Config,
    /// The topology is invalid.
    Topology,
    /// A topic is missing, forbidden, or has the wrong number of partitions.
    Topic,
    /// Bytes cannot be decoded as the type of the key or value.
    Deserialization,
    /// A key or value cannot be encoded.
    Serialization,
    /// A record has no valid timestamp.
    Timestamp,
    /// Code of the application returned an error or panicked.
    Processing,
    /// A result was rejected, for example because it is too large.
    Production,
    /// The state directory or a local store is locked, damaged or cannot be written.
    Store,
    /// A store cannot be queried at the moment, for example during a rebalance. Retriable.
    StoreUnavailable,
    /// A request to the cluster failed.
    Client,
}

/// The place in a running topology at which an [`Error`] occurred.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Location {
    /// The task.
    pub task: TaskId,
    /// The name of the source, processor or sink.
    pub processor: Arc<str>,
    /// The input record; none in a punctuation.
    pub record: Option<RecordMetadata>,
}

impl Error {
    /// Wraps an error or a message of the application, for a processor to return.
    ///
    /// ```
    /// use klamm_streams::Error;
    ///
    /// let price = "ten".parse::<i64>().map_err(Error::processing);
    /// assert_eq!(price.unwrap_err().to_string(), "invalid digit found in string");
    /// ```
    pub fn processing(cause: impl Into<BoxError>) -> Self {
        Self::new(ErrorKind::Processing, cause)
    }

    pub(crate) fn new(kind: ErrorKind, cause: impl Into<BoxError>) -> Self {
        Self(Box::new(Details { kind, cause: cause.into().into(), location: None }))
    }

    /// The error for the payload of a caught panic.
    pub(crate) fn panicked(payload: &(dyn Any + Send)) -> Self {
        let literal = payload.downcast_ref::<&str>().copied();
        let message = literal.or_else(|| payload.downcast_ref::<String>().map(String::as_str));
        Self::processing(format!("panicked: {}", message.unwrap_or("no message")))
    }

    /// Sets the location, unless the error has one.
    pub(crate) fn at(mut self, location: Location) -> Self {
        self.0.location.get_or_insert(location);
        self
    }

    /// The category.
    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// The processor and the input record, if the error occurred in a task.
    pub fn location(&self) -> Option<&Location> {
        self.0.location.as_ref()
    }

    /// The underlying error, without the location. It can be downcast to the type that a processor,
    /// a serde or the client returned.
    pub fn cause(&self) -> &(dyn std::error::Error + Send + Sync + 'static) {
        &*self.0.cause
    }

    /// The text of the cause. The middle of a long one is omitted.
    pub(crate) fn short_cause(&self) -> String {
        let mut text = self.cause().to_string();
        if text.len() > CAUSE_BYTES_MAX {
            let start = text.floor_char_boundary(CAUSE_BYTES_MAX / 2);
            let end = text.ceil_char_boundary(text.len() - CAUSE_BYTES_MAX / 2);
            text.replace_range(start..end, "…");
        }
        text
    }
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(location) = self.location() {
            write!(formatter, "{location}: ")?;
        }
        formatter.write_str(&self.short_cause())
    }
}

/// Prints the message, because this is what a `main` function that returns the error shows.
impl fmt::Debug for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.cause().source()
    }
}

impl From<client::Error> for Error {
    fn from(error: client::Error) -> Self {
        Self::new(ErrorKind::Client, error)
    }
}

impl fmt::Display for Location {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "task {}, processor {}", self.task, self.processor)?;
        match &self.record {
            Some(record) => write!(formatter, ", {record}"),
            None => Ok(()),
        }
    }
}

/// Runs code of the application, and turns a panic into an error.
pub(crate) fn catch_panic<T>(call: impl FnOnce() -> Result<T>) -> Result<T> {
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(call))
        .unwrap_or_else(|payload| Err(Error::panicked(&*payload)))
}
