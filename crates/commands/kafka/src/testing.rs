//! Helpers for the tests of several tools.

use anyhow::Result;
use client::ConsumerRecord;
use terminal::arguments::Values;
use terminal::arguments::argparse::{Parsed, Subcommand};
use terminal::output::Output;

/// Splits a command line at whitespace. Quotes are not supported.
pub(crate) fn words(line: &str) -> Vec<String> {
    line.split_whitespace().map(str::to_owned).collect()
}

/// Parses a command line, and panics if the tool rejects it.
pub(crate) fn values_of(tool: &'static Subcommand, line: &str) -> Values {
    match tool.parse("tool", &words(line)) {
        Ok(Parsed::Run { values, .. }) => values,
        other => panic!("{line}: {other:?}"),
    }
}

/// Runs `print`, and returns its output or its error message.
pub(crate) fn printed(print: impl FnOnce(&mut dyn Output) -> Result<()>) -> String {
    let mut out = Vec::new();
    match print(&mut out) {
        Ok(()) => String::from_utf8(out).unwrap(),
        Err(error) => error.to_string(),
    }
}

/// An empty record of the topic `t`.
pub(crate) fn test_record(partition: i32, offset: i64) -> ConsumerRecord {
    ConsumerRecord {
        topic: "t".into(),
        partition,
        offset,
        leader_epoch: None,
        timestamp: -1,
        timestamp_type: client::TimestampType::CreateTime,
        key: None,
        value: None,
        headers: Vec::new(),
    }
}
