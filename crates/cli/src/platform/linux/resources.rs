//! Memory and scratch files.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use rustix::fs::{Mode, OFlags, open};

/// Creates a file that no other process sees and that is gone when it is closed.
pub(crate) fn create_nameless(directory: &Path) -> io::Result<File> {
    let flags = OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC;
    Ok(open(directory, flags, Mode::RUSR | Mode::WUSR)?.into())
}

/// The memory of the machine, or the limit of the container if that is lower.
pub(crate) fn memory_bytes() -> Option<u64> {
    let machine = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let container = fs::read_to_string("/sys/fs/cgroup/memory.max").unwrap_or_default();
    memory_of(&machine, &container)
}

fn memory_of(machine: &str, container: &str) -> Option<u64> {
    let total = machine.lines().find_map(|it| it.strip_prefix("MemTotal:"));
    let total = total.and_then(|rest| rest.split_whitespace().next()?.parse::<u64>().ok());
    let machine_bytes = total.map(|kibibytes| kibibytes * 1024);
    // Without a limit the file says "max".
    let container_bytes = container.trim().parse::<u64>().ok();
    machine_bytes.into_iter().chain(container_bytes).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_of_a_container_caps_the_memory() {
        let machine = "MemTotal:        4194304 kB\nMemFree:  9 kB\n";
        assert_eq!(memory_of(machine, "max\n"), Some(4 << 30));
        assert_eq!(memory_of(machine, "1073741824\n"), Some(1 << 30));
        assert_eq!(memory_of("", ""), None);
    }
}
