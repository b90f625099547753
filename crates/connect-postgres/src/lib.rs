//! Connections to PostgreSQL for its connectors: TLS, identifiers, errors.

#![forbid(unsafe_code)]

mod connection;
mod error;
mod quote;
mod tls;

pub use connection::{Connection, ConnectionSettings};
pub use error::{Cause, DatabaseError};
pub use quote::{quote_identifier, quote_literal};
pub use tls::{SslMode, TlsSettings};
