//! Everything about TLS but the protocol: the `ssl.*` settings, key stores and trust stores,
//! certificates and their verification, and the principal of a certificate.

mod certificate;
mod config;
mod der;
mod distinguished_name;
mod principal_mapping;
mod renewal;
mod stores;
#[cfg(test)]
mod tests;
mod trust;

pub use certificate::{Certificate, Purpose, Timestamp};
pub use config::{ClientAuth, StoreSource, TlsConfig, TlsVersion};
pub use principal_mapping::PrincipalMapping;
pub use renewal::{OwnCertificateError, RenewalRules};
pub use stores::{KeyEntry, StoreError, StoreFault, StoreFiles, Stores};
pub use trust::{CertificateError, Rejection, TrustStore};
