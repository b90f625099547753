//! Facts about the machine from `/proc`, without names and paths, and the preparation of its free
//! memory before each measurement.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::workspace;

/// Names and values of the facts.
pub(super) fn facts(root: &Path) -> Result<Vec<(String, String)>> {
    let read = |path: &str| fs::read_to_string(path).with_context(|| format!("read {path}"));
    let cores = std::thread::available_parallelism().context("count the cores")?;
    let processor = value_of(&read("/proc/cpuinfo")?, "model name").unwrap_or_default();
    let memory = value_of(&read("/proc/meminfo")?, "MemTotal").unwrap_or_default();
    let kernel = read("/proc/sys/kernel/osrelease")?;
    let root = root.canonicalize().context("find the tree")?;
    let file_system = file_system(&read("/proc/self/mounts")?, &root.to_string_lossy());
    let facts = [
        ("cores", format!("{cores}, {processor}")),
        ("memory", memory_text(&memory)),
        ("kernel", format!("Linux {}", kernel.trim())),
        ("file system", file_system),
        ("compiler", first_line(Command::new("rustc").arg("--version"))?),
    ];
    Ok(facts.map(|(name, value)| (name.to_owned(), value)).into())
}

/// Today in UTC, such as 2026-01-31.
pub(super) fn date() -> Result<String> {
    first_line(Command::new("date").args(["-u", "+%F"]))
}

/// The commit of the tree, with `-dirty` if a tracked file has changed. The README and `docs` do
/// not count, because `--page` writes them.
pub(super) fn commit(root: &Path) -> Result<String> {
    let git = |words: &[&str]| first_line(Command::new("git").current_dir(root).args(words));
    let commit = git(&["rev-parse", "--short=8", "HEAD"])?;
    let change = git(&["diff", "--name-only", "HEAD", "--", ".", ":!docs", ":!README.md"])?;
    Ok(if change.is_empty() { commit } else { format!("{commit}-dirty") })
}

/// The numbers of the cores on which this process may run.
pub(super) fn allowed_cores() -> Result<Vec<u32>> {
    let status = fs::read_to_string("/proc/self/status").context("read /proc/self/status")?;
    parse_cores(&value_of(&status, "Cpus_allowed_list").context("find the allowed cores")?)
}

fn parse_cores(list: &str) -> Result<Vec<u32>> {
    let mut cores = Vec::new();
    for range in list.split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        cores.extend(first.parse::<u32>()?..=last.parse()?);
    }
    Ok(cores)
}

/// Part of the available memory that is touched at most, as a divisor.
const TOUCHED_SHARE: usize = 4;
/// Twice the size of the three replicas of a record.
const TOUCHED_RECORD_BYTES: usize = 6 << 10;
const PAGE_BYTES: usize = 4096;

/// Touches free memory for this number of records, and releases it.
///
/// The hypervisor of a virtual machine takes free pages away and gives them back when they are
/// touched, which counts as system time of the process that touches them: for a server that writes
/// to the page cache this is more than all the rest, or nothing, depending on the state of the
/// memory.
///
/// # Errors
/// When `/proc/meminfo` does not say what is available.
pub(super) fn touch_free_memory(records: u64) -> Result<()> {
    let memory = fs::read_to_string("/proc/meminfo").context("read /proc/meminfo")?;
    let available = value_of(&memory, "MemAvailable").context("find the available memory")?;
    let kibibytes: usize = available.trim_end_matches(" kB").parse()?;
    let needed = usize::try_from(records)? * TOUCHED_RECORD_BYTES;
    let mut touched = vec![0_u8; needed.min(kibibytes * 1024 / TOUCHED_SHARE)];
    for page in touched.chunks_mut(PAGE_BYTES) {
        *std::hint::black_box(&mut page[0]) = 1;
    }
    Ok(())
}

/// Counters of all processors since the machine started, in clock ticks.
#[derive(Clone, Copy, Default, PartialEq, Debug)]
pub(super) struct Ticks {
    total: f64,
    /// The time for which the hypervisor ran something else although this machine had work.
    stolen: f64,
}

impl Ticks {
    /// All zero if the kernel does not report them.
    pub(super) fn now() -> Self {
        Self::parse(&fs::read_to_string("/proc/stat").unwrap_or_default())
    }

    /// The first line has user, nice, system, idle, iowait, irq, softirq and steal time.
    fn parse(text: &str) -> Self {
        let columns = text.split_whitespace().skip(1).take(8);
        let columns: Vec<f64> = columns.filter_map(|ticks| ticks.parse().ok()).collect();
        Self { total: columns.iter().sum(), stolen: columns.get(7).copied().unwrap_or_default() }
    }

    pub(super) fn steal_percent_since(self, before: Self) -> f64 {
        100.0 * (self.stolen - before.stolen) / (self.total - before.total).max(1.0)
    }
}

fn first_line(command: &mut Command) -> Result<String> {
    let output = workspace::output(command)?;
    let text = String::from_utf8_lossy(&output);
    Ok(text.lines().next().unwrap_or_default().to_owned())
}

fn value_of(text: &str, name: &str) -> Option<String> {
    let mut pairs = text.lines().filter_map(|line| line.split_once(':'));
    let value = pairs.find_map(|(key, value)| (key.trim() == name).then_some(value))?;
    Some(value.trim().to_owned())
}

fn memory_text(kibibytes: &str) -> String {
    let number: f64 = kibibytes.trim_end_matches(" kB").parse().unwrap_or_default();
    format!("{:.1} GiB", number / 1_048_576.0)
}

/// The type of the file system that is mounted nearest above `path`.
fn file_system(mounts: &str, path: &str) -> String {
    let fields = |line: &str| {
        let mut words = line.split_whitespace().skip(1);
        Some((words.next()?.to_owned(), words.next()?.to_owned()))
    };
    let above = mounts.lines().filter_map(fields).filter(|(folder, _)| {
        let rest = path.strip_prefix(folder.trim_end_matches('/'));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    });
    // The later of two at the same place hides the earlier.
    let nearest = above.max_by_key(|(folder, _)| folder.len());
    nearest.map_or_else(|| "unknown".to_owned(), |(_, kind)| kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MOUNTS: &str = "a / ext4 rw 0 0\nb /data xfs rw 0 0\nc /data/one tmpfs rw 0 0\n";

    #[test]
    fn the_nearest_file_system_counts_by_whole_names() {
        assert_eq!(file_system(MOUNTS, "/data/one/tree"), "tmpfs");
        assert_eq!(file_system(MOUNTS, "/data/oneself"), "xfs");
        assert_eq!(file_system(MOUNTS, "/srv"), "ext4");
        assert_eq!(file_system("", "/srv"), "unknown");
    }

    #[test]
    fn cores_are_listed_singly_and_in_ranges() {
        assert_eq!(parse_cores("0-2,8").unwrap(), [0, 1, 2, 8]);
    }

    #[test]
    fn memory_is_shown_in_gibibytes() {
        let text = "MemTotal:       16777216 kB\nMemFree: 1 kB\n";
        assert_eq!(memory_text(&value_of(text, "MemTotal").unwrap()), "16.0 GiB");
    }

    #[test]
    fn steal_time_is_a_share_of_all_time() {
        let before = Ticks::parse("cpu  10 0 10 70 0 0 0 10 5 5\ncpu0 1 2 3");
        let after = Ticks::parse("cpu  40 0 10 115 0 0 0 35 5 5\ncpu0 1 2 3");
        assert_eq!(after.steal_percent_since(before), 25.0);
    }
}
