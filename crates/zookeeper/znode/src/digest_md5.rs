//! Both sides of the SASL mechanism DIGEST-MD5 (RFC 2831), without a security layer.
//!
//! ```text
//! client: an empty token  ──>
//!                         <──  server: a challenge with a nonce
//! client: a response      ──>
//!                         <──  server: its proof
//! ```
//!
//! Invariants:
//! - A response is valid for one nonce and one [`Service`].
//! - The identity is the user whose password was proved. An authorization id selects nothing.

use std::collections::BTreeMap;

use md5::{Digest, Md5};
use security::Secret;
use thiserror::Error;

use crate::secret::is_same_secret;

/// The limit of RFC 2831.
const TOKEN_BYTES_MAX: usize = 4096;

/// Passwords by user name.
pub type Users = BTreeMap<String, Secret>;

/// The kind of port that a login is for.
#[derive(Debug, Clone, Copy)]
pub struct Service {
    realm: &'static str,
    uri: &'static str,
}

/// The credentials of a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Login {
    pub user: String,
    pub password: Secret,
}

/// The proof that a client expects from a server that knows the password.
#[derive(Debug)]
pub struct ServerProof(Secret);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum DigestError {
    #[error("the peer's SASL token is not the next one of DIGEST-MD5")]
    Malformed,
    #[error("the user is unknown, or the password is wrong")]
    WrongPassword,
    #[error("the server does not know the password")]
    WrongProof,
}

/// The values that both sides hash.
struct Transcript<'a> {
    service: Service,
    user: &'a str,
    password: &'a str,
    nonce: &'a str,
    client_nonce: &'a str,
    authorization_id: Option<&'a str>,
}

/// The `name=value` pairs of a token, by lowercase name.
struct Directives(BTreeMap<String, String>);

impl Service {
    pub const CLIENTS: Self = Self { realm: "zk-sasl-md5", uri: "zookeeper/zk-sasl-md5" };
    pub const QUORUM: Self =
        Self { realm: "zk-quorum-sasl-md5", uri: "zookeeper-quorum/zk-quorum-sasl-md5" };

    /// The server's first token. The nonce must be unpredictable, and used once.
    pub fn challenge(self, nonce: &str) -> Vec<u8> {
        let [realm, nonce] = [self.realm, nonce].map(quote);
        format!("realm={realm},nonce={nonce},charset=utf-8,algorithm=md5-sess").into_bytes()
    }

    /// Checks the response to a challenge. Returns the user and the server's last token.
    ///
    /// # Errors
    /// When the response does not prove a user's password.
    pub fn verify(
        self,
        users: &Users,
        nonce: &str,
        response: &[u8],
    ) -> Result<(String, Vec<u8>), DigestError> {
        let directives = Directives::parse(response).ok_or(DigestError::Malformed)?;
        let user = directives.value("username")?;
        let password = users.get(user);
        // Realm, URI, nonce and protection are this side's, so any others fail the comparison. An
        // unknown user takes the same time.
        let transcript = Transcript {
            service: self,
            user,
            password: password.map_or("", |password| password.reveal().as_str()),
            nonce,
            client_nonce: directives.value("cnonce")?,
            authorization_id: directives.value("authzid").ok(),
        };
        let is_proved = is_same_secret(directives.value("response")?, transcript.response());
        if !is_proved || password.is_none() {
            return Err(DigestError::WrongPassword);
        }
        Ok((user.to_owned(), format!("rspauth={}", transcript.proof()).into_bytes()))
    }
}

impl Login {
    /// The response to a challenge. `client_nonce` must be unpredictable.
    ///
    /// # Errors
    /// When the challenge is malformed, or empty as from a server without SASL.
    pub fn respond(
        &self,
        service: Service,
        challenge: &[u8],
        client_nonce: &str,
    ) -> Result<(Vec<u8>, ServerProof), DigestError> {
        let directives = Directives::parse(challenge).ok_or(DigestError::Malformed)?;
        let (user, password) = (self.user.as_str(), self.password.reveal().as_str());
        let nonce = directives.value("nonce")?;
        let transcript =
            Transcript { service, user, password, nonce, client_nonce, authorization_id: None };
        let [user, realm, nonce, client_nonce, uri] =
            [user, service.realm, nonce, client_nonce, service.uri].map(quote);
        let response = format!(
            "charset=utf-8,username={user},realm={realm},nonce={nonce},nc=00000001,\
             cnonce={client_nonce},digest-uri={uri},response={},qop=auth",
            transcript.response()
        );
        Ok((response.into_bytes(), ServerProof(Secret::new(transcript.proof()))))
    }
}

impl ServerProof {
    /// # Errors
    /// When the server's last token is not this proof.
    pub fn verify(&self, token: &[u8]) -> Result<(), DigestError> {
        let directives = Directives::parse(token).ok_or(DigestError::Malformed)?;
        let is_proved = is_same_secret(directives.value("rspauth")?, self.0.reveal());
        if is_proved { Ok(()) } else { Err(DigestError::WrongProof) }
    }
}

impl Transcript<'_> {
    fn response(&self) -> String {
        self.digest("AUTHENTICATE")
    }

    fn proof(&self) -> String {
        self.digest("")
    }

    fn digest(&self, method: &str) -> String {
        let Self { service, nonce, client_nonce, .. } = *self;
        let secret = [self.user, service.realm, self.password].map(latin1_or_utf8).join(&b':');
        let mut key = Md5::digest(secret).to_vec();
        for part in [nonce, client_nonce].into_iter().chain(self.authorization_id) {
            key.push(b':');
            key.extend(part.bytes());
        }
        let (key, target) = (hex_md5(key), hex_md5(format!("{method}:{}", service.uri)));
        hex_md5(format!("{key}:{nonce}:00000001:{client_nonce}:auth:{target}"))
    }
}

impl Directives {
    /// Returns `None` for a malformed token, and for one that repeats a name.
    fn parse(token: &[u8]) -> Option<Self> {
        let mut rest = str::from_utf8(token).ok().filter(|text| text.len() <= TOKEN_BYTES_MAX)?;
        let mut directives = BTreeMap::new();
        loop {
            rest = rest.trim_start_matches([',', ' ', '\t', '\r', '\n']);
            if rest.is_empty() {
                return Some(Self(directives));
            }
            let (name, text) = rest.split_once('=')?;
            let (value, after) = split_value(text.trim_start())?;
            if directives.insert(name.trim_end().to_ascii_lowercase(), value).is_some() {
                return None;
            }
            rest = after;
        }
    }

    fn value(&self, name: &str) -> Result<&str, DigestError> {
        self.0.get(name).map(String::as_str).ok_or(DigestError::Malformed)
    }
}

/// The word or the quoted string at the start of `text`, and the text after it.
fn split_value(text: &str) -> Option<(String, &str)> {
    let Some(quoted) = text.strip_prefix('"') else {
        let (word, rest) = text.split_once(',').unwrap_or((text, ""));
        return Some((word.trim_end().to_owned(), rest));
    };
    let (mut characters, mut value) = (quoted.chars(), String::new());
    loop {
        match characters.next()? {
            '"' => return Some((value, characters.as_str())),
            '\\' => value.push(characters.next()?),
            character => value.push(character),
        }
    }
}

fn quote(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// RFC 2831 hashes a name or a password in ISO 8859-1 if that has all its characters.
fn latin1_or_utf8(text: &str) -> Vec<u8> {
    let latin1: Result<Vec<u8>, _> = text.chars().map(u8::try_from).collect();
    latin1.unwrap_or_else(|_| text.as_bytes().to_vec())
}

fn hex_md5(bytes: impl AsRef<[u8]>) -> String {
    format!("{:032x}", u128::from_be_bytes(Md5::digest(bytes).into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(user: &str, password: &str) -> Login {
        Login { user: user.to_owned(), password: Secret::new(password) }
    }

    fn response(login: &Login) -> Vec<u8> {
        login.respond(Service::CLIENTS, &Service::CLIENTS.challenge("n"), "c").unwrap().0
    }

    fn users(login: &Login) -> Users {
        Users::from([(login.user.clone(), login.password.clone())])
    }

    #[test]
    fn both_sides_compute_the_example_of_the_rfc() {
        let service = Service { realm: "elwood.innosoft.com", uri: "imap/elwood.innosoft.com" };
        let (chris, nonce) = (login("chris", "secret"), "OA6MG9tEQGm2hh");
        let (response, proof) =
            chris.respond(service, &service.challenge(nonce), "OA6MHXh6VqTrRk").unwrap();
        assert!(str::from_utf8(&response).unwrap().contains("=d388dad90d4bbd760a152321f2143af7,"));
        let (user, token) = service.verify(&users(&chris), nonce, &response).unwrap();
        assert_eq!(user, "chris");
        assert_eq!(token, b"rspauth=ea40f60335c427b5527b84dbabcdfffd");
        assert_eq!(proof.verify(&token), Ok(()));
        assert_eq!(proof.verify(b"rspauth="), Err(DigestError::WrongProof));
    }

    #[test]
    fn a_response_is_valid_for_one_password_nonce_and_service() {
        let alice = login("a\"l,i\\cé=", "密码");
        let verify = |service: Service, nonce, login: &Login| {
            service.verify(&users(&alice), nonce, &response(login)).map(|(user, _)| user)
        };
        assert_eq!(verify(Service::CLIENTS, "n", &alice), Ok(alice.user.clone()));
        let rejected = Err(DigestError::WrongPassword);
        assert_eq!(verify(Service::CLIENTS, "other", &alice), rejected);
        assert_eq!(verify(Service::QUORUM, "n", &alice), rejected);
        assert_eq!(verify(Service::CLIENTS, "n", &login(&alice.user, "")), rejected);
        assert_eq!(verify(Service::CLIENTS, "n", &login("unknown", "")), rejected);
    }

    #[test]
    fn truncated_ambiguous_and_oversized_responses_are_rejected() {
        let alice = login("alice", "secret");
        let valid = response(&alice);
        let verify = |token: &[u8]| Service::CLIENTS.verify(&users(&alice), "n", token);
        assert!((0..valid.len() - ",qop=auth".len()).all(|size| verify(&valid[..size]).is_err()));
        for suffix in [&b",USERNAME=bob"[..], b",a=\"\\", b"\xff", &[b' '; TOKEN_BYTES_MAX]] {
            assert_eq!(verify(&[&valid[..], suffix].concat()), Err(DigestError::Malformed));
        }
    }
}
