//! The calls that differ between operating systems.

use rustix::process::{getpriority_process, setpriority_process};

/// A function that makes the calling thread nicer than this one by `increment`. It does nothing
/// where the priority belongs to the whole process, or when the system refuses.
pub(crate) fn priority_lowering(increment: i32) -> impl Fn() + Send + Sync {
    let base = getpriority_process(None).ok().filter(|_| cfg!(target_os = "linux"));
    move || _ = base.map(|base| setpriority_process(None, base + increment))
}
