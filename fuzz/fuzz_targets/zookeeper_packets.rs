//! Passes the inputs of libFuzzer to `tests/fuzz/src/zookeeper_packets.rs`.

#![no_main]
#![forbid(unsafe_code)]

libfuzzer_sys::fuzz_target!(|input: &[u8]| fuzz_targets::zookeeper_packets::run(input));
