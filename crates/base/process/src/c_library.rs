//! Wraps the calls into the C library that the standard library does not offer. This is the only
//! module of this crate with unsafe code.
//!
//! Invariant: the node's memory budgets decide what the node allocates, and this module does not.

use std::ffi::{CStr, CString};
use std::{env, mem, ptr};

use security::java_options::{JavaOptions, KAFKA_VARIABLES, KRB5_FILE};

/// Passes the `krb5.conf` that Kafka's variables name, or else ZooKeeper's, to the Kerberos
/// library, which takes its path only from the environment. Must be called before there are other
/// threads.
#[expect(unsafe_code, reason = "the C library reads the environment without a lock")]
pub fn apply_krb5_property(variables: &[(String, String)], of_zookeeper: &[&str]) {
    let value = |name: &str| crate::environment::variable(variables, name).map(str::to_owned);
    let names = [of_zookeeper, &KAFKA_VARIABLES].concat();
    let options = JavaOptions::of_variables(&names, value);
    if let Some(path) = options.get(KRB5_FILE).filter(|path| !path.is_empty()) {
        // SAFETY: The callers have started no thread that could read the environment.
        unsafe { env::set_var("KRB5_CONFIG", path) };
    }
}

/// Makes all threads share one heap for every two processors. Must be called before there are other
/// threads.
///
/// A heap keeps the freed buffers of large requests, and a connection moves between the threads of
/// two runtimes, so each further heap keeps several more mebibytes. By default, glibc creates up to
/// eight heaps for each processor. Two processors that share a heap need no more CPU time.
#[cfg(target_env = "gnu")]
pub fn share_heaps() {
    let processors = std::thread::available_parallelism().map_or(1, |count| count.get());
    set_malloc_option(libc::M_ARENA_MAX, i32::try_from(processors.div_ceil(2)).unwrap_or(i32::MAX));
    // A buffer that goes back to the system costs a fault for each page of the next request.
    set_malloc_option(libc::M_MMAP_THRESHOLD, 16 << 20);
    set_malloc_option(libc::M_TRIM_THRESHOLD, 16 << 20);
}

/// Uses a single heap, and returns large buffers to the system when they are freed. Must be called
/// before there are other threads.
#[cfg(target_env = "gnu")]
pub fn conserve_memory() {
    set_malloc_option(libc::M_ARENA_MAX, 1);
    // Unless it is set, glibc raises this threshold to the largest buffer that was freed.
    set_malloc_option(libc::M_MMAP_THRESHOLD, 128 << 10);
}

#[cfg(target_env = "gnu")]
#[expect(unsafe_code, reason = "the C library has no safe call for its settings")]
fn set_malloc_option(option: i32, value: i32) {
    // SAFETY: `mallopt` takes two numbers and touches nothing of ours; there is no other thread.
    if unsafe { libc::mallopt(option, value) } == 0 {
        tracing::warn!("set malloc option {option}: the C library refuses");
    }
}

/// Does nothing, because other C libraries have one heap for all threads.
#[cfg(not(target_env = "gnu"))]
pub fn share_heaps() {}

#[cfg(not(target_env = "gnu"))]
pub fn conserve_memory() {}

/// The canonical name of a host, as `hostname --fqdn` prints it. Blocks during the lookup.
#[expect(unsafe_code, reason = "the standard library does not return canonical names")]
pub fn canonical_name(host: &str) -> Option<String> {
    let host = CString::new(host).ok()?;
    // SAFETY: `addrinfo` consists of integers and pointers, for which zero is valid.
    let mut hints: libc::addrinfo = unsafe { mem::zeroed() };
    hints.ai_flags = libc::AI_CANONNAME;
    let mut found = ptr::null_mut();
    // SAFETY: `host` ends with NUL, and all pointers are valid during the call.
    if unsafe { libc::getaddrinfo(host.as_ptr(), ptr::null(), &hints, &mut found) } != 0 {
        return None;
    }
    // SAFETY: after a success `found` points to a list with at least one entry, whose name is null
    // or a C string. The name is copied before the list is freed, once.
    unsafe {
        let name = (*found).ai_canonname;
        let name = (!name.is_null()).then(|| CStr::from_ptr(name).to_string_lossy().into_owned());
        libc::freeaddrinfo(found);
        name
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ip_address_is_its_own_canonical_name() {
        assert_eq!(canonical_name("127.0.0.1").as_deref(), Some("127.0.0.1"));
        assert_eq!(canonical_name("a\0b"), None);
    }
}
