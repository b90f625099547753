//! The converters, transforms, predicates and file connectors of Kafka Connect.

#![forbid(unsafe_code)]
