//! Inspects the processes and resources of this machine. The implementations for Linux and for
//! other systems export the same items.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
mod portable;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use linux::*;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
pub use portable::*;

/// The standard output and error of process 1, which are a container's log.
pub(crate) const INIT_OUTPUTS: [&str; 2] = ["/proc/1/fd/1", "/proc/1/fd/2"];
/// A directory that even a read-only container can write to.
pub(crate) const SHARED_MEMORY: &str = "/dev/shm";
