//! The calls that differ between operating systems.

use rustix::process::{getpriority_process, setpriority_process};

/// A function that makes the calling thread nicer than this one by `increment`. It does nothing
/// where the priority belongs to the whole process, or when the system refuses.
pub(crate) fn priority_lowering(increment: i32) -> impl Fn() + Send + Sync {
    let base = getpriority_process(None).ok().filter(|_| cfg!(target_os = "linux"));
    move || _ = base.map(|base| setpriority_process(None, base + increment))
}

/// Returns the table of the declared volumes, and the table of the mounted volumes. Returns `None`
/// where either is missing, as on macOS and in most containers.
pub(crate) fn mount_tables() -> Option<(String, String)> {
    let read = |path| std::fs::read_to_string(path).ok();
    Some((read("/etc/fstab")?, read("/proc/self/mounts")?))
}
