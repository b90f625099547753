//! The resource usage of this process, from `/proc`.

use std::fs;

use crate::process::{ProcessUsage, field};

/// `USER_HZ`: the unit of times in `/proc`, the same on all of Linux that Rust's tier 1 has.
const TICKS_PER_SECOND: f64 = 100.0;

/// Fields of `/proc/self/stat`.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Stat {
    cpu_ticks: u64,
    thread_count: u64,
    /// Between the start of the system and that of the process.
    start_ticks: u64,
    virtual_bytes: u64,
}

impl ProcessUsage {
    pub fn read() -> Self {
        let stat = read("/proc/self/stat").and_then(|text| Stat::parse(&text));
        let boot_seconds = read("/proc/stat").and_then(|text| field(&text, "btime "));
        let status = read("/proc/self/status").unwrap_or_default();
        let seconds = |ticks: u64| ticks as f64 / TICKS_PER_SECOND;
        Self {
            cpu_seconds: stat.map(|stat| seconds(stat.cpu_ticks)),
            thread_count: stat.map(|stat| stat.thread_count),
            virtual_bytes: stat.map(|stat| stat.virtual_bytes),
            resident_bytes: field(&status, "VmRSS:").map(|kibibytes| kibibytes * 1024),
            anonymous_bytes: field(&status, "RssAnon:").map(|kibibytes| kibibytes * 1024),
            start_seconds: boot_seconds
                .zip(stat)
                .map(|(boot, stat)| boot as f64 + seconds(stat.start_ticks)),
            open_fd_count: fs::read_dir("/proc/self/fd").ok().map(|entries| entries.count() as u64),
            fd_count_max: read("/proc/self/limits").and_then(|text| field(&text, "Max open files")),
            io: read("/proc/self/io").unwrap_or_default(),
        }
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
