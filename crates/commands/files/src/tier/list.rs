//! `klamm tier list`: the partitions in a bucket, with the offsets that a restore would bring back.

use std::process::ExitCode;

use anyhow::Result;
use futures_util::StreamExt;
use process::Control;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::{Cell, Column, Output, Table};

use super::{CONFIG, Partition, TOPIC, TOPIC_ID, URL, open, topics};

pub const CONTROL: Control = Control {
    about: "Lists the partitions in the object store of tiered storage, without a cluster. The end \
            offset is the one after the last uploaded record.",
    options: &[CONFIG, OptionSpec::HELP, TOPIC, TOPIC_ID, URL],
    operand: "",
};

const COLUMNS: [Column; 7] = [
    Column::fitted("topic", "TOPIC"),
    Column::fitted("topicId", "TOPIC-ID"),
    Column::fitted("partition", "PARTITION"),
    Column::fitted("startOffset", "START-OFFSET"),
    Column::fitted("endOffset", "END-OFFSET"),
    Column::fitted("segmentCount", "SEGMENTS"),
    Column::fitted("bytes", "BYTES"),
];

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(values) = CONTROL.read(call, out)? else { return Ok(ExitCode::SUCCESS) };
    let rows = process::runtime::run(async {
        let (bucket, mut rows) = (open(&values)?, Vec::new());
        for topic in topics(&bucket, &values).await? {
            let listings = topic.listings(&bucket).await?;
            let mut partitions = topic.partitions(&bucket, &listings);
            while let Some(partition) = partitions.next().await.transpose()? {
                for problem in partition.problems() {
                    terminal::warn(format_args!("{}: {problem}", partition.name));
                }
                rows.push(row(&partition));
            }
        }
        Ok(rows)
    })?;
    out.table(&Table {
        layout: terminal::output::Layout::HEADED_AT_ONCE,
        columns: COLUMNS.into(),
        rows,
    })?;
    Ok(ExitCode::SUCCESS)
}

fn row(partition: &Partition) -> Vec<Cell> {
    let offsets = partition.history.as_ref().map(|(history, _)| &history.offsets);
    vec![
        Cell::of(partition.name.topic.as_str()),
        Cell::of(partition.name.topic_id.to_string()),
        Cell::of(partition.name.partition),
        Cell::of(offsets.map(|offsets| offsets.start.0)),
        Cell::of(offsets.map(|offsets| offsets.end.0)),
        Cell::of(partition.links().len()),
        Cell::of(partition.links().iter().map(|link| link.segment.size).sum::<u64>()),
    ]
}
