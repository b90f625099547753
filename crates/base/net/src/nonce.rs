//! Nonces and tokens, from the operating system's secure random numbers.

/// 128 random bits in hex.
pub fn nonce() -> String {
    let mut bytes = [0; 16];
    // The first use of aws-lc's generator would spend 60 ms on collecting CPU jitter.
    getrandom::fill(&mut bytes).expect("every supported system has a random source");
    hex::encode(bytes)
}
