//! The machine's trust store, which every connection without a configured one uses.
//!
//! Invariant: it is read once, when it is first needed, so that it does not delay a start.

use security::tls::{Certificate, roots_or_built_in};
use std::sync::LazyLock;

/// The certificates in `SSL_CERT_FILE` and `SSL_CERT_DIR`, or else those that the operating system
/// trusts. If none can be read, as in a minimal container, the built-in public roots.
pub fn machine_roots() -> &'static [Certificate] {
    static ROOTS: LazyLock<Vec<Certificate>> =
        LazyLock::new(|| roots_or_built_in(&rustls_native_certs::load_native_certs().certs));
    ROOTS.as_slice()
}
