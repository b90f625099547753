//! Signal dispositions, which the standard library does not report.

/// Whether this process was started with SIGHUP ignored.
#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub(crate) fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mut lines = status.lines();
    let ignored = lines.find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|hex| u64::from_str_radix(hex.trim(), 16).ok());
    // The signals are bits, and SIGHUP is the first.
    ignored.is_some_and(|bits| bits & 1 == 1)
}

/// Whether this process was started with SIGHUP ignored. A child inherits that, and then survives
/// the signal.
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
pub(crate) fn ignores_hangup() -> bool {
    let mut shell = std::process::Command::new("/bin/sh");
    shell.args(["-c", "kill -HUP $$"]).env_clear().output().is_ok_and(|it| it.status.success())
}
