//! The authentication and authorization logic that nodes and clients share.
//!
//! Start with [`sasl`] for both sides of each SASL exchange, [`tls`] for key stores and the
//! verification of certificates, and [`acl`] for access control. [`jaas`] parses JAAS
//! configurations, and a [`Principal`] is the identity that results from a login.
//!
//! The crate does no I/O, and uses no clock or random numbers: the caller supplies file contents,
//! the time and nonces. The `net` crate runs the exchanges on connections, and implements the TLS
//! protocol itself.
//!
//! Invariants:
//! - No error and no `Debug` output contains a password, a key or a SASL token.
//! - An unimplemented setting is an error if it would change what is trusted. It is never ignored.
//! - No input makes a parser panic, or allocate memory based on a length field.

#![forbid(unsafe_code)]

pub mod acl;
mod config_map;
pub mod jaas;
pub mod java_options;
pub mod log_line;
mod principal;
pub mod sasl;
mod secret;
mod security_protocol;
mod setting;
pub mod tls;

pub use config_map::ConfigMap;
pub use principal::Principal;
pub use secret::{HIDDEN, Secret};
pub use security_protocol::SecurityProtocol;
pub use setting::SettingError;
