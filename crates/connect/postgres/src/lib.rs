//! Connections to PostgreSQL for its connectors: TLS, identifiers, errors.

#![forbid(unsafe_code)]

mod connection;
mod error;
mod quote;
mod tls;

pub use connection::{Connection, ConnectionSettings, parse_server};
pub use error::{Cause, DatabaseError};
pub use quote::{quote_identifier, quote_literal};
pub use tls::{BindingMode, SslMode, TlsSettings, channel_binding};
