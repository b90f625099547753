//! Estimates the copied bytes, rate and time left of reassignments by sampling replica sizes.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use anyhow::Result;
use inspection::administration::Administration;
use inspection::{Destination, Topology, Transfer, measure_transfers};
use terminal::measures::{bytes, duration};
use terminal::output::{Cell, Column, Layout, Output, Table};
use tokio::time::{Instant, sleep};

/// The time between the two samples of a table, which allows for the bursts of throttled fetches.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(1500);
/// The time over which a meter averages the rate.
const WINDOW: Duration = Duration::from_secs(30);

/// The sizes of new replicas. A size is `None` if a broker does not respond.
pub(super) type Sample = BTreeMap<Destination, Option<Transfer>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Estimate {
    pub(super) transfer: Transfer,
    /// `None` before the second sample.
    pub(super) bytes_per_second: Option<u64>,
    /// `None` unless the copy is catching up with its source, to which producers may be writing.
    pub(super) seconds_left: Option<u64>,
}

/// The overall progress of replicas that finish one after the other.
#[derive(Debug, Default)]
pub(super) struct Meter {
    /// The last measurement of each replica that is still being copied.
    running: BTreeMap<Destination, Transfer>,
    finished_bytes: u64,
    /// The overall progress within the window, oldest first.
    history: VecDeque<(Instant, Transfer)>,
}

/// Measures these replicas. The sample is empty on a connection to controllers, which lack sizes.
pub(super) async fn sample(cluster: &Administration, destinations: Vec<Destination>) -> Sample {
    let Some(probe) = cluster.probe().filter(|_| !destinations.is_empty()) else {
        return Sample::new();
    };
    let topology = match probe.responding_broker().await {
        Some(address) => Topology::collect(&probe, &address).await.unwrap_or_default(),
        None => Topology::default(),
    };
    measure_transfers(&probe, &topology, destinations).await
}

/// Prints a row for each of these replicas and their total, if the output is a terminal.
///
/// # Errors
/// Fails if the output cannot be written.
pub(super) async fn print_at_terminal(
    cluster: &Administration,
    destinations: Vec<Destination>,
    out: &mut dyn Output,
) -> Result<()> {
    if !out.is_terminal() {
        return Ok(());
    }
    let first = sample(cluster, destinations.clone()).await;
    if first.is_empty() {
        return Ok(());
    }
    let start = Instant::now();
    sleep(SAMPLE_INTERVAL).await;
    let second = sample(cluster, destinations).await;
    let elapsed = start.elapsed();
    out.table(&table(&first, &second, elapsed))?;
    let [earlier, later] = [first, second].map(|sample| Transfer::sum(sample.values()));
    Ok(writeln!(out, "Total: {}", Estimate::between(earlier, later, elapsed).text())?)
}

fn table(first: &Sample, second: &Sample, elapsed: Duration) -> Table {
    let rows = first.iter().zip(second.values()).map(|((destination, earlier), later)| {
        let estimate = earlier.zip(*later).map(|(from, to)| Estimate::between(from, to, elapsed));
        let texts = [
            later.map(|it| bytes(it.copied_bytes)),
            later.map(|it| bytes(it.total_bytes)),
            estimate.and_then(|it| it.bytes_per_second).map(|rate| bytes(rate) + "/s"),
            estimate.and_then(|it| it.seconds_left).map(duration),
        ];
        let figures = texts.map(Cell::of);
        let names = [Cell::of(destination.partition.to_string()), Cell::of(destination.broker)];
        names.into_iter().chain(figures).collect()
    });
    let headings = ["PARTITION", "TO-BROKER", "COPIED", "TOTAL", "RATE", "TIME-LEFT"];
    let columns = headings.map(|heading| Column::fitted("", heading)).to_vec();
    Table { layout: Layout::HEADED, columns, rows: rows.collect() }
}

impl Meter {
    /// Adds a sample. A replica that the sample no longer lists counts as finished.
    pub(super) fn record(&mut self, now: Instant, sample: Sample) -> Estimate {
        let finished = self.running.extract_if(.., |replica, _| !sample.contains_key(replica));
        self.finished_bytes += finished.map(|(_, transfer)| transfer.total_bytes).sum::<u64>();
        self.running.extend(sample.into_iter().filter_map(|(replica, it)| Some((replica, it?))));
        let sum = |part: fn(&Transfer) -> u64| {
            self.running.values().map(part).fold(self.finished_bytes, u64::saturating_add)
        };
        let overall = Transfer {
            copied_bytes: sum(|it| it.copied_bytes),
            total_bytes: sum(|it| it.total_bytes),
        };
        while self.history.len() > 1 && now - self.history[0].0 > WINDOW {
            self.history.pop_front();
        }
        self.history.push_back((now, overall));
        let (then, earlier) = self.history[0];
        Estimate::between(earlier, overall, now - then)
    }
}

impl Estimate {
    fn between(earlier: Transfer, later: Transfer, elapsed: Duration) -> Self {
        let left = |transfer: Transfer| transfer.total_bytes - transfer.copied_bytes;
        let copied = later.copied_bytes.saturating_sub(earlier.copied_bytes);
        let gained = left(earlier).saturating_sub(left(later));
        let seconds = elapsed.as_secs_f64();
        let seconds_left = || (left(later) as f64 * seconds / gained as f64).ceil() as u64;
        Self {
            transfer: later,
            bytes_per_second: (seconds > 0.0).then(|| (copied as f64 / seconds) as u64),
            seconds_left: (gained > 0).then(seconds_left),
        }
    }

    /// Formats the estimate, as in `1.0 GiB of 4.0 GiB (25 %), 50.0 MiB/s, 1 min 2 s left`.
    pub(super) fn text(&self) -> String {
        let Transfer { copied_bytes, total_bytes } = self.transfer;
        let mut text = format!("{} of {}", bytes(copied_bytes), bytes(total_bytes));
        if let Some(percent) = copied_bytes.saturating_mul(100).checked_div(total_bytes) {
            text.push_str(&format!(" ({percent} %)"));
        }
        if let Some(rate) = self.bytes_per_second {
            text.push_str(&format!(", {}/s", bytes(rate)));
        }
        if let Some(seconds) = self.seconds_left {
            text.push_str(&format!(", {} left", duration(seconds)));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use client::TopicPartition;

    use super::*;

    const MIB: u64 = 1 << 20;

    /// Partitions of the topic `t` that move to broker 4, with the MiB copied and in total.
    fn sample_of(replicas: &[(i32, Option<(u64, u64)>)]) -> Sample {
        let replicas = replicas.iter().map(|(index, sizes)| {
            let partition = TopicPartition::new("t", *index);
            let transfer = sizes.map(|(copied, total)| Transfer {
                copied_bytes: copied * MIB,
                total_bytes: total * MIB,
            });
            (Destination { partition, broker: 4, is_local: false }, transfer)
        });
        replicas.collect()
    }

    #[test]
    fn the_total_includes_replicas_that_have_finished_or_do_not_respond() {
        let (mut meter, start) = (Meter::default(), Instant::now());
        let mut check = |seconds, replicas: &[_], expected: &str| {
            let estimate = meter.record(start + Duration::from_secs(seconds), sample_of(replicas));
            assert_eq!(estimate.text(), expected);
        };
        check(0, &[(0, Some((0, 10))), (1, Some((0, 90)))], "0 B of 100.0 MiB (0 %)");
        check(10, &[(1, Some((10, 90)))], "20.0 MiB of 100.0 MiB (20 %), 2.0 MiB/s, 40 s left");
        check(20, &[(1, None)], "20.0 MiB of 100.0 MiB (20 %), 1.0 MiB/s, 1 min 20 s left");
        check(60, &[(1, Some((10, 90)))], "20.0 MiB of 100.0 MiB (20 %), 0 B/s");
    }

    #[test]
    fn a_copy_that_is_slower_than_the_producers_has_no_time_left() {
        let first = sample_of(&[(0, Some((10, 40))), (1, Some((0, 10))), (2, None)]);
        let second = sample_of(&[(0, Some((12, 40))), (1, Some((2, 14))), (2, None)]);
        let text = table(&first, &second, Duration::from_secs(2)).text();
        let expected = [
            "PARTITION TO-BROKER COPIED   TOTAL    RATE      TIME-LEFT",
            "t-0       4         12.0 MiB 40.0 MiB 1.0 MiB/s 28 s",
            "t-1       4         2.0 MiB  14.0 MiB 1.0 MiB/s -",
            "t-2       4         -        -        -         -",
        ];
        assert_eq!(text.lines().skip(1).map(str::trim_end).collect::<Vec<_>>(), expected);
    }
}
