//! Reads the JSON input files of Kafka's tools, with those tools' messages for missing fields and
//! wrong types. An error also carries its line and field, which `report_place` prints after
//! Kafka's message.

mod place;

use std::collections::BTreeSet;
use std::fmt;

use anyhow::{Result, anyhow};
use client::TopicPartition;
use java::text_file::NotText;
use serde_json::Value;
use terminal::{Style, complain, text_file};

use place::{Step, field_name, line_of};

#[derive(Debug)]
pub struct Document<'a> {
    text: &'a str,
    value: Value,
}

/// A value in a file, with its path from the root.
#[derive(Debug, Clone)]
pub struct Field<'a> {
    text: &'a str,
    value: &'a Value,
    path: Vec<Step>,
}

/// An error about one value. `Display` shows the message without the place.
#[derive(Debug)]
struct FieldError {
    message: String,
    place: String,
}

/// Reads the text of a file.
///
/// # Errors
/// Fails if the file cannot be read. As in Kafka's tools, the message omits the cause, unless the
/// cause is the file's encoding.
pub fn text(path: &str) -> Result<String> {
    text_file::read(path).map_err(|error| {
        let refusal = format!("Unable to read file {path}");
        match error.downcast_ref::<NotText>() {
            Some(cause) => anyhow!("{refusal}: {cause}"),
            None => anyhow!(refusal),
        }
    })
}

/// Parses the text of a JSON file.
///
/// # Errors
/// Fails if the text is not JSON. The message is `refusal`, followed by the cause and its position.
pub fn parse<'a>(text: &'a str, refusal: &str) -> Result<Document<'a>> {
    let value = serde_json::from_str(text).map_err(|error| anyhow!("{refusal}: {error}"))?;
    Ok(Document { text, value })
}

/// If the error is about a value in a file, prints the value's line and field to standard error.
pub(crate) fn report_place(error: &anyhow::Error) {
    if let Some(FieldError { place, .. }) = error.downcast_ref() {
        complain(&format!("The error is at {place}."), "", Style::Failure);
    }
}

/// Prints the line of the entry for a partition in the array `partitions` of a valid file.
pub(crate) fn report_entry(text: &str, partition: &TopicPartition) {
    let Ok(document) = parse(text, "") else { return };
    let entries = document.root().and_then(|root| root.objects("partitions")).unwrap_or_default();
    if let Some(entry) =
        entries.iter().find(|entry| entry.partition().is_ok_and(|named| named == *partition))
    {
        report_place(&entry.error(""));
    }
}

/// Checks that no two entries name the same partition.
///
/// # Errors
/// The error points to the first duplicate. `message` builds its text from the sorted names of all
/// duplicate partitions.
pub(crate) fn check_unique_partitions(
    entries: &[Field<'_>],
    message: fn(&[String]) -> String,
) -> Result<()> {
    let (mut seen, mut repeated, mut first) = (BTreeSet::new(), BTreeSet::new(), None);
    for entry in entries {
        if let Some(partition) = seen.replace(entry.partition()?) {
            repeated.insert(partition.to_string());
            first.get_or_insert(entry);
        }
    }
    first.map_or(Ok(()), |entry| Err(entry.error(message(&Vec::from_iter(repeated)))))
}

impl Document<'_> {
    /// # Errors
    /// Fails if the root is not an object.
    pub(crate) fn root(&self) -> Result<Field<'_>> {
        Field { text: self.text, value: &self.value, path: Vec::new() }.object()
    }

    /// Returns the root object, whose `version` must be 1 or absent.
    ///
    /// # Errors
    /// Fails if the root is not an object, or has another version.
    pub(crate) fn root_of_version_1(&self) -> Result<Field<'_>> {
        let root = self.root()?;
        if let Some(field) = root.get("version") {
            let version = field.integer()?;
            if version != 1 {
                return Err(field.error(format!("Not supported version field value {version}")));
            }
        }
        Ok(root)
    }
}

impl<'a> Field<'a> {
    /// The field of this name, if this object has it.
    pub fn get(&self, name: &'static str) -> Option<Self> {
        Some(self.child(Step::Key(name), self.value.get(name)?))
    }

    /// # Errors
    /// Fails if this object has no such field.
    pub fn field(&self, name: &'static str) -> Result<Self> {
        self.get(name).ok_or_else(|| self.error(format!("No such field exists: `{name}`")))
    }

    /// Returns the objects in the array `name`, or no objects if the field is missing.
    ///
    /// # Errors
    /// Fails if the field is not an array of objects.
    pub fn objects(&self, name: &'static str) -> Result<Vec<Self>> {
        let elements = self.get(name).map_or(Ok(Vec::new()), |array| array.elements())?;
        elements.into_iter().map(Self::object).collect()
    }

    /// Like [`Self::objects`], for the array that is the only content of a file besides `version`.
    ///
    /// # Errors
    /// Also fails if the array is missing and another field is present, which suggests a typo.
    pub(crate) fn content(&self, name: &'static str) -> Result<Vec<Self>> {
        let mut keys = self.value.as_object().into_iter().flat_map(|object| object.keys());
        if self.get(name).is_none()
            && let Some(unknown) = keys.find(|key| *key != "version")
        {
            let message = format!("Unknown field `{}`; expected `{name}`", unknown.escape_debug());
            return Err(self.error_about(name, &message));
        }
        self.objects(name)
    }

    /// Returns the partition that the fields `topic` and `partition` name.
    ///
    /// # Errors
    /// Fails if either field is missing or has the wrong type.
    pub fn partition(&self) -> Result<TopicPartition> {
        Ok(TopicPartition::new(self.field("topic")?.string()?, self.field("partition")?.integer()?))
    }

    /// # Errors
    /// Fails if the value is not an array.
    pub(crate) fn elements(&self) -> Result<Vec<Self>> {
        let elements = self.value.as_array().ok_or_else(|| self.mismatch("JSON array"))?;
        let elements = elements.iter().enumerate();
        Ok(elements.map(|(index, value)| self.child(Step::Index(index), value)).collect())
    }

    /// # Errors
    /// Fails if the value is not a string.
    pub fn string(&self) -> Result<&'a str> {
        self.value.as_str().ok_or_else(|| self.mismatch("`String` value"))
    }

    /// # Errors
    /// Fails if the value is not a 32-bit integer.
    pub fn integer(&self) -> Result<i32> {
        let number = self.value.as_i64().and_then(|number| i32::try_from(number).ok());
        number.ok_or_else(|| self.mismatch("`Integer` value"))
    }

    /// # Errors
    /// Fails if the value is not a 64-bit integer.
    pub fn long(&self) -> Result<i64> {
        self.value.as_i64().ok_or_else(|| self.mismatch("`Long` value"))
    }

    /// An error about this value.
    pub fn error(&self, message: impl Into<String>) -> anyhow::Error {
        let line = line_of(self.text, &self.path);
        let place = match field_name(&self.path) {
            name if name.is_empty() => format!("line {line}"),
            name => format!("line {line}, field {name}"),
        };
        FieldError { message: message.into(), place }.into()
    }

    /// An error about the field `name` of this object, which may be missing.
    pub(crate) fn error_about(&self, name: &'static str, message: &str) -> anyhow::Error {
        if let Some(field) = self.get(name) {
            return field.error(message);
        }
        let line = line_of(self.text, &self.path);
        let place = format!("line {line}, where field {name} is missing");
        FieldError { message: message.to_owned(), place }.into()
    }

    fn object(self) -> Result<Self> {
        if self.value.is_object() { Ok(self) } else { Err(self.mismatch("JSON object")) }
    }

    fn mismatch(&self, expected: &str) -> anyhow::Error {
        self.error(format!("Expected {expected}, received {}", self.value))
    }

    fn child(&self, step: Step, value: &'a Value) -> Self {
        Self { text: self.text, value, path: [&self.path[..], &[step]].concat() }
    }
}

impl fmt::Display for FieldError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl std::error::Error for FieldError {}

#[cfg(test)]
pub(crate) fn place_of(error: &anyhow::Error) -> &str {
    &error.downcast_ref::<FieldError>().expect("the error is about a value").place
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_read_by_name_and_type() {
        let text = r#"{"topic": "a", "partition": 1, "offset": 5000000000, "more": [{}, {}]}"#;
        let document = parse(text, "").unwrap();
        let root = document.root_of_version_1().unwrap();
        assert_eq!(root.partition().unwrap(), TopicPartition::new("a", 1));
        assert_eq!(root.field("offset").unwrap().long().unwrap(), 5_000_000_000);
        assert_eq!(root.objects("more").unwrap().len(), 2);
        assert_eq!(root.objects("nothing").unwrap().len(), 0);
    }

    #[test]
    fn an_error_has_the_message_of_kafka_and_its_line_and_field() {
        let check = |text: &str, message: &str, place: &str| {
            let read = || {
                for entry in parse(text, "")?.root_of_version_1()?.objects("all")? {
                    entry.partition()?;
                    entry.field("offset")?.long()?;
                }
                anyhow::Ok(())
            };
            let error = read().unwrap_err();
            assert_eq!((error.to_string().as_str(), place_of(&error)), (message, place));
        };
        check("\n[]", "Expected JSON object, received []", "line 2");
        check("{\"version\": 2}", "Not supported version field value 2", "line 1, field version");
        check("{\"all\": {}}", "Expected JSON array, received {}", "line 1, field all");
        let second = |entry: &str| {
            let first = r#"{"topic": "],\"{", "partition": 0, "offset": 1}"#;
            format!("{{\"other\": [[1],\n2], \"all\": [\n{first} ,\n{entry}]}}")
        };
        check(&second("{}"), "No such field exists: `topic`", "line 4, field all[1]");
        let (entry, place) = (second("{\n\"topic\" : 1}"), "line 5, field all[1].topic");
        check(&entry, "Expected `String` value, received 1", place);
        let entry = second(r#"{"topic": "a", "partition": 5000000000}"#);
        let place = "line 4, field all[1].partition";
        check(&entry, "Expected `Integer` value, received 5000000000", place);
        let entry = second(r#"{"topic": "a", "partition": 0, "offset": "1"}"#);
        check(&entry, "Expected `Long` value, received \"1\"", "line 4, field all[1].offset");
    }
}
