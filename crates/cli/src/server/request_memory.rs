//! Memory for requests: a part of what the operating system says there is, to the machine, or to
//! the container, if that has a limit.

use std::fs;

/// Requests in flight may have the memory divided by this.
const REQUESTS_DIVISOR: u64 = 4;
const REQUEST_BYTES_MIN: u64 = 4 << 20;
/// The memory that is assumed if the operating system does not report it.
const DEFAULT_MEMORY_BYTES: u64 = 256 << 20;

/// Bytes that requests in flight may take together.
pub(super) fn for_requests() -> usize {
    let machine = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let container = fs::read_to_string("/sys/fs/cgroup/memory.max").unwrap_or_default();
    requests_of(&machine, &container)
}

fn requests_of(machine: &str, container: &str) -> usize {
    let total = machine.lines().find_map(|it| it.strip_prefix("MemTotal:"));
    let total = total.and_then(|rest| rest.split_whitespace().next()?.parse::<u64>().ok());
    let machine_bytes = total.map(|kibibytes| kibibytes * 1024);
    // Without a limit the file says "max".
    let container_bytes = container.trim().parse::<u64>().ok();
    let bytes = machine_bytes.into_iter().chain(container_bytes).min();
    let requests =
        (bytes.unwrap_or(DEFAULT_MEMORY_BYTES) / REQUESTS_DIVISOR).max(REQUEST_BYTES_MIN);
    usize::try_from(requests).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MACHINE: &str = "MemTotal:        4194304 kB\nMemFree:  9 kB\n";

    #[test]
    fn requests_have_a_quarter_of_what_there_is() {
        assert_eq!(requests_of(MACHINE, "max\n"), 1 << 30);
        assert_eq!(requests_of(MACHINE, "1073741824\n"), 256 << 20);
    }

    #[test]
    fn requests_always_have_something() {
        assert_eq!(requests_of("", ""), 64 << 20);
        assert_eq!(requests_of(MACHINE, "1000000\n"), 4 << 20);
    }
}
