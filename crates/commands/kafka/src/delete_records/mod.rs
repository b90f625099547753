//! `klamm delete-records` (`kafka-delete-records`): deletes the records of partitions below the
//! offsets that a JSON file specifies.

mod offsets;

use std::collections::BTreeMap;
use std::process::ExitCode;

use anyhow::Result;
use client::TopicPartition;
use client::exception::Exception;
use inspection::failure;
use process::runtime;
use protocol::Collect;
use serde_json::Value;
use target::cluster::{self, FirstCall};
use terminal::Style;
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, print_version};
use terminal::call::Call;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use crate::support::single_value::SingleValue;
use crate::support::{json_file, outcome};

pub const TOOL: Tool = Tool {
    about: "Deletes the records of partitions below given offsets.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER,
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::HELP,
        OptionSpec::required(
            "offset-json-file",
            "FILE",
            "The offsets, as JSON: {\"partitions\": [{\"topic\": \"payments\", \"partition\": 0, \
             \"offset\": 100}], \"version\": 1}. Records below the offset are deleted; -1 stands \
             for the high watermark.",
        ),
        OptionSpec::VERSION,
    ],
};

/// The new log start offset of a partition, or the reason why nothing was deleted.
type Outcome = Result<i64, Exception>;

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or an I/O error. Other failures are printed as in Kafka's tool.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    outcome::report_outcome(delete(&parsed, out), failure::words_of)
}

fn delete(parsed: &Parsed, out: &mut dyn Output) -> Result<()> {
    let target = parsed.target()?;
    let path = parsed.single("offset-json-file")?.unwrap_or_default();
    let offsets = offsets::parse(&json_file::text(path)?)?;
    out.heading("Executing records delete operation")?;
    runtime::run(async {
        let first = FirstCall::new("deleteRecords");
        let admin = cluster::admin(&target, first).await?;
        let outcomes = admin.delete_records(&offsets).await.into_iter();
        let outcomes = outcomes.map(|(key, it)| (key, it.map_err(Exception::from))).collect_map();
        out.heading("Records delete operation completed:")?;
        Ok(out.table(&table(&outcomes))?)
    })
}

fn table(outcomes: &BTreeMap<TopicPartition, Outcome>) -> Table {
    const PLAIN: Width = Width::Fixed(0);
    let rows = outcomes.iter().map(|(partition, outcome)| {
        let TopicPartition { topic, partition: id } = partition;
        let (low_watermark, failure) = match outcome {
            Ok(offset) => (Cell::of(*offset), Cell::without_text(Value::Null)),
            Err(exception) => {
                let failure = Cell::of(exception.with_class()).mark(Style::Failure, true);
                (Cell::without_text(Value::Null), failure)
            }
        };
        let [error, class] = outcome::outcome_cells(outcome.as_ref().err());
        vec![
            Cell::of(topic.as_str()),
            Cell::of(*id),
            Cell::of(partition.to_string()),
            low_watermark,
            failure,
            error,
            class,
        ]
    });
    let [error, class] = outcome::OUTCOME_COLUMNS;
    Table {
        layout: Layout::Labelled { before: "", separator: "\t", wraps: true },
        columns: vec![
            Column::json_only("topic"),
            Column::json_only("partition"),
            Column::text_only("partition", PLAIN),
            Column::new("lowWatermark", "low_watermark", PLAIN),
            Column::text_only("error", PLAIN),
            error,
            class,
        ],
        rows: rows.collect(),
    }
}

#[cfg(test)]
mod tests {
    use terminal::json_line::Object;

    use super::*;

    #[test]
    fn each_partition_has_a_line_with_its_first_offset_or_what_went_wrong() {
        let out_of_range =
            Exception { class: "OffsetOutOfRangeException", message: "Too far.".to_owned() };
        let outcomes = BTreeMap::from([
            (TopicPartition::new("b", 0), Err(out_of_range)),
            (TopicPartition::new("a", 1), Ok(52)),
        ]);
        let expected = "partition: a-1\tlow_watermark: 52\n\
                        partition: b-0\terror: org.apache.kafka.common.errors.\
                        OffsetOutOfRangeException: Too far.\n";
        let table = table(&outcomes);
        assert_eq!(table.text(), expected);
        let objects: Vec<_> = table.objects().map(Object::finish).collect();
        let expected = [
            r#"{"topic":"a","partition":1,"lowWatermark":52,"error":null,"exception":null}"#
                .to_owned(),
            r#"{"topic":"b","partition":0,"lowWatermark":null,"error":"Too far.","#.to_owned()
                + r#""exception":"org.apache.kafka.common.errors.OffsetOutOfRangeException"}"#,
        ];
        assert_eq!(objects, expected);
    }
}
