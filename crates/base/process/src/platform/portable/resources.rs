//! Reads the size of the machine's memory, and creates scratch files.

use std::fs::{self, File};
use std::path::Path;
use std::{io, process};

use sysinfo::System;

/// Creates a file that is gone when it is closed.
pub fn create_nameless(directory: &Path) -> io::Result<File> {
    let path = directory.join(format!(".klamm-{}.tmp", process::id()));
    let file = File::create_new(&path)?;
    fs::remove_file(path)?;
    Ok(file)
}

pub fn memory_bytes() -> Option<u64> {
    let mut system = System::new().ok()?;
    system.refresh_memory();
    Some(system.total_memory()).filter(|bytes| *bytes > 0)
}
