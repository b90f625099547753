//! `klamm tier read`: prints the records of a topic from the bucket.
//!
//! Invariant: the command prints all records in order, or fails at the first unreadable record.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use process::Control;
use protocol::compression::Decompressor;
use protocol::ids::Offset;
use protocol::records::{BatchHeader, INFLATED_BYTES_MAX, RecordView, StoredBatches};
use record_text::line::{self, Origin, has_line_break};
use remote_log::bucket::Bucket;
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::output::{Output, with_buffer};
use tier::Link;

use super::{CONFIG, Partition, TOPIC_ID, URL, check_unique, open, topics};

pub const CONTROL: Control = Control {
    about: "Prints the values of a topic's records from the object store of tiered storage, one \
            partition after the other, without a cluster. --output json prints whole records.",
    options: &[
        CONFIG,
        OptionSpec::HELP,
        OptionSpec::optional(
            "isolation-level",
            "LEVEL",
            "read_committed skips aborted transactions, and those that are open at the end of the \
             store. Default: read_uncommitted.",
        ),
        OptionSpec::optional("max-messages", "COUNT", "Stop after this many records."),
        OptionSpec::optional("offset", "OFFSET", "Begin at this offset. Default: the first."),
        OptionSpec::optional("partition", "PARTITION", "Only this partition."),
        OptionSpec::required("topic", "TOPIC", "The topic."),
        TOPIC_ID,
        URL,
    ],
    operand: "",
};

struct Reader<'a> {
    bucket: &'a Bucket,
    out: &'a mut dyn Output,
    start: Offset,
    is_committed: bool,
    left_count: u64,
    partition_count: Option<usize>,
    /// The last offsets of the transactions to skip, by producer id and first offset.
    skipped: BTreeMap<(i64, Offset), Offset>,
}

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(values) = CONTROL.read(call, out)? else { return Ok(ExitCode::SUCCESS) };
    let is_committed = match values.last("isolation-level") {
        None | Some("read_uncommitted") => false,
        Some("read_committed") => true,
        Some(other) => {
            bail!("--isolation-level takes read_committed or read_uncommitted, not `{other}`")
        }
    };
    ensure!(values.has("topic"), "--topic is missing");
    let (start, only) =
        (Offset(number(&values, "offset")?.unwrap_or(0)), number(&values, "partition")?);
    let left_count = number(&values, "max-messages")?.map_or(u64::MAX, i64::unsigned_abs);
    let mut out = with_buffer(out);
    let read = process::runtime::run(async {
        let bucket = &open(&values)?;
        let topics = topics(bucket, &values).await?;
        check_unique(&topics)?;
        let mut listings = topics[0].listings(bucket).await?;
        listings.retain(|index, _| only.is_none_or(|only| only == i64::from(*index)));
        ensure!(!listings.is_empty(), "the store has no segment of that partition");
        let skipped = BTreeMap::new();
        let partition_count =
            topics[0].noted_partition_count().and_then(|count| count.try_into().ok());
        let mut reader = Reader {
            bucket,
            out: &mut *out,
            start,
            is_committed,
            left_count,
            partition_count,
            skipped,
        };
        for (index, listing) in listings {
            let partition = topics[0].partition(bucket, index, &listing).await?;
            let read = reader.read(&partition).await;
            if read.with_context(|| format!("read {}", partition.name))?.is_break() {
                break;
            }
        }
        Ok(ExitCode::SUCCESS)
    });
    out.flush()?;
    read
}

fn number(values: &Values, name: &str) -> Result<Option<i64>> {
    let parse = |text: &str| {
        let number = text.parse().ok().filter(|number| *number >= 0);
        number.with_context(|| format!("--{name} takes a number from 0 on, not `{text}`"))
    };
    values.last(name).map(parse).transpose()
}

impl Reader<'_> {
    async fn read(&mut self, partition: &Partition) -> Result<ControlFlow<()>> {
        let first = partition.links().partition_point(|link| link.offsets.end <= self.start);
        let links = &partition.links()[first..];
        if self.is_committed {
            self.find_skipped(partition, links).await?;
        }
        let mut next =
            partition.links().first().map_or(self.start, |it| it.offsets.start.max(self.start));
        for link in links {
            let start = link.offsets.start;
            ensure!(
                start <= next,
                "no segment has the offsets from {next} on; --offset {start} skips them"
            );
            if self.read_segment(partition, link).await?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
            next = link.offsets.end;
        }
        partition.faults.first().map_or(Ok(ControlFlow::Continue(())), |fault| bail!("{fault}"))
    }

    /// Collects the aborted and open transactions first, because the marker of a transaction may be
    /// in any later segment.
    async fn find_skipped(&mut self, partition: &Partition, links: &[Link]) -> Result<()> {
        self.skipped.clear();
        self.skipped
            .extend(partition.open_transactions().into_iter().map(|it| (it, Offset(i64::MAX))));
        for link in links.iter().filter(|link| link.segment.has_aborts) {
            let index = self.bucket.index(&partition.source(link)).await?.index;
            let own = index.aborted.entries().iter().filter(|it| it.last_offset < link.offsets.end);
            self.skipped
                .extend(own.map(|it| ((it.producer_id.0, it.first_offset), it.last_offset)));
        }
        Ok(())
    }

    async fn read_segment(
        &mut self,
        partition: &Partition,
        link: &Link,
    ) -> Result<ControlFlow<()>> {
        let (source, mut decompressor) = (partition.source(link), Decompressor::new());
        let index = self.bucket.index(&source).await?.index;
        let offsets = link.offsets.start.max(self.start).0..link.offsets.end.0;
        let mut number = index.pieces.first_with(Offset(offsets.start));
        while number < index.pieces.count() && self.left_count > 0 {
            let numbers = number..index.pieces.run_of(number).end;
            let (_, bytes) = self.bucket.records(&source, &index, &numbers).await?;
            for batch in StoredBatches::new(&bytes, link.segment.offsets.start.0) {
                let batch = batch?;
                if self.is_skipped(batch.header()) {
                    continue;
                }
                for record in batch.records(&mut decompressor, INFLATED_BYTES_MAX)? {
                    let record = record?;
                    if offsets.contains(&record.offset) && self.left_count > 0 {
                        self.print(partition, &record)?;
                        self.left_count -= 1;
                    }
                }
            }
            number = numbers.end;
        }
        Ok(if self.left_count == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    fn is_skipped(&self, header: &BatchHeader) -> bool {
        let (id, offset) = (header.producer_id, Offset(header.base_offset));
        let begun = self.skipped.range((id, Offset::ZERO)..=(id, offset)).next_back();
        header.attributes.is_control()
            || header.attributes.is_transactional()
                && begun.is_some_and(|(_, last)| offset <= *last)
    }

    fn print(&mut self, partition: &Partition, record: &RecordView<'_>) -> Result<()> {
        let (name, value) = (&partition.name, record.value.unwrap_or(b"null"));
        let Some(objects) = self.out.objects() else {
            ensure!(
                self.out.is_terminal() || !has_line_break(value),
                "the value at offset {} has a line break, and would look like several records; \
                 pass --output json",
                record.offset
            );
            self.out.write_all(value)?;
            return Ok(self.out.write_all(b"\n")?);
        };
        let origin = Origin {
            topic: name.topic.as_str(),
            topic_id: Some(&name.topic_id.to_string()),
            partition: name.partition,
            partition_count: self.partition_count,
            offset: record.offset,
            timestamp: record.timestamp_ms,
            state: None,
        };
        let mut text = Vec::new();
        line::write(&origin, record, None, &mut text)?;
        Ok(objects.print_lines(&text)?)
    }
}
