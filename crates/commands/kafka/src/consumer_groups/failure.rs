//! Prints errors as Kafka's tool does. That tool includes more or fewer of an error's causes,
//! depending on where the error occurs.

use std::io;

use inspection::failure::Failure;
use terminal::json_line::Object;
use terminal::output::Output;

use crate::support::json_fields::JsonFields;
use crate::support::outcome;

/// Prints the failure of the whole command.
///
/// # Errors
/// Fails if the output cannot be written.
pub(crate) fn print_failure(
    group_type: &str,
    error: &anyhow::Error,
    out: &mut dyn Output,
) -> io::Result<()> {
    let object = match error.downcast_ref::<Failure>() {
        Some(failure) => Object::new().with_outcome(Some(&failure.exception)),
        None => outcome::failure(error),
    };
    out.rows([object], || {
        let cause = outcome::exception_of(error);
        format!("\nError: Executing {group_type} group command failed due to {cause}\n")
    })
}

/// Prints a failure that affects only one group.
///
/// # Errors
/// Fails if the output cannot be written.
pub(crate) fn tell_of_group(group: &str, error: &str, out: &mut dyn Output) -> io::Result<()> {
    let object = Object::new().with("group", group).with_error(error);
    out.rows([object], || format!("\nError: {error}\n"))
}

#[cfg(test)]
mod tests {
    use client::Error;
    use inspection::failure::{execution_failure, plain_failure};
    use protocol::ErrorCode;
    use terminal::output::JsonLines;

    use super::*;

    #[test]
    fn a_failure_is_told_with_its_wrapping_and_is_without_it_in_json() {
        let error = || Error::broker(ErrorCode::NON_EMPTY_GROUP, Some("No."));
        let report = |error: Failure, out: &mut dyn Output| {
            print_failure("consumer", &error.into(), out).unwrap()
        };
        let mut text = Vec::new();
        report(execution_failure(error()), &mut text);
        report(plain_failure(error()), &mut text);
        let class = "org.apache.kafka.common.errors.GroupNotEmptyException";
        let what = "\nError: Executing consumer group command failed due to";
        let expected =
            format!("{what} java.util.concurrent.ExecutionException: {class}: No.\n{what} No.\n");
        assert_eq!(String::from_utf8(text).unwrap(), expected);
        let mut json = Vec::new();
        report(execution_failure(error()), &mut JsonLines::new(&mut json));
        let expected = format!("{{\"error\":\"No.\",\"exception\":\"{class}\"}}\n");
        assert_eq!(String::from_utf8(json).unwrap(), expected);
    }
}
