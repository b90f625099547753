//! `klamm tier verify`: downloads every segment, and checks it as a broker does before it serves
//! it.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use futures_util::{StreamExt, stream};
use process::Control;
use remote_log::TierError;
use remote_log::bucket::{Bucket, Source};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use super::{CONFIG, TOPIC, TOPIC_ID, URL, open, topics};

pub const CONTROL: Control = Control {
    about: "Downloads the segments in the object store of tiered storage, and checks their \
            indexes, checksums and offsets. It needs no cluster, and exits with 1 after a problem.",
    options: &[CONFIG, OptionSpec::HELP, TOPIC, TOPIC_ID, URL],
    operand: "",
};

/// The maximum number of segments that are verified concurrently.
const SEGMENT_COUNT_MAX: usize = 8;

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(values) = CONTROL.read(call, out)? else { return Ok(ExitCode::SUCCESS) };
    process::runtime::run(async {
        let bucket = open(&values)?;
        let (topics, mut segment_count, mut problem_count) =
            (topics(&bucket, &values).await?, 0, 0);
        ensure!(!topics.is_empty(), "the store has no topic below this prefix");
        for topic in topics {
            let listings = topic.listings(&bucket).await?;
            let mut partitions = topic.partitions(&bucket, &listings);
            while let Some(partition) = partitions.next().await.transpose()? {
                let mut problems = partition.problems();
                let checks =
                    stream::iter(partition.links()).map(|it| check(&bucket, partition.source(it)));
                let mut checks = checks.buffered(SEGMENT_COUNT_MAX);
                while let Some(found) = checks.next().await {
                    problems.extend(found?);
                }
                for problem in &problems {
                    let row = partition.object().with("problem", problem.as_str());
                    out.rows([row], || format!("{}: {problem}\n", partition.name))?;
                }
                segment_count += partition.links().len();
                problem_count += problems.len();
            }
        }
        let row =
            Object::new().with("segmentCount", segment_count).with("problemCount", problem_count);
        out.rows([row], || {
            format!("Verified {segment_count} segments; problems: {problem_count}.\n")
        })?;
        Ok(if problem_count == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    })
}

/// Returns the damage that is found in a segment. A failure of the store is an error instead.
async fn check(bucket: &Bucket, source: Source) -> Result<Vec<String>> {
    let damage = |error| match error {
        TierError::Damaged(reason) => Ok(format!("the {} is damaged: {reason}", source.segment)),
        error => Err(error),
    };
    let index = match bucket.index(&source).await {
        Ok(downloaded) => downloaded.index,
        Err(error) => return Ok(vec![damage(error)?]),
    };
    let (mut problems, mut number) = (Vec::new(), 0);
    while number < index.pieces.count() {
        let run = index.pieces.run_of(number);
        problems.extend(bucket.records(&source, &index, &run).await.err().map(damage).transpose()?);
        number = run.end;
    }
    problems.dedup();
    Ok(problems)
}
