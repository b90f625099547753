//! Everything about TLS but the protocol: the `ssl.*` settings, key stores and trust stores,
//! certificates and their verification, and the principal of a certificate.

mod certificate;
mod config;
mod der;
mod distinguished_name;
mod host_name;
mod name_constraints;
mod path;
mod policies;
mod principal_mapping;
mod rejection;
mod renewal;
mod stores;
#[cfg(test)]
mod tests;
mod trust;

pub use certificate::{Certificate, Purpose, Timestamp};
pub use config::{ClientAuth, StoreSource, TlsConfig, TlsVersion};
pub use principal_mapping::PrincipalMapping;
pub use rejection::{CertificateError, Rejection};
pub use renewal::{OwnCertificateError, RenewalRules};
pub use stores::{KeyEntry, StoreError, StoreFault, StoreFiles, Stores};
pub use trust::{TrustStore, roots_or_built_in};
