//! The names of objects: `topics/TOPIC/DIRECTORY/TOPIC+PARTITION+OFFSET.EXTENSION`.
//!
//! Invariants:
//! - The last segment has the original topic, so topics that a transform merges share no name.
//! - Text from a record stays within its segment.

use std::fmt::Write;

use connect_api::data::Value;
use connect_api::sink::SinkRecord;
use connect_api::{Error, Origin, Result};
use object_store::path::Path;

use super::time::{PathFormat, field};

const NAME_BYTES_MAX: usize = 1024;
const INFALLIBLE: &str = "a string accepts any write";

pub(crate) struct Naming {
    /// `topics.dir`
    pub(crate) prefix: String,
    pub(crate) tombstone_directory: String,
    pub(crate) directory_delimiter: String,
    pub(crate) file_delimiter: String,
    pub(crate) offset_width: usize,
    pub(crate) partitioner: Partitioner,
}

pub(crate) enum Partitioner {
    Default,
    Fields(Vec<String>),
    Time(PathFormat),
}

impl Naming {
    /// Writes the record's directory, with a final delimiter. Only a tombstone has no `time_ms`.
    pub(super) fn write_directory(
        &mut self,
        out: &mut String,
        record: &SinkRecord,
        time_ms: Option<i64>,
    ) -> Result<()> {
        let SinkRecord { record, origin } = record;
        let delimiter = self.directory_delimiter.as_str();
        let push = |out: &mut String, directory: &str| {
            if !directory.is_empty() {
                out.extend([directory, delimiter]);
            }
        };
        push(out, &self.prefix);
        write_escaped(out, &record.topic);
        out.push_str(delimiter);
        match (&mut self.partitioner, time_ms) {
            (_, None) => push(out, &self.tombstone_directory),
            (Partitioner::Time(format), Some(time_ms)) => push(out, format.directory(time_ms)?),
            (Partitioner::Default, _) => {
                write!(out, "partition={}{delimiter}", origin.partition).expect(INFALLIBLE)
            }
            (Partitioner::Fields(names), _) => {
                for name in names {
                    write_field(out, name, &record.value.value)?;
                    out.push_str(delimiter);
                }
            }
        }
        Ok(())
    }

    /// The name of the object whose first record is `first`.
    pub(super) fn path(&self, directory: &str, first: &Origin, suffix: &str) -> Result<Path> {
        let Origin { topic, partition, offset, .. } = first;
        let (plus, width) = (&self.file_delimiter, self.offset_width);
        let name = format!("{directory}{topic}{plus}{partition}{plus}{offset:0width$}{suffix}");
        if name.len() > NAME_BYTES_MAX {
            return Err(Error::data(format!("the object's name exceeds {NAME_BYTES_MAX} bytes")));
        }
        Path::parse(name).map_err(|error| Error::data(format!("name the object: {error}")))
    }
}

fn write_field(out: &mut String, name: &str, value: &Value) -> Result<()> {
    write_escaped(out, name);
    out.push('=');
    match field(value, name) {
        Some(Value::String(text)) => write_escaped(out, text),
        Some(
            value @ (Value::Null
            | Value::Boolean(_)
            | Value::Int8(_)
            | Value::Int16(_)
            | Value::Int32(_)
            | Value::Int64(_)),
        ) => write!(out, "{value}").expect(INFALLIBLE),
        Some(value @ Value::Decimal(number)) if number.fractional_digit_count() == 0 => {
            write!(out, "{value}").expect(INFALLIBLE);
        }
        _ => {
            let problem = "is missing, or is not a string, an integer or a boolean";
            return Err(Error::data(format!(
                "the field {name:?} of partition.field.name {problem}"
            )));
        }
    }
    Ok(())
}

/// Escapes in the form that Hive and Spark decode.
fn write_escaped(out: &mut String, text: &str) {
    for character in text.chars() {
        if matches!(character, '/' | '\\' | '%') || character.is_ascii_control() {
            write!(out, "%{:02X}", u32::from(character)).expect(INFALLIBLE);
        } else {
            out.push(character);
        }
    }
}
