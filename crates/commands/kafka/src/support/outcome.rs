//! Reports the failure of a tool, with Kafka's messages or as JSON.
//!
//! In JSON, `error` has the message, and `exception` has the class that Kafka's clients throw. Both
//! fields are null on success, and `exception` is also null if Kafka has no such exception.

use std::io;
use std::process::ExitCode;

use anyhow::Result;
use client::exception::Exception;
use inspection::failure::{find_exception, words_of};
use terminal::Style;
use terminal::json_line::Object;
use terminal::output::{Cell, Column, Output};

use crate::support::json_fields::JsonFields;
use crate::support::json_file;

/// Returns the failure of a command as JSON.
pub fn failure(error: &anyhow::Error) -> Object {
    match find_exception(error) {
        Some(exception) => Object::new().with_outcome(Some(&exception)),
        None => Object::new().with_error(&format!("{error:#}")),
    }
}

/// The columns for [`outcome_cells`].
pub(crate) const OUTCOME_COLUMNS: [Column; 2] =
    [Column::json_only("error"), Column::json_only("exception")];

/// Returns the cells for the result of an operation: an exception, or `None` for success.
pub(crate) fn outcome_cells(exception: Option<&Exception>) -> [Cell; 2] {
    [
        Cell::of(exception.map(|it| it.message.as_str())),
        Cell::of(exception.map(Exception::qualified_class)),
    ]
}

/// Prints a tool's failure to standard error, formatted by `describe`, and returns the exit code.
///
/// # Errors
/// Returns an I/O error without printing it, because the program reports those for all commands.
pub fn report_outcome(
    outcome: Result<()>,
    describe: impl FnOnce(&anyhow::Error) -> String,
) -> Result<ExitCode> {
    match outcome {
        Ok(()) => Ok(ExitCode::SUCCESS),
        Err(error) if error.is::<io::Error>() => Err(error),
        Err(error) => {
            let text = describe(&error);
            terminal::complain(&text, &text, Style::Failure);
            json_file::report_place(&error);
            Ok(ExitCode::FAILURE)
        }
    }
}

/// Prints a tool's failure to standard output, also logs the failure, and returns the exit code.
/// `command` is the tool's name in the message.
///
/// # Errors
/// Returns an I/O error without printing it.
pub fn print_outcome(outcome: Result<()>, command: &str, out: &mut dyn Output) -> Result<ExitCode> {
    match outcome {
        Ok(()) => Ok(ExitCode::SUCCESS),
        Err(error) if error.is::<io::Error>() => Err(error),
        Err(error) => {
            out.rows([failure(&error)], || {
                let words = words_of(&error);
                format!("Error while executing {command} command : {words}\n")
            })?;
            log(&exception_of(&error));
            Ok(ExitCode::FAILURE)
        }
    }
}

/// Logs an error to standard error, as Kafka's tools do: the message, then the exception.
pub(crate) fn log_error(message: &str, exception: &str) {
    log(&format!("{message}\n{exception}"));
}

fn log(message: &str) {
    terminal::complain(&format!("ERROR {message}"), "ERROR", Style::Failure);
}

/// Formats an error as Kafka's tools log an exception: `class: message`.
pub(crate) fn exception_of(error: &anyhow::Error) -> String {
    match find_exception(error) {
        Some(exception) => exception.with_class(),
        None => format!("{error:#}"),
    }
}

/// Formats an error with its exception class, unless the class is outside Kafka's `errors` package,
/// as the classes for invalid arguments are.
pub(crate) fn message_of(error: &anyhow::Error) -> String {
    match find_exception(error) {
        Some(exception) if exception.class.contains('.') => exception.message,
        _ => exception_of(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_has_its_words_and_the_class_of_an_exception_if_there_is_one() {
        let failure = |error| failure(&error).finish();
        let exception =
            Exception { class: "TopicExistsException", message: "There is one.".to_owned() };
        let class = "org.apache.kafka.common.errors.TopicExistsException";
        let expected = format!(r#"{{"error":"There is one.","exception":"{class}"}}"#);
        assert_eq!(failure(exception.into()), expected);
        let error = anyhow::anyhow!("cause").context("what");
        let expected = r#"{"error":"what: cause","exception":null}"#;
        assert_eq!(failure(error), expected);
        let well = Object::new().with_outcome(None).finish();
        assert_eq!(well, r#"{"error":null,"exception":null}"#);
    }
}
