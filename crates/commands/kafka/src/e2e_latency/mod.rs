//! `klamm e2e-latency` (`kafka-e2e-latency`): sends records one at a time, reads each record back,
//! and measures the latency.
//!
//! Kafka's tool leaves a consumer group behind. The consumer of this tool joins no group.

mod options;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail};
use client::admin::NewTopic;
use client::consumer::SeekTo;
use client::{Admin, Cluster, Consumer, ConsumerRecord, Record, TopicPartition};
use inspection::failure;
use process::runtime;
use target::{Target, cluster};
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use crate::support::{outcome, producing};

use options::Plan;
pub use options::TOOL;

/// The longest wait for a record.
const POLL: Duration = Duration::from_secs(60);

/// The number of records between two progress reports.
const PROGRESS: usize = 1000;

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(plan) = options::read(call, out)? else {
        return print_version(out);
    };
    let outcome = (|| {
        let target = Target::of_tool(&plan.values, plan.file.as_deref(), [])?;
        runtime::run_beside(measure(&plan, target, out))
    })();
    outcome::report_outcome(outcome, failure::words_of)
}

async fn measure(plan: &Plan, mut target: Target, out: &mut dyn Output) -> Result<()> {
    target.properties.set("linger.ms", "0");
    target.properties.set("acks", plan.acks.as_str());
    let cluster = cluster::connect_until(&target, None).await?;
    if cluster.refresh(&[&plan.topic]).await?.topic(&plan.topic).is_none() {
        create(&plan.topic, &cluster, out).await?;
    }
    let producer = producing::non_transactional(&cluster, &target.properties)?;
    let mut consumer = cluster::consumer(&cluster, &target.properties)?;
    cluster::warn_of_unknown(&target.properties);
    let count = producer.partition_count(&plan.topic).await?;
    consumer.assign((0..count).map(|index| TopicPartition::new(&plan.topic, index)))?;
    let partitions = consumer.assignment();
    partitions.iter().try_for_each(|partition| consumer.seek(partition, SeekTo::End))?;
    // Resolve the end offsets now. A later lookup would skip the first record that is sent.
    for partition in &partitions {
        consumer.position(partition).await?;
    }
    let mut latencies = Vec::new();
    for index in 0..plan.record_count {
        let record = plan.record(index);
        let start = Instant::now();
        producer.send_and_wait(record.clone()).await?;
        let received = next(&mut consumer).await?;
        let elapsed = start.elapsed();
        check(&record, &received)?;
        if index % PROGRESS == 0 {
            let latency_ms = milliseconds(elapsed);
            out.rows([progress(index, latency_ms)], || format!("{index}\t{latency_ms}\n"))?;
            out.flush()?;
        }
        latencies.push(elapsed);
    }
    let summary = Summary::of(latencies);
    out.rows([summary.object()], || summary.text())?;
    producer.close().await?;
    Ok(consumer.close().await?)
}

async fn create(topic: &str, cluster: &Cluster, out: &mut dyn Output) -> Result<()> {
    writeln!(
        out,
        "Topic \"{topic}\" does not exist. Will create topic with 1 partition(s) and replication \
         factor = 1"
    )?;
    let admin = Admin::new(cluster)?;
    failure::first_failure(admin.create_topics(&[NewTopic::new(topic, 1, 1)]).await)
}

/// Polls for the next records, and fails if no record arrives within the timeout.
async fn next(consumer: &mut Consumer) -> Result<Vec<ConsumerRecord>> {
    let records = consumer.poll(POLL).await?;
    if records.is_empty() {
        let ms = POLL.as_millis();
        bail!("poll() timed out before finding a result (timeout:[{ms}ms])");
    }
    Ok(records)
}

/// Checks that the consumer has received exactly the record that was sent.
fn check(sent: &Record, received: &[ConsumerRecord]) -> Result<()> {
    let text =
        |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned();
    let differs = |what, sent: Option<&[u8]>, read: Option<&[u8]>| {
        let (sent, read) = (text(sent), text(read));
        anyhow!("The message {what} read [{read}] did not match the message {what} sent [{sent}]")
    };
    if received[0].value != sent.value {
        let (sent, read) = (sent.value.as_deref(), received[0].value.as_deref());
        return Err(differs("value", sent, read));
    }
    if received[0].key != sent.key {
        let (sent, read) = (sent.key.as_deref(), received[0].key.as_deref());
        return Err(differs("key", sent, read));
    }
    if received[0].headers != sent.headers {
        bail!("Header count mismatch between sent and received messages");
    }
    match received.len() {
        1 => Ok(()),
        count => bail!("Only one result was expected during this test. We found [{count}]"),
    }
}

/// Returns the progress report for one record as JSON.
fn progress(index: usize, latency_ms: f64) -> Object {
    let object = Object::new().with("isSummary", false);
    object.with("record", index).with("latencyMs", latency_ms)
}

struct Summary {
    record_count: usize,
    average_ms: f64,
    /// The 50th, 99th and 99.9th percentile.
    percentiles_ms: [u64; 3],
}

impl Summary {
    fn of(mut latencies: Vec<Duration>) -> Self {
        latencies.sort_unstable();
        let count = latencies.len();
        let total: Duration = latencies.iter().sum();
        let at = |share: f64| {
            let place = (count as f64 * share) as usize;
            let latency = latencies.get(place).map_or(0, Duration::as_millis);
            u64::try_from(latency).unwrap_or(u64::MAX)
        };
        Self {
            record_count: count,
            average_ms: milliseconds(total) / count as f64,
            percentiles_ms: [0.5, 0.99, 0.999].map(at),
        }
    }

    fn text(&self) -> String {
        let average_ms = self.average_ms;
        let [p50, p99, p999] = self.percentiles_ms;
        format!(
            "Avg latency: {average_ms:.4} ms\nPercentiles: 50th = {p50}, 99th = {p99}, 99.9th = \
             {p999}\n"
        )
    }

    fn object(&self) -> Object {
        let [p50, p99, p999] = self.percentiles_ms;
        Object::new()
            .with("isSummary", true)
            .with("recordCount", self.record_count)
            .with("latencyAverageMs", self.average_ms)
            .with("latencyP50Ms", p50)
            .with("latencyP99Ms", p99)
            .with("latencyP999Ms", p999)
    }
}

fn milliseconds(duration: Duration) -> f64 {
    duration.as_nanos() as f64 / 1e6
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latencies_are_summed_up_in_whole_milliseconds() {
        let latencies = (0..1000).rev().map(|index| Duration::from_micros(index * 100 + 50));
        let expected = "Avg latency: 50.0000 ms\nPercentiles: 50th = 50, 99th = 99, 99.9th = 99\n";
        let summary = Summary::of(latencies.collect());
        assert_eq!(summary.text(), expected);
        let expected = "{\"isSummary\":true,\"recordCount\":1000,\"latencyAverageMs\":50.0,\
                        \"latencyP50Ms\":50,\"latencyP99Ms\":99,\"latencyP999Ms\":99}";
        assert_eq!(summary.object().finish(), expected);
    }

    #[test]
    fn another_record_than_the_one_sent_is_an_error() {
        let received = |value: &'static str| ConsumerRecord {
            topic: "t".into(),
            partition: 0,
            offset: 0,
            leader_epoch: None,
            timestamp: -1,
            timestamp_type: client::TimestampType::CreateTime,
            key: None,
            value: Some(value.into()),
            headers: Vec::new(),
        };
        let sent = Record::new("t", "AAA");
        assert!(check(&sent, &[received("AAA")]).is_ok());
        let error = check(&sent, &[received("B")]).unwrap_err().to_string();
        assert!(error.contains("[B]") && error.contains("[AAA]"), "{error}");
        assert!(check(&sent, &[received("AAA"), received("AAA")]).is_err());
    }
}
