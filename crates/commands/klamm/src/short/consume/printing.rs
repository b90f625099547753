//! Prints records as text or as lines of JSON.
//!
//! Invariant: unless the user asks for it, a record never becomes several lines of a pipe. The next
//! program would take those lines for several records.

use std::io::Write;
use std::sync::Arc;

use anyhow::{Result, anyhow, ensure};
use client::{ConsumerRecord, Header};
use record_text::line::{self, Origin, has_line_break};
use record_text::{Content, Field, RegistryError, Subjects, WithSchema};
use terminal::output::Output;
use terminal::words::printable;

use crate::short::moments;

pub(super) struct Printer<'a> {
    pub(super) out: &'a mut dyn Output,
    pub(super) subjects: Option<Arc<Subjects>>,
    pub(super) layout: Layout,
    /// Whether the warning about values that are not decoded has been printed, or is not wanted.
    pub(super) has_explained_schemas: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    Json,
    /// The value, which must fit on one line.
    Value,
    /// The value with any line breaks, as `--format text` requests.
    WholeValue {
        has_warned: bool,
    },
    Verbose,
}

impl Printer<'_> {
    /// Prints a batch. An error includes the number of records that were already printed.
    pub(super) fn print(
        &mut self,
        batch: &[ConsumerRecord],
        partition_count: usize,
    ) -> Result<(), (usize, anyhow::Error)> {
        let (mut text, mut outcome) = (Vec::new(), Ok(()));
        for (index, record) in batch.iter().enumerate() {
            let start = text.len();
            if let Err(error) = self.append_line(record, partition_count, &mut text) {
                text.truncate(start);
                outcome = Err((index, error));
                break;
            }
        }
        let written = match self.out.objects() {
            Some(objects) => objects.print_lines(&text),
            None => self.out.write_all(&text),
        };
        written.and_then(|()| self.out.flush()).map_err(|error| (0, error.into()))?;
        outcome
    }

    fn append_line(
        &mut self,
        record: &ConsumerRecord,
        partition_count: usize,
        text: &mut Vec<u8>,
    ) -> Result<()> {
        let &ConsumerRecord { ref topic, partition, offset, timestamp, .. } = record;
        if self.layout == Layout::Json {
            if self.subjects.is_none() {
                self.explain_schemas(record);
            }
            let partition_count = Some(partition_count);
            let (topic_id, state) = (None, None);
            let origin =
                Origin { topic, topic_id, partition, partition_count, offset, timestamp, state };
            return line::write(&origin, record, self.subjects.as_deref(), text).map_err(undecoded);
        }
        if self.layout == Layout::Verbose {
            write!(text, "{topic}-{partition}@{offset}\t{}\t", moments::text(timestamp))?;
            for Header { key, value } in &record.headers {
                let value = value.as_deref().unwrap_or(b"null");
                self.append(&[key.as_bytes(), b"=", value].concat(), record, text)?;
                text.push(b'\t');
            }
            self.append_field(record, Field::Key, text)?;
            text.push(b'\t');
        }
        self.append_field(record, Field::Value, text)?;
        text.push(b'\n');
        Ok(())
    }

    fn append_field(
        &mut self,
        record: &ConsumerRecord,
        field: Field,
        text: &mut Vec<u8>,
    ) -> Result<()> {
        let decoded = self.subjects.as_ref().map(|it| it.decode(&record.topic, record, field));
        if let Some(WithSchema { json, .. }) = decoded.transpose().map_err(undecoded)?.flatten() {
            return self.append(json.as_bytes(), record, text);
        }
        if field == Field::Value {
            self.explain_schemas(record);
        }
        self.append(record.field(field).unwrap_or(b"null"), record, text)
    }

    fn append(&mut self, bytes: &[u8], record: &ConsumerRecord, text: &mut Vec<u8>) -> Result<()> {
        if self.out.is_terminal() || self.layout == Layout::Verbose && has_line_break(bytes) {
            text.extend_from_slice(printable(bytes).as_bytes());
            return Ok(());
        }
        if has_line_break(bytes) {
            let place = format!("{}@{}", record.topic_partition(), record.offset);
            ensure!(
                self.layout != Layout::Value,
                "the value of {place} has a line break, and would look like several records; pass \
                 --format json or --verbose, or --format text to print it anyway"
            );
            if self.layout == (Layout::WholeValue { has_warned: false }) {
                terminal::warn(format_args!("the value of {place} spans several lines"));
                self.layout = Layout::WholeValue { has_warned: true };
            }
        }
        text.extend_from_slice(bytes);
        Ok(())
    }

    /// A value that has a schema starts with a zero byte and a plausible schema id.
    fn explain_schemas(&mut self, record: &ConsumerRecord) {
        if let Some([0, 0, a, b, c, ..]) = record.value.as_deref()
            && [a, b, c] != [&0; 3]
            && !std::mem::replace(&mut self.has_explained_schemas, true)
        {
            let advice = match self.subjects {
                Some(_) => "the registry has no schema that decodes them",
                None => "pass --schema-registry",
            };
            terminal::warn(format_args!("some values seem to have a schema; {advice}"));
        }
    }
}

fn undecoded(error: RegistryError) -> anyhow::Error {
    anyhow!("{error}; --raw skips the decoding")
}
