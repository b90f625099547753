//! A key set and a token, separated by a line break, and the response of a token endpoint.
//!
//! No input panics.

use security::sasl::oauth::{KeySet, TokenRequest, TokenRules};

pub fn run(input: &[u8]) {
    let text = crate::utf8_prefix(input);
    let (keys, token) = text.rsplit_once('\n').unwrap_or(("", text));
    let rules = TokenRules {
        issuer: Some("https://issuer.example".to_owned()),
        audiences: vec!["kafka".to_owned()],
        clock_skew_seconds: 30,
        subject_claim: "sub".to_owned(),
        scope_claim: "scope".to_owned(),
    };
    let keys = KeySet::parse(keys.as_bytes()).unwrap_or_default();
    let validated = rules.validate(token, &keys, 1_800_000_000_000);
    assert!(validated.is_err() || keys.key_count() > 0);
    let _ = TokenRequest::error_code(text.as_bytes());
}
