//! Connections to PostgreSQL for its connectors: TLS, identifiers, errors.

#![forbid(unsafe_code)]
