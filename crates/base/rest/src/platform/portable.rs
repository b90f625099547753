//! The resource usage of this process, from `sysinfo`. It has no thread count on macOS, and does
//! not separate anonymous from resident memory.

use std::{fs, process};

use sysinfo::{Pid, ProcessRefreshKind, ProcessesToUpdate, System};

use crate::process::ProcessUsage;

impl ProcessUsage {
    pub fn read() -> Self {
        read().unwrap_or_default()
    }
}

fn read() -> Option<ProcessUsage> {
    let (mut system, pid) = (System::new().ok()?, Pid::from_u32(process::id()));
    let wanted = ProcessRefreshKind::nothing().without_tasks().with_cpu().with_memory();
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, wanted);
    let process = system.process(pid)?;
    Some(ProcessUsage {
        cpu_seconds: Some(process.accumulated_cpu_time() as f64 / 1000.0),
        thread_count: None,
        virtual_bytes: Some(process.virtual_memory()),
        resident_bytes: Some(process.memory()),
        anonymous_bytes: Some(process.memory()),
        start_seconds: Some(process.start_time() as f64),
        open_fd_count: fs::read_dir("/dev/fd").ok().map(|entries| entries.count() as u64),
        fd_count_max: process.open_files_limit().map(|limit| limit as u64),
        io: String::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_process_has_a_size_an_age_and_descriptors() {
        let usage = ProcessUsage::read();
        assert!(usage.resident_bytes > Some(4096), "{usage:?}");
        assert!(usage.start_seconds > Some(1.6e9), "{usage:?}");
        assert!(usage.open_fd_count > Some(0) && usage.fd_count_max > usage.open_fd_count);
    }
}
