//! Passes the inputs of libFuzzer to `tests/fuzz/src/schemas.rs`.

#![no_main]
#![forbid(unsafe_code)]

libfuzzer_sys::fuzz_target!(|input: &[u8]| fuzz_targets::schemas::run(input));
