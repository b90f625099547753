//! Change data capture from PostgreSQL, with Debezium's records and offsets.

#![forbid(unsafe_code)]
