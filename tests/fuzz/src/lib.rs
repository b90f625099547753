//! The fuzz targets: one module for each parser of untrusted input, and the seeds of all targets.
//!
//! The programs in `fuzz` pass the inputs of libFuzzer to these modules, and need a nightly
//! compiler. The modules are in the workspace, so that every test run also runs the seeds.

#![forbid(unsafe_code)]

pub mod jaas;
pub mod jute;
pub mod oauth;
pub mod principal_rules;
pub mod record_batches;
pub mod request;
pub mod response;
pub mod sasl;
pub mod schemas;
pub mod seeds;
pub mod stores;
pub mod zookeeper_packets;

/// Returns the longest prefix that is valid UTF-8, for targets that parse text.
fn utf8_prefix(input: &[u8]) -> &str {
    input.utf8_chunks().next().map_or("", |chunk| chunk.valid())
}
