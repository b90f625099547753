//! Authentication for nodes and clients: principals, both sides of each SASL exchange, JAAS
//! configurations, key stores, and the verification of certificates.
//!
//! Not the job of this crate: sockets, files, clocks and random numbers. The caller supplies file
//! contents, the time and nonces. The TLS protocol itself runs in `net`.
//!
//! Invariants:
//! - No error and no `Debug` output contains a password, a key or a SASL token.
//! - A setting that would change what is trusted and is not implemented is an error.
//! - No input makes a parser panic, or allocate based on a length field.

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
pub use java::text_file;
pub use principal::Principal;
pub use secret::{HIDDEN, Secret};
pub use security_protocol::SecurityProtocol;
pub use setting::SettingError;
