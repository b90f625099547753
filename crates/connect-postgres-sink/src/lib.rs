//! A sink connector for PostgreSQL with the keys of the JDBC sink.

#![forbid(unsafe_code)]
