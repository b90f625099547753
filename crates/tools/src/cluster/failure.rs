//! Failures in JSON: `error` has the message, and `exception` the class that Kafka's clients throw
//! for it. Both are null on success, and the class where Kafka has none.

use client::exception::Exception;
use terminal::json_line::Object;
use terminal::output::{Cell, Column};

use super::find_exception;
use crate::json_fields::JsonFields;

/// The failure of a command.
pub fn failure(error: &anyhow::Error) -> Object {
    match find_exception(error) {
        Some(exception) => Object::new().with_outcome(Some(&exception)),
        None => Object::new().with_error(&format!("{error:#}")),
    }
}

/// The columns for [`outcome_cells`].
pub(crate) const OUTCOME_COLUMNS: [Column; 2] =
    [Column::json_only("error"), Column::json_only("exception")];

/// The result of an operation: an exception, or none for success.
pub(crate) fn outcome_cells(exception: Option<&Exception>) -> [Cell; 2] {
    [
        Cell::of(exception.map(|it| it.message.as_str())),
        Cell::of(exception.map(Exception::qualified_class)),
    ]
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
