//! The messages of an OAUTHBEARER exchange (RFC 7628), with extensions (KIP-342).
//!
//! A server accepts a token with an empty message. It rejects one in two steps: it sends
//! [`REFUSAL`], the client sends [`ACKNOWLEDGEMENT`], and only then does the login fail.

use std::collections::BTreeMap;

use crate::Secret;

pub(in crate::sasl) const REFUSAL: &str = r#"{"status":"invalid_token"}"#;
pub(in crate::sasl) const ACKNOWLEDGEMENT: &[u8] = b"\x01";
const SEPARATOR: char = '\x01';
const AUTH_KEY: &str = "auth";

/// Values by name that a client sends with its token. Klamm's listeners ignore them.
pub type Extensions = BTreeMap<String, Secret>;

/// The client's first message.
pub(in crate::sasl) struct ClientFirst<'a> {
    pub(in crate::sasl) authorization_id: Option<&'a str>,
    pub(in crate::sasl) token: &'a str,
}

impl<'a> ClientFirst<'a> {
    /// `n,[a=id],^Aauth=Bearer token^A[name=value^A...]^A`
    pub(in crate::sasl) fn parse(message: &'a [u8]) -> Option<Self> {
        let message = str::from_utf8(message).ok()?;
        let (authorization, pairs) = message.strip_prefix("n,")?.split_once(",\x01")?;
        let authorization_id = match authorization {
            "" => None,
            text => Some(text.strip_prefix("a=")?),
        };
        let mut auth = None;
        for pair in pairs.strip_suffix("\x01\x01")?.split(SEPARATOR) {
            match pair.split_once('=')? {
                (AUTH_KEY, value) => auth = Some(value),
                (name, value) if is_valid_extension(name, value) => {}
                _ => return None,
            }
        }
        let (scheme, token) = auth?.split_once(' ')?;
        let token = token.trim_start_matches(' ');
        (scheme.eq_ignore_ascii_case("bearer") && is_valid_token(token))
            .then_some(Self { authorization_id, token })
    }
}

pub(in crate::sasl) fn client_first(token: &Secret, extensions: &Extensions) -> Vec<u8> {
    let mut message = format!("n,,{SEPARATOR}{AUTH_KEY}=Bearer {}{SEPARATOR}", token.reveal());
    for (name, value) in extensions {
        message += &format!("{name}={}{SEPARATOR}", value.reveal());
    }
    message.push(SEPARATOR);
    message.into_bytes()
}

pub(super) fn is_valid_token(token: &str) -> bool {
    let token = token.trim_end_matches('=');
    !token.is_empty() && token.chars().all(|it| it.is_ascii_alphanumeric() || "-_~+/.".contains(it))
}

pub(super) fn is_valid_extension(name: &str, value: &str) -> bool {
    !["", AUTH_KEY].contains(&name)
        && name.chars().all(|it| it.is_ascii_alphabetic())
        && !value.is_empty()
        && value.chars().all(|it| it.is_ascii_graphic() || " \t\r\n".contains(it))
}
