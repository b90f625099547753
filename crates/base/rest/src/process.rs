//! The resources that this process uses.

/// A value is `None` if the operating system does not report it.
#[derive(Debug, Default)]
pub struct ProcessUsage {
    pub cpu_seconds: Option<f64>,
    pub thread_count: Option<u64>,
    pub virtual_bytes: Option<u64>,
    pub resident_bytes: Option<u64>,
    pub anonymous_bytes: Option<u64>,
    /// Seconds since 1970.
    pub start_seconds: Option<f64>,
    pub open_fd_count: Option<u64>,
    pub fd_count_max: Option<u64>,
    pub(crate) io: String,
}

impl ProcessUsage {
    /// An I/O counter of Linux, such as `rchar:`.
    pub fn io_count(&self, name: &str) -> Option<u64> {
        field(&self.io, name)
    }
}

/// The number that follows `name` at the begin of a line.
pub(crate) fn field(text: &str, name: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}
