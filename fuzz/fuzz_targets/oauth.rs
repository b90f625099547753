//! Passes the inputs of libFuzzer to `tests/fuzz/src/oauth.rs`.

#![no_main]
#![forbid(unsafe_code)]

libfuzzer_sys::fuzz_target!(|input: &[u8]| fuzz_targets::oauth::run(input));
