//! The limit of open files and connections of this process.

use crate::platform;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io;

/// Raises the soft limit as far as the operating system allows. Child processes inherit it.
///
/// # Errors
/// When the operating system refuses; the limit is unchanged then.
pub fn raise() -> io::Result<()> {
    let before = getrlimit(Resource::Nofile);
    let current = platform::descriptors_max(before);
    if current != before.current {
        setrlimit(Resource::Nofile, Rlimit { current, ..before })?;
    }
    Ok(())
}
