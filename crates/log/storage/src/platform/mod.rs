//! File operations that differ between Linux and other systems.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
mod portable;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub(crate) use linux::*;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
pub(crate) use portable::*;

/// The number of bytes read without waiting for the device, and the state of the rest.
#[cfg_attr(
    any(not(target_os = "linux"), feature = "portable"),
    expect(dead_code, reason = "only Linux can probe the page cache")
)]
pub(crate) enum Cached {
    /// There is none, or no file is large enough to have it.
    All(usize),
    /// It is not in the page cache, the file ends before it, or reading it fails.
    Part(usize),
    /// The file system cannot tell.
    Unknown(usize),
}
