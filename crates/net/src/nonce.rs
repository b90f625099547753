//! Nonces for SASL, from the operating system's secure random numbers.

use std::fmt::Write;

/// 128 random bits in hex.
pub fn nonce() -> String {
    let mut bytes = [0; 16];
    aws_lc_rs::rand::fill(&mut bytes).expect("aws-lc aborts rather than fail to be random");
    bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}
