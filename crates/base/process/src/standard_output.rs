//! Detects whether standard output is a log, because secrets must not be printed to a log.

use std::fs::{self, File, Metadata};
use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::os::unix::process::parent_id;
use std::{env, process};

use crate::platform;

/// Whether systemd, launchd, supervisord or a container runtime collects the output.
pub(crate) fn is_service() -> bool {
    let is_set_to = |name: &str, value: &str| env::var(name).is_ok_and(|it| it == value);
    // Other programs inherit systemd's variables, so their values must fit this process.
    let stream = metadata().map(|it| format!("{}:{}", it.dev(), it.ino()));
    let is_managed = stream.is_ok_and(|stream| is_set_to("JOURNAL_STREAM", &stream))
        || is_set_to("SYSTEMD_EXEC_PID", &process::id().to_string())
        || is_set_to("SUPERVISOR_ENABLED", "1")
        || [process::id(), parent_id()].contains(&1)
        || is_shared_with_init();
    is_managed && !io::stdout().is_terminal()
}

pub(crate) fn prints_to_file() -> bool {
    metadata().is_ok_and(|it| it.is_file())
}

/// A container's log is the output of its process 1, which any number of wrappers pass on. On a
/// host, that output is `/dev/null`.
fn is_shared_with_init() -> bool {
    let own = metadata().ok().filter(|it| !it.file_type().is_char_device());
    let mut of_init = platform::INIT_OUTPUTS.into_iter().flat_map(fs::metadata);
    own.is_some_and(|own| of_init.any(|it| (it.dev(), it.ino()) == (own.dev(), own.ino())))
}

fn metadata() -> io::Result<Metadata> {
    File::from(io::stdout().as_fd().try_clone_to_owned()?).metadata()
}
