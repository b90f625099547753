//! Scenarios on a running server: produce, consume, and the latency of records.
//!
//! Each is counted from the start of the client's run to its end.
//! Before a transfer, the free memory is touched.
//!
//! - `produce` writes 1,000,000 records of 1 KiB with `acks=1`. `consume` reads them from the page
//!   cache, without a group.
//! - `latency` sends 2,000 records per second with `acks=all`, for 15 s after 3 s of warm-up.
//! - `cold` sends at that rate for 8 s, while a consumer reads the records of `produce` from the
//!   disk at 125 MB/s. At full speed, the host would throttle the virtual machine.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use anyhow::{Context, Result};

use super::load::{Latency, Transfer};
use super::process::Used;
use super::{Figure, Visit, machine, probe};
use crate::workspace;

/// Partitions of each topic.
pub(super) const PARTITIONS: u32 = 6;
const TOPIC: &str = "stream";
const GIGABYTE: f64 = 1e9;
const MEGABYTE: f64 = 1e6;
const MICROSECONDS: f64 = 1e6;

/// Produces many records as fast as possible.
pub(super) fn produce(visit: &Visit) -> Result<Vec<Figure>> {
    produce_with_acks(visit, "1")
}

pub(super) fn produce_with_acks(visit: &Visit, acks: &str) -> Result<Vec<Figure>> {
    visit.load.create(TOPIC, PARTITIONS)?;
    let work = || visit.load.produce(TOPIC, visit.size.records, acks);
    visit.meter.produce(|| sync_logs(visit.server.data(), TOPIC), work)
}

/// Consumes the same records as fast as possible.
pub(super) fn consume(visit: &Visit) -> Result<Vec<Figure>> {
    machine::touch_free_memory(visit.size.records)?;
    let work = || visit.load.consume(TOPIC, visit.size.records);
    let (transfer, used) = visit.meter.warm(work)?;
    Ok(transfer_figures(&transfer, &used))
}

/// Measures latency at a steady rate. Earlier records are synced first, so that the disk is idle.
pub(super) fn latency(visit: &Visit) -> Result<Vec<Figure>> {
    sync_logs(visit.server.data(), TOPIC)?;
    visit.load.create("latency", PARTITIONS)?;
    visit.meter.steady_rate(visit.load.rate("latency", visit.size.latency_seconds))
}

/// The same while a consumer reads another topic from the disk, over and over.
pub(super) fn cold(visit: &Visit) -> Result<Vec<Figure>> {
    visit.load.create("beside", PARTITIONS)?;
    probe::repeat_stalled(visit.size.stall_repeats, || beside_cold_reads(visit))
}

fn beside_cold_reads(visit: &Visit) -> Result<Vec<Figure>> {
    let is_over = AtomicBool::new(false);
    let read_cold = || -> Result<()> {
        while !is_over.load(Ordering::Relaxed) {
            each_log(visit.server.data(), TOPIC, &drop_pages)?;
            visit.load.consume_over_gigabit(TOPIC, visit.size.records)?;
        }
        Ok(())
    };
    let work = || {
        thread::scope(|scope| {
            let reader = scope.spawn(read_cold);
            let latency = visit.load.rate("beside", visit.size.cold_seconds).run();
            is_over.store(true, Ordering::Relaxed);
            reader.join().ok().context("read the cold topic")??;
            latency
        })
    };
    let (latency, used) = visit.meter.once(work)?;
    let mut figures = latency_figures(&latency, &used);
    figures.push(("disk_read_mb", used.disk_read_bytes as f64 / MEGABYTE));
    Ok(figures)
}

pub(super) fn transfer_figures(transfer: &Transfer, used: &Used) -> Vec<Figure> {
    let mut figures = vec![
        ("cpu_s_per_gb", used.cpu_seconds * GIGABYTE / transfer.bytes),
        ("mb_per_s", transfer.bytes / MEGABYTE / transfer.seconds),
    ];
    figures.extend(used.memory.figures());
    figures
}

pub(super) fn latency_figures(latency: &Latency, used: &Used) -> Vec<Figure> {
    let mut figures = delays(latency);
    figures.push(("cpu_us", used.cpu_seconds * MICROSECONDS / latency.sent_count));
    figures.push(("cpu_s", used.cpu_seconds));
    figures.extend(used.memory.figures());
    figures
}

pub(super) fn delays(latency: &Latency) -> Vec<Figure> {
    let mut figures = vec![
        ("p50_ms", latency.p50),
        ("p99_ms", latency.p99),
        ("p999_ms", latency.p999),
        ("max_ms", latency.max),
        ("ack_p99_ms", latency.ack_p99),
        ("ack_max_ms", latency.ack_max),
    ];
    figures.extend(latency.stalls.iter().flat_map(|stalls| stalls.figures()));
    figures
}

/// Writes the records of a topic to the disk, so that it is idle afterwards.
pub(super) fn sync_logs(data: &Path, topic: &str) -> Result<()> {
    each_log(data, topic, &|log| File::open(log)?.sync_all().context("sync a log"))
}

/// Calls `work` for each segment of a topic in a log directory.
pub(super) fn each_log(data: &Path, topic: &str, work: &dyn Fn(&Path) -> Result<()>) -> Result<()> {
    for folder in fs::read_dir(data).context("list the partitions")? {
        let folder = folder?;
        let name = folder.file_name();
        if !name.to_string_lossy().starts_with(&format!("{topic}-")) {
            continue;
        }
        // The null server has one file for each partition.
        if folder.file_type()?.is_file() {
            work(&folder.path())?;
            continue;
        }
        for file in fs::read_dir(folder.path()).context("list a partition")? {
            let path = file?.path();
            if path.extension().is_some_and(|ending| ending == "log") {
                work(&path)?;
            }
        }
    }
    Ok(())
}

/// Drops the pages of one file from the page cache; programs and other topics stay there. `dd`
/// gives the kernel that advice, for which the standard library has no call.
fn drop_pages(log: &Path) -> Result<()> {
    let mut command = Command::new("dd");
    command.arg(format!("if={}", log.display()));
    workspace::run(command.args(["iflag=nocache", "count=0", "status=none"]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::process::Memory;

    #[test]
    fn a_transfer_is_counted_per_gigabyte_and_second() {
        let transfer = Transfer { bytes: 2e9, seconds: 4.0 };
        let used = Used { cpu_seconds: 1.0, disk_read_bytes: 0, memory: Memory::default() };
        let figures = transfer_figures(&transfer, &used);
        assert_eq!(figures[..2], [("cpu_s_per_gb", 0.5), ("mb_per_s", 500.0)]);
    }
}
