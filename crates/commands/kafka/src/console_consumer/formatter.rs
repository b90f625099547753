//! Formats a record as text: either as the columns of Kafka's `DefaultMessageFormatter`, or as the
//! JSON that Kafka's formatters print for the coordinators' topics.
//!
//! Invariants: a record is printed completely or not at all, and its value is copied only once.

use std::borrow::Cow;
use std::io::{self, Write};

use anyhow::{Error, Result, bail};
use client::{ConsumerRecord, Header, Properties, TimestampType};
use terminal::Style;

use super::coordinated::Coordinated;
use super::deserializer::Deserializer;
use super::json;
use crate::schemas::{self, Decoder, format_of};

#[derive(Debug)]
pub(super) enum Formatter {
    Default(Columns),
    /// Prints columns, and logs each record to standard error.
    Logging(Columns),
    NoOp,
    Coordinator(Coordinated),
}

/// The columns to print, in their order, with their separators and deserializers.
#[derive(Debug)]
pub(super) struct Columns {
    is_timestamp: bool,
    is_partition: bool,
    is_offset: bool,
    is_delivery: bool,
    is_epoch: bool,
    is_headers: bool,
    is_key: bool,
    is_value: bool,
    key_separator: Vec<u8>,
    line_separator: Vec<u8>,
    headers_separator: Vec<u8>,
    null_literal: Vec<u8>,
    key: Option<Deserializer>,
    value: Option<Deserializer>,
    headers: Option<Deserializer>,
    schemas: Decoder,
}

impl Formatter {
    pub(super) const DEFAULT: &str = "org.apache.kafka.tools.consumer.DefaultMessageFormatter";

    /// Creates the formatter that the Java class name selects.
    ///
    /// # Errors
    /// Fails if the class is unknown, or if the properties for the schema registry are invalid.
    pub(super) fn configure(class: &str, properties: &Properties) -> Result<Self> {
        let name = class.strip_prefix("org.apache.kafka.tools.consumer.");
        match name.unwrap_or_default() {
            "DefaultMessageFormatter" => Ok(Self::Default(Columns::configure(properties, false)?)),
            "LoggingMessageFormatter" => Ok(Self::Logging(Columns::configure(properties, false)?)),
            "NoOpMessageFormatter" => Ok(Self::NoOp),
            _ if format_of(class, "Formatter").is_some() => {
                Ok(Self::Default(Columns::configure(properties, true)?))
            }
            name => match Coordinated::find(name) {
                Some(coordinated) => Ok(Self::Coordinator(coordinated)),
                None => bail!("there is no formatter {class}"),
            },
        }
    }

    /// Appends a record to `out`. Only the records of share groups have a `delivery_count`.
    ///
    /// # Errors
    /// Fails with Kafka's exception if the record cannot be deserialized, and leaves `out` as it
    /// was.
    pub(super) fn write(
        &self,
        record: &ConsumerRecord,
        delivery_count: Option<i16>,
        out: &mut Vec<u8>,
    ) -> Result<()> {
        let columns = match self {
            Self::NoOp => return Ok(()),
            Self::Coordinator(coordinated) => return coordinated.write(record, out),
            Self::Default(columns) | Self::Logging(columns) => columns,
        };
        let before = out.len();
        if let Err(message) = columns.write(&*columns.decoded(record)?, delivery_count, out) {
            out.truncate(before);
            return Err(unreadable(&message));
        }
        self.log(record);
        Ok(())
    }

    /// Appends a record to `out` as one line of JSON. The object has all fields, regardless of
    /// which columns are selected.
    ///
    /// # Errors
    /// Fails with Kafka's exception if the record cannot be deserialized.
    pub(super) fn write_json(
        &self,
        record: &ConsumerRecord,
        delivery_count: Option<i16>,
        out: &mut Vec<u8>,
    ) -> Result<()> {
        let object = match self {
            Self::NoOp => return Ok(()),
            Self::Coordinator(coordinated) => {
                let Some((key, value)) = coordinated.read(record)? else {
                    return Ok(());
                };
                let object = json::place(record).with_json("key", &key.to_string());
                object.with_json("value", &value.to_string())
            }
            Self::Default(columns) | Self::Logging(columns) => {
                let deserializers = [columns.headers, columns.key, columns.value];
                json::object(&*columns.decoded(record)?, deserializers)
                    .map_err(|message| unreadable(&message))?
            }
        };
        let object = match delivery_count {
            Some(count) => object.with("deliveryCount", count),
            None => object,
        };
        self.log(record);
        // Writing to memory cannot fail.
        let _ = writeln!(out, "{}", object.finish());
        Ok(())
    }

    /// Logs a record to standard error, if the formatter does that.
    fn log(&self, record: &ConsumerRecord) {
        if matches!(self, Self::Logging(_)) {
            let _ = writeln!(io::stderr(), "INFO {}", log_line(record));
        }
    }
}

fn unreadable(message: &str) -> Error {
    let class = "org.apache.kafka.common.errors.SerializationException";
    Error::msg(format!("{class}: {message}"))
}

fn log_line(record: &ConsumerRecord) -> String {
    let timestamp = format!("{}:{}, ", type_of(record), record.timestamp);
    let key = match &record.key {
        None => "null ".to_owned(),
        Some(key) => format!("{}, ", String::from_utf8_lossy(key)),
    };
    let value = record.value.as_deref().unwrap_or(b"null");
    let value = String::from_utf8_lossy(value);
    format!("{timestamp}key:{key}value:{value}")
}

impl Columns {
    /// If `uses_registry` is true, a key or value without a deserializer is decoded with a schema.
    fn configure(properties: &Properties, uses_registry: bool) -> Result<Self> {
        let is_on = |name, default| {
            let value = properties.get(name);
            value.map_or(default, |value| value.trim().eq_ignore_ascii_case("true"))
        };
        let bytes =
            |name, default: &str| properties.get(name).unwrap_or(default).as_bytes().to_vec();
        let (is_key, is_value) = (is_on("print.key", false), is_on("print.value", true));
        let has_schema = |part| schemas::has_schema(properties, part, uses_registry);
        Ok(Self {
            is_timestamp: is_on("print.timestamp", false),
            is_partition: is_on("print.partition", false),
            is_offset: is_on("print.offset", false),
            is_delivery: is_on("print.delivery", false),
            is_epoch: is_on("print.epoch", false),
            is_headers: is_on("print.headers", false),
            is_key,
            is_value,
            key_separator: bytes("key.separator", "\t"),
            line_separator: bytes("line.separator", "\n"),
            headers_separator: bytes("headers.separator", ","),
            null_literal: bytes("null.literal", "null"),
            key: deserializer(properties, "key.deserializer"),
            value: deserializer(properties, "value.deserializer"),
            headers: deserializer(properties, "headers.deserializer"),
            schemas: Decoder::configure(
                properties,
                is_key && has_schema("key"),
                is_value && has_schema("value"),
            )?,
        })
    }

    /// Decodes the key and value with their schemas. A failure of the registry keeps its error
    /// type, because the caller must not blame the record for that failure.
    fn decoded<'a>(&self, record: &'a ConsumerRecord) -> Result<Cow<'a, ConsumerRecord>> {
        self.schemas.decode(record).map_err(|error| {
            if schemas::is_registry_failure(&error) {
                return error;
            }
            let (partition, offset) = (record.topic_partition(), record.offset);
            unreadable(&format!("offset {offset} of {partition}: {error}"))
        })
    }

    fn write(
        &self,
        record: &ConsumerRecord,
        delivery_count: Option<i16>,
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        let mut line = Line { columns: self, out, is_begun: false };
        if self.is_timestamp {
            let text = format_args!("{}:{}", type_of(record), record.timestamp);
            line.begin().show(text);
        }
        if self.is_partition {
            line.begin().show(format_args!("Partition:{}", record.partition));
        }
        if self.is_offset {
            line.begin().show(format_args!("Offset:{}", record.offset));
        }
        if self.is_delivery {
            match delivery_count {
                Some(count) => line.begin().show(format_args!("Delivery:{count}")),
                None => line.begin().show(format_args!("Delivery:NOT_PRESENT")),
            }
        }
        if self.is_epoch {
            // Kafka's tool also prints NOT_PRESENT for every record.
            line.begin().show(format_args!("Epoch:NOT_PRESENT"));
        }
        if self.is_headers {
            line.begin().headers(record)?;
        }
        if self.is_key {
            line.begin().field(record.key.as_deref(), self.key)?;
        }
        if self.is_value {
            line.begin().field(record.value.as_deref(), self.value)?;
        }
        if line.is_begun {
            out.extend_from_slice(&self.line_separator);
        }
        Ok(())
    }
}

/// Returns the deserializer that the property `name` selects. If the class is unknown, prints an
/// error and returns `None`, so that the bytes are printed unchanged.
fn deserializer(properties: &Properties, name: &str) -> Option<Deserializer> {
    let class = properties.get(name).filter(|class| !schemas::is_deserializer(class))?;
    let deserializer = Deserializer::of_class(class);
    if deserializer.is_none() {
        let error = format!("ERROR Unable to instantiate a deserializer from {class}");
        terminal::complain(&error, "ERROR", Style::Failure);
    }
    deserializer
}

pub(super) fn type_of(record: &ConsumerRecord) -> &'static str {
    match record.timestamp_type {
        TimestampType::LogAppendTime => "LogAppendTime",
        _ => "CreateTime",
    }
}

struct Line<'a> {
    columns: &'a Columns,
    out: &'a mut Vec<u8>,
    is_begun: bool,
}

impl Line<'_> {
    /// Starts a column, and writes the separator unless the column is the first.
    fn begin(&mut self) -> &mut Self {
        if self.is_begun {
            self.out.extend_from_slice(&self.columns.key_separator);
        }
        self.is_begun = true;
        self
    }

    fn show(&mut self, text: std::fmt::Arguments<'_>) {
        // Writing to memory cannot fail.
        let _ = self.out.write_fmt(text);
    }

    fn headers(&mut self, record: &ConsumerRecord) -> Result<(), String> {
        if record.headers.is_empty() {
            self.out.extend_from_slice(b"NO_HEADERS");
        }
        for (index, Header { key, value }) in record.headers.iter().enumerate() {
            if index > 0 {
                self.out.extend_from_slice(&self.columns.headers_separator);
            }
            self.show(format_args!("{key}:"));
            self.field(value.as_deref(), self.columns.headers)?;
        }
        Ok(())
    }

    /// Writes a field. As in Kafka, null becomes `null.literal`, which is then deserialized too.
    fn field(
        &mut self,
        bytes: Option<&[u8]>,
        deserializer: Option<Deserializer>,
    ) -> Result<(), String> {
        let bytes = bytes.unwrap_or(&self.columns.null_literal);
        match deserializer {
            Some(deserializer) => deserializer.write(bytes, self.out),
            None => {
                self.out.extend_from_slice(bytes);
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::test_record;

    fn record() -> ConsumerRecord {
        let mut record = test_record(2, 7);
        (record.key, record.value) = (Some("k".into()), Some("v".into()));
        record.timestamp = 5;
        let header = |key: &str, value| Header { key: key.to_owned(), value };
        record.headers = vec![header("h", Some("1".into())), header("i", None)];
        record
    }

    fn printed(pairs: &[(&str, &str)], record: &ConsumerRecord) -> Result<String> {
        let properties = Properties::from_iter(pairs.iter().copied());
        let formatter = Formatter::configure(Formatter::DEFAULT, &properties)?;
        let mut out = b"before|".to_vec();
        let written = formatter.write(record, None, &mut out);
        let text = String::from_utf8(out).unwrap();
        written.map(|()| text.strip_prefix("before|").unwrap().to_owned())
    }

    const LONG: &str = "org.apache.kafka.common.serialization.LongDeserializer";

    #[test]
    fn columns_come_in_kafkas_order() {
        let check = |pairs: &[(&str, &str)], expected: &str| {
            assert_eq!(printed(pairs, &record()).unwrap(), expected);
        };
        check(&[], "v\n");
        let all = [
            ("print.timestamp", "true"),
            ("print.key", "TRUE "),
            ("print.offset", "true"),
            ("print.partition", "true"),
            ("print.headers", "true"),
            ("print.delivery", "true"),
            ("print.epoch", "true"),
        ];
        check(
            &all,
            "CreateTime:5\tPartition:2\tOffset:7\tDelivery:NOT_PRESENT\tEpoch:NOT_PRESENT\
             \th:1,i:null\tk\tv\n",
        );
        let only_key = [("print.value", "false"), ("print.key", "true")];
        check(&only_key, "k\n");
        check(&[("print.value", "no")], "");
    }

    #[test]
    fn separators_and_the_literal_of_null_can_be_chosen() {
        let pairs = [
            ("print.headers", "true"),
            ("print.key", "true"),
            ("key.separator", " | "),
            ("line.separator", ";"),
            ("headers.separator", "&"),
            ("null.literal", "-"),
        ];
        let mut record = record();
        record.value = None;
        assert_eq!(printed(&pairs, &record).unwrap(), "h:1&i:- | k | -;");
        record.headers.clear();
        assert_eq!(printed(&pairs, &record).unwrap(), "NO_HEADERS | k | -;");
    }

    #[test]
    fn what_a_deserializer_does_not_take_is_not_printed_at_all() {
        let pairs = [("print.key", "true"), ("value.deserializer", LONG)];
        let error = printed(&pairs, &record()).unwrap_err();
        assert_eq!(
            error.to_string(),
            "org.apache.kafka.common.errors.SerializationException: Size of data received by \
             LongDeserializer is not 8"
        );
        let mut record = record();
        record.value = Some(9_i64.to_be_bytes().to_vec().into());
        assert_eq!(printed(&pairs, &record).unwrap(), "k\t9\n");
    }

    #[test]
    fn a_record_is_logged_as_kafka_logs_it() {
        let mut record = record();
        assert_eq!(log_line(&record), "CreateTime:5, key:k, value:v");
        (record.key, record.value) = (None, None);
        assert_eq!(log_line(&record), "CreateTime:5, key:null value:null");
    }
}
