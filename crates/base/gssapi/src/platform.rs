//! The locations of MIT's Kerberos library.

/// On macOS the paths are absolute, because `dlopen` searches the working directory for a bare
/// name. They are those of Homebrew (Apple silicon, Intel) and MacPorts.
pub(crate) const FILE_NAMES: &[&str] = if cfg!(target_os = "macos") {
    &[
        "/opt/homebrew/opt/krb5/lib/libgssapi_krb5.2.dylib",
        "/usr/local/opt/krb5/lib/libgssapi_krb5.2.dylib",
        "/opt/local/lib/libgssapi_krb5.2.dylib",
    ]
} else if cfg!(unix) {
    &["libgssapi_krb5.so.2"]
} else {
    &[]
};
