//! Figures of the process from `/proc`, under the names that Prometheus' own libraries use. Where a
//! file is missing or has another format, its samples are missing.
//!
//! Dashboards for Apache Kafka also show memory, threads and garbage collection of a Java virtual
//! machine. There is none here: memory and threads are those of the process, and nothing is ever
//! spent on garbage collection.
//!
//! Not for simulated nodes: these numbers are those of the whole process.

use super::GaugeSource;
use crate::telemetry::families;
use exposition::{Exposition, Number};
use std::fs;

/// `USER_HZ`: the unit of times in `/proc`, the same on all of Linux that Rust's tier 1 has.
const TICKS_PER_SECOND: f64 = 100.0;

/// Gauges of the process; to be added once.
#[derive(Debug)]
pub(crate) struct ProcessGauges;

/// Fields of `/proc/self/stat`.
#[derive(Debug, PartialEq)]
struct Stat {
    cpu_ticks: u64,
    thread_count: u64,
    /// Between the start of the system and that of the process.
    start_ticks: u64,
    virtual_bytes: u64,
}

impl GaugeSource for ProcessGauges {
    fn collect(&self, exposition: &mut Exposition) {
        let version = [("version", env!("CARGO_PKG_VERSION"))];
        exposition.sample(&families::BUILD_INFO, &version, 1_u64);
        let mut sample = |family, value: Option<Number>| {
            if let Some(value) = value {
                exposition.sample(family, &[], value);
            }
        };
        let stat = read("/proc/self/stat").and_then(|text| Stat::parse(&text));
        if let Some(stat) = stat {
            let cpu_seconds = stat.cpu_ticks as f64 / TICKS_PER_SECOND;
            sample(&families::PROCESS_CPU_SECONDS, Some(cpu_seconds.into()));
            sample(&families::PROCESS_THREADS, Some(stat.thread_count.into()));
            sample(&families::JVM_THREADS, Some(stat.thread_count.into()));
            let virtual_bytes = Some(stat.virtual_bytes.into());
            sample(&families::PROCESS_VIRTUAL_MEMORY_BYTES, virtual_bytes);
            let boot_seconds = read("/proc/stat").and_then(|text| field(&text, "btime "));
            let start_seconds = boot_seconds
                .map(|boot| (boot as f64 + stat.start_ticks as f64 / TICKS_PER_SECOND).into());
            sample(&families::PROCESS_START_TIME_SECONDS, start_seconds);
        }
        let status = read("/proc/self/status").unwrap_or_default();
        for (family, name) in [
            (&families::PROCESS_RESIDENT_MEMORY_BYTES, "VmRSS:"),
            (&families::JVM_MEMORY_USED_BYTES, "RssAnon:"),
        ] {
            let kibibytes = field(&status, name);
            sample(family, kibibytes.map(|count| (count * 1024).into()));
        }
        let io = read("/proc/self/io").unwrap_or_default();
        for (family, name) in [
            (&families::DISK_READ_BYTES, "read_bytes:"),
            (&families::DISK_WRITE_BYTES, "write_bytes:"),
            (&families::DISK_CANCELLED_WRITE_BYTES, "cancelled_write_bytes:"),
            (&families::DISK_RCHAR, "rchar:"),
            (&families::DISK_WCHAR, "wchar:"),
            (&families::DISK_SYSCR, "syscr:"),
            (&families::DISK_SYSCW, "syscw:"),
        ] {
            sample(family, field(&io, name).map(Number::from));
        }
        sample(&families::JVM_GC_SECONDS, Some(0_u64.into()));
        sample(&families::JVM_GC_COUNT, Some(0_u64.into()));
        let open_fds = fs::read_dir("/proc/self/fd").ok();
        let open_fds = open_fds.map(|entries| (entries.count() as u64).into());
        sample(&families::PROCESS_OPEN_FDS, open_fds);
        let fds_max = read("/proc/self/limits").and_then(|text| field(&text, "Max open files"));
        sample(&families::PROCESS_MAX_FDS, fds_max.map(Number::from));
    }
}

impl Stat {
    /// Counts fields from the end of the program's name, which may contain anything.
    fn parse(text: &str) -> Option<Self> {
        let (_, behind_name) = text.rsplit_once(')')?;
        let fields: Vec<&str> = behind_name.split_whitespace().collect();
        let number = |position: usize| fields.get(position)?.parse::<u64>().ok();
        Some(Self {
            cpu_ticks: number(11)?.checked_add(number(12)?)?,
            thread_count: number(17)?,
            start_ticks: number(19)?,
            virtual_bytes: number(20)?,
        })
    }
}

fn read(path: &str) -> Option<String> {
    fs::read_to_string(path).ok()
}

/// The number that follows `name` at the begin of a line.
fn field(text: &str, name: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_the_program_may_contain_anything() {
        let text = "7 (a) 1 (b)) S 1 7 7 0 -1 4194560 99 0 0 0 250 50 0 0 20 0 9 0 1234 4096 1 2";
        let stat = Stat { cpu_ticks: 300, thread_count: 9, start_ticks: 1234, virtual_bytes: 4096 };
        assert_eq!(Stat::parse(text), Some(stat));
    }

    #[test]
    fn files_of_another_format_give_no_numbers() {
        for text in ["", "7 (a", "7 (a) S 1 7", "7 (a) S a b c d e f g h i j k l m n o p q r s t"] {
            assert_eq!(Stat::parse(text), None, "{text}");
        }
        assert_eq!(field("Max open files  1024  4096", "Max open files"), Some(1024));
        assert_eq!(field("Max open files  unlimited", "Max open files"), None);
        assert_eq!(field("cpu 1\nbtime 77\n", "btime "), Some(77));
    }
}
