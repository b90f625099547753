//! Failed requests, with the exceptions and messages of Kafka's clients.

use std::fmt;

use anyhow::Result;
use client::admin::Outcomes;
use client::exception::Exception;
use client::{Error, PropertyError};

/// An exception, and how much of it is printed.
#[derive(Debug)]
pub struct Failure {
    pub exception: Exception,
    text: String,
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

impl std::error::Error for Failure {}

/// A failure that is printed with the exceptions around it.
pub fn execution_failure(error: Error) -> Failure {
    let exception = Exception::from(&error);
    let text = exception.with_class();
    let text = format!("java.util.concurrent.ExecutionException: {text}");
    Failure { exception, text }
}

/// A failure that is printed with the class of its exception.
pub fn class_failure(error: Error) -> Failure {
    let exception = Exception::from(&error);
    let text = exception.with_class();
    Failure { exception, text }
}

/// A failure of which only the message is printed.
pub fn plain_failure(error: Error) -> Failure {
    let exception = Exception::from(&error);
    let text = exception.message.clone();
    Failure { exception, text }
}

/// Returns the first error of a call, in the order of its items.
///
/// # Errors
/// When an item has failed.
pub fn first_failure<K>(outcomes: Outcomes<K>) -> Result<()> {
    Ok(outcomes.into_values().collect::<client::Result<()>>()?)
}

/// Returns true if a broker has refused a request because the client lacks a permission.
pub fn is_denied(error: &Error) -> bool {
    error.code().is_some_and(|code| code.name().ends_with("AUTHORIZATION_FAILED"))
}

/// The message of a failure: the broker's, if it has refused, else that of the error.
pub fn words_of(error: &anyhow::Error) -> String {
    match find_exception(error) {
        Some(exception) => exception.message,
        None => format!("{error:#}"),
    }
}

/// A failure with its causes, each once and without the class of a Java exception.
pub fn without_classes(error: &anyhow::Error) -> String {
    let mut text = String::new();
    for cause in error.chain() {
        let exception = cause.downcast_ref::<Failure>().map(|failure| &failure.exception);
        let exception = exception.or_else(|| cause.downcast_ref());
        let words = exception.map_or_else(|| cause.to_string(), |it| it.message.clone());
        if !text.contains(&words) {
            text = if text.is_empty() { words } else { format!("{text}: {words}") };
        }
    }
    text
}

/// The exception of a failure that Kafka's tools know.
pub fn find_exception(error: &anyhow::Error) -> Option<Exception> {
    let of_client = error.downcast_ref::<Error>();
    let property = error.downcast_ref().or_else(|| of_client?.property_error());
    match property {
        Some(invalid @ (PropertyError::Invalid { .. } | PropertyError::Unresolvable)) => {
            let class = "org.apache.kafka.common.config.ConfigException";
            Some(Exception { class, message: invalid.to_string() })
        }
        // Kafka's clients have no exception for what only Klamm rejects.
        Some(_) => None,
        None => {
            let exception = error.downcast_ref::<Exception>().cloned();
            exception.or_else(|| of_client.map(Exception::from))
        }
    }
}
