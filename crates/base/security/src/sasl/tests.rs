//! Both sides of the exchanges against each other, and against the example of RFC 7677.

use std::collections::BTreeMap;
use std::num::{NonZeroU32, NonZeroU64};

use base64::prelude::{BASE64_STANDARD, Engine};
use protocol::ApiKey;

use super::delegation::TokenCredential;
use super::oauth::{TokenError, TokenValidator, ValidToken};
use super::scram::{ScramCredential, ScramCredentials, ScramMechanism};
use super::*;
use crate::{Principal, Secret};

const SCRAM: Mechanism = Mechanism::Scram(ScramMechanism::Sha256);
const CLIENT_NONCE: &str = "rOprNGfwEbeRWgbNEkqO";
const SERVER_NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const SALT: &str = "W22ZaJ0SNY7soEsUEjb6gQ==";
const USERS: [&str; 3] = ["user", "bob", "a,b=ü"];

/// All of [`USERS`] have the password `pencil`.
#[derive(Debug)]
struct Store;

struct Server {
    config: SaslServerConfig,
    authenticator: Authenticator,
    now_ms: u64,
}

impl ScramCredentials for Store {
    fn get(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let salt = BASE64_STANDARD.decode(SALT).unwrap();
        let iterations = NonZeroU32::new(4096).unwrap();
        let salted = mechanism.salt_password(&Secret::new("pencil"), &salt, iterations);
        USERS.contains(&user).then(|| mechanism.credential(salted.reveal(), &salt, 4096))
    }

    /// The token `id` belongs to bob, and has his password.
    fn delegation_token(&self, mechanism: ScramMechanism, id: &str) -> Option<TokenCredential> {
        let credential = self.get(mechanism, "bob").filter(|_| id == "id")?;
        Some(TokenCredential { credential, owner: Principal::user("bob"), lifetime_ms: 2000 })
    }
}

/// The token `USER.LIFETIME_MS` is valid.
impl TokenValidator for Store {
    fn validate(&self, token: &str) -> Result<ValidToken, TokenError> {
        let (subject, lifetime_ms) = token.split_once('.').ok_or(TokenError::Signature)?;
        Ok(ValidToken { subject: subject.to_owned(), lifetime_ms: lifetime_ms.parse().unwrap() })
    }
}

impl Server {
    fn new(lifetime_ms: u64) -> Self {
        let session_lifetime_ms = NonZeroU64::new(lifetime_ms);
        let enabled = |mechanism| EnabledMechanism { mechanism, session_lifetime_ms };
        let config = SaslServerConfig {
            mechanisms: Mechanism::ALL.map(enabled).into(),
            plain_users: BTreeMap::from(USERS.map(|it| (it.to_owned(), Secret::new("pencil")))),
            frame_bytes_max: 512 << 10,
        };
        Self { config, authenticator: Authenticator::default(), now_ms: 0 }
    }

    fn after_handshake(mechanism: Mechanism) -> Self {
        let mut server = Self::new(0);
        server.authenticator.handshake(&server.config, mechanism.name(), 1).unwrap();
        server
    }

    fn send(&mut self, token: impl AsRef<[u8]>) -> Result<Challenge, SaslError> {
        let (config, now_ms) = (&self.config, self.now_ms);
        let context = TokenContext {
            config,
            scram: &Store,
            oauth: Some(&Store),
            kerberos: None,
            nonce: SERVER_NONCE,
            now_ms,
        };
        self.authenticator.authenticate(token.as_ref(), context)
    }

    fn log_in(&mut self, credentials: &Credentials) -> Result<Challenge, SaslError> {
        assert_eq!(self.route(ApiKey::SaslHandshake), Ok(Route::Handshake));
        self.authenticator.handshake(&self.config, credentials.mechanism.name(), 1)?;
        let (mut login, mut token) = Login::start(credentials, CLIENT_NONCE);
        loop {
            assert_eq!(self.route(ApiKey::SaslAuthenticate), Ok(Route::Authenticate));
            assert!(self.route(ApiKey::Produce).is_err());
            let challenge = self.send(token)?;
            match login.respond(challenge.token.reveal()).unwrap() {
                Some(next) => token = next,
                None => return Ok(challenge),
            }
        }
    }

    fn route(&mut self, key: ApiKey) -> Result<Route, SaslError> {
        self.authenticator.route(key, self.now_ms)
    }
}

fn credentials(mechanism: Mechanism, user: &str, password: &str) -> Credentials {
    let (user, password) = (user.to_owned(), Secret::new(password));
    Credentials { mechanism, user, password, is_delegation_token: false }
}

fn server_first(nonce: &str, iterations: u32) -> String {
    format!("r={nonce},s={SALT},i={iterations}")
}

#[test]
fn the_exchange_is_that_of_rfc_7677() {
    let mut server = Server::after_handshake(SCRAM);
    let (mut login, first) = Login::start(&credentials(SCRAM, "user", "pencil"), CLIENT_NONCE);
    assert_eq!(first, b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
    let nonce = format!("{CLIENT_NONCE}{SERVER_NONCE}");
    let challenge = server.send(first).unwrap();
    assert_eq!(challenge.token.reveal(), server_first(&nonce, 4096).as_bytes());
    assert_eq!(challenge.principal, None);
    let last = login.respond(challenge.token.reveal()).unwrap().unwrap();
    let proof = "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
    assert_eq!(last, format!("c=biws,r={nonce},p={proof}").as_bytes());
    let challenge = server.send(last).unwrap();
    assert_eq!(challenge.token.reveal(), b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    assert_eq!(login.respond(challenge.token.reveal()), Ok(None));
}

#[test]
fn every_mechanism_admits_the_right_password_and_hides_whether_a_user_exists() {
    for mechanism in [Mechanism::Plain, SCRAM, Mechanism::Scram(ScramMechanism::Sha512)] {
        for user in USERS {
            let mut server = Server::new(0);
            let challenge = server.log_in(&credentials(mechanism, user, "pencil")).unwrap();
            assert_eq!(challenge.principal, Some(Principal::user(user)));
            assert_eq!(server.route(ApiKey::Produce), Ok(Route::Service));
        }
        let [wrong, unknown] = [("user", "hunter2"), ("hunter2", "pencil")].map(|(user, it)| {
            let mut server = Server::new(0);
            let error = server.log_in(&credentials(mechanism, user, it)).unwrap_err();
            assert!(server.route(ApiKey::Produce).is_err());
            assert!(!format!("{error} {error:?}").contains("hunter2"), "{error}");
            error
        });
        assert_ne!(wrong, unknown);
        assert_eq!(wrong.client_message(false), unknown.client_message(false));
    }
}

#[test]
fn only_api_versions_and_the_handshake_are_served_before_authentication() {
    let mut server = Server::new(0);
    for key in ApiKey::ALL {
        let expected = match key {
            ApiKey::ApiVersions => Ok(Route::Service),
            ApiKey::SaslHandshake => Ok(Route::Handshake),
            key => Err(SaslError::UnexpectedRequest(key)),
        };
        assert_eq!(server.route(key), expected);
    }
    assert!((0..4).any(|_| server.route(ApiKey::ApiVersions).is_err()));
    let Server { mut authenticator, config, .. } = server;
    assert_eq!(authenticator.handshake(&config, "plain", 1), Err(SaslError::UnsupportedMechanism));
    assert_eq!(authenticator.handshake(&config, "PLAIN", 0), Ok(()));
    assert!(authenticator.expects_bare_token());
}

#[test]
fn malformed_plain_tokens_get_kafkas_messages() {
    for (token, expected) in [
        ("user\0pencil", "expected 3 tokens, got 2"),
        ("\0user\0pencil\0\0\0", "expected 3 tokens, got 4"),
        ("\0\0pencil", "username not specified"),
        ("\0nobody\0", "password not specified"),
        ("bob\0user\0pencil", "authorization id that is different from username"),
    ] {
        let error = Server::after_handshake(Mechanism::Plain).send(token).unwrap_err();
        assert!(error.client_message(false).ends_with(expected), "{error}");
    }
    assert!(Server::after_handshake(Mechanism::Plain).send("user\0user\0pencil").is_ok());
}

#[test]
fn a_first_scram_message_is_checked() {
    let send = |token: &str| Server::after_handshake(SCRAM).send(token).map(drop);
    assert_eq!(send("n,a=user,n=user,r=1,other=x"), Ok(()));
    assert_eq!(send("n,a=bob,n=user,r=1"), Err(SaslError::AuthorizationId));
    let scram = ScramMechanism::Sha256;
    assert_eq!(send("n,,n=user,r=1,tokenauth=true"), Err(SaslError::DelegationToken(scram)));
    let long = format!("n,,n=user,r={}", "1".repeat(5000));
    for token in ["", "p=x,,n=user,r=1", "n,,n=user", "n,,n=u=ü,r=1", "n,,n=user,r=a b", &long] {
        assert_eq!(send(token), Err(SaslError::MalformedScram(scram)), "{token}");
    }
}

#[test]
fn an_unknown_scram_user_fails_at_the_same_step_as_a_wrong_password() {
    let last = format!("c=biws,r=abc{SERVER_NONCE},p={}", BASE64_STANDARD.encode([0_u8; 32]));
    for user in ["user", "nobody"] {
        let first = format!("n,,n={user},r=abc");
        let mut server = Server::after_handshake(SCRAM);
        let challenge = server.send(&first).unwrap();
        assert_eq!(Server::after_handshake(SCRAM).send(&first), Ok(challenge));
        let message = server.send(&last).unwrap_err().client_message(false);
        assert!(message.contains("due to invalid credentials"), "{message}");
        let as_bob = Server::after_handshake(SCRAM).send(format!("n,a=bob,n={user},r=abc"));
        assert_eq!(as_bob, Err(SaslError::AuthorizationId));
    }
}

/// A final message with a valid proof over the given nonce and header.
fn final_message(binding: &str, nonce: &str) -> String {
    use aws_lc_rs::{digest, hmac};
    let sign = |key: &[u8], text: &str| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes())
    };
    let (salt, iterations) = (BASE64_STANDARD.decode(SALT).unwrap(), 4096.try_into().unwrap());
    let salted = ScramMechanism::Sha256.salt_password(&Secret::new("pencil"), &salt, iterations);
    let client_key = sign(salted.reveal(), "Client Key");
    let stored_key = digest::digest(&digest::SHA256, client_key.as_ref());
    let first = server_first(&format!("abc{SERVER_NONCE}"), 4096);
    let without_proof = format!("c={binding},r={nonce}");
    let signature = sign(stored_key.as_ref(), &format!("n=user,r=abc,{first},{without_proof}"));
    let proof = client_key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b);
    format!("{without_proof},p={}", BASE64_STANDARD.encode(proof.collect::<Vec<_>>()))
}

/// CVE-2024-56128.
#[test]
fn the_final_nonce_is_the_servers_or_the_form_of_old_librdkafka() {
    let is_admitted = |message: String| {
        let mut server = Server::after_handshake(SCRAM);
        server.send("n,,n=user,r=abc").unwrap();
        server.send(message).is_ok()
    };
    let nonce = format!("abc{SERVER_NONCE}");
    assert!(is_admitted(final_message("biws", &nonce)));
    assert!(is_admitted(final_message("biws", &format!("abc{nonce}"))));
    for other in ["abc", SERVER_NONCE, &format!("x{nonce}"), &format!("abcabc{nonce}")] {
        assert!(!is_admitted(final_message("biws", other)), "{other}");
    }
    assert!(!is_admitted(final_message("biws", &format!("{nonce}x"))));
    assert!(!is_admitted(final_message("eSws", &nonce)));
    assert!(!is_admitted(format!("c=biws,r={nonce},p=")));
    assert!(!is_admitted(final_message("biws", &nonce).replace('=', "=A")));
}

#[test]
fn a_client_rejects_a_server_that_cannot_prove_itself_or_demands_too_much() {
    let start = || Login::start(&credentials(SCRAM, "user", "pencil"), "abc").0;
    let respond = |text: String| start().respond(text.as_bytes());
    assert_eq!(respond(server_first("other", 4096)), Err(LoginError::Malformed));
    assert_eq!(respond(server_first("abcd", 1)), Err(LoginError::Iterations(1)));
    assert_eq!(respond(server_first("abcd", u32::MAX)), Err(LoginError::Iterations(u32::MAX)));
    for last in ["", "v=", "e=other-error", "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="] {
        let mut login = start();
        login.respond(server_first("abcd", 4096).as_bytes()).unwrap();
        assert_eq!(login.respond(last.as_bytes()), Err(LoginError::ServerSignature));
    }
}

#[test]
fn a_session_expires_unless_the_same_user_authenticates_again() {
    let expired = || {
        let mut server = Server::new(1000);
        let challenge = server.log_in(&credentials(SCRAM, "user", "pencil")).unwrap();
        assert_eq!(challenge.session_lifetime_ms, 1000);
        server.now_ms = 1000;
        assert_eq!(server.route(ApiKey::Fetch), Ok(Route::Service));
        server.now_ms = 1001;
        assert_eq!(server.route(ApiKey::Fetch), Err(SaslError::SessionExpired));
        server
    };
    let mut server = expired();
    server.log_in(&credentials(SCRAM, "user", "pencil")).unwrap();
    assert_eq!(server.route(ApiKey::Fetch), Ok(Route::Service));
    for (credentials, expected) in [
        (credentials(SCRAM, "bob", "pencil"), "from User.user: User.bob"),
        (credentials(Mechanism::Plain, "user", "pencil"), "of mechanism 'SCRAM-SHA-256'"),
        (credentials(SCRAM, "user", "old"), "during re-authentication due to invalid"),
    ] {
        let error = expired().log_in(&credentials).unwrap_err();
        assert!(error.client_message(true).contains(expected), "{error}");
    }
}

#[test]
fn a_session_without_a_lifetime_is_not_renewed() {
    let mut server = Server::new(0);
    server.log_in(&credentials(Mechanism::Plain, "user", "pencil")).unwrap();
    server.now_ms = u64::MAX;
    assert_eq!(server.route(ApiKey::SaslHandshake), Ok(Route::Service));
}

#[test]
fn a_second_reauthentication_within_a_second_is_left_to_the_service() {
    let (mut server, user) = (Server::new(5000), credentials(Mechanism::Plain, "user", "pencil"));
    server.log_in(&user).unwrap();
    server.log_in(&user).unwrap();
    server.now_ms = 999;
    assert_eq!(server.route(ApiKey::SaslHandshake), Ok(Route::Service));
    server.now_ms = 1000;
    server.log_in(&user).unwrap();
}

#[test]
fn a_session_ends_with_its_bearer_token() {
    let token = credentials(Mechanism::OAuthBearer, "", "alice.2000");
    for (limit_ms, lifetime_ms) in [(0, 2000), (9000, 2000), (500, 500)] {
        let mut server = Server::new(limit_ms);
        let challenge = server.log_in(&token).unwrap();
        assert_eq!(challenge.principal, Some(Principal::user("alice")));
        assert_eq!(challenge.session_lifetime_ms, lifetime_ms);
        server.now_ms = lifetime_ms + 1;
        assert_eq!(server.route(ApiKey::Fetch), Err(SaslError::SessionExpired));
        server.log_in(&token).unwrap();
        assert_eq!(server.route(ApiKey::Fetch), Ok(Route::Service));
    }
}

#[test]
fn an_invalid_bearer_token_is_rejected_in_two_steps() {
    let refusal = r#"{"status":"invalid_token"}"#;
    for second in ["\x01", "n,,\x01auth=Bearer alice.1\x01\x01"] {
        let mut server = Server::after_handshake(Mechanism::OAuthBearer);
        let (mut login, first) = Login::start(&credentials(Mechanism::OAuthBearer, "", "x"), "");
        let challenge = server.send(first).unwrap();
        assert_eq!(
            (&challenge.token.reveal()[..], challenge.principal),
            (refusal.as_bytes(), None)
        );
        let reason = SaslError::InvalidToken(TokenError::Signature);
        assert_eq!(server.route(ApiKey::Metadata), Err(reason));
        assert_eq!(login.respond(refusal.as_bytes()), Ok(Some(vec![1])));
        assert_eq!(login.respond(b""), Err(LoginError::TokenRejected));
        assert_eq!(server.send(second).unwrap_err().client_message(false), refusal);
    }
}

#[test]
fn a_first_bearer_message_is_checked() {
    let send = |text: &str| {
        Server::after_handshake(Mechanism::OAuthBearer).send(text.replace('|', "\x01")).map(drop)
    };
    let extensions = BTreeMap::from([("cluster".to_owned(), Secret::new("a b"))]);
    let (_, first) = Login::start_bearer(&Secret::new("bob.1"), &extensions);
    assert_eq!(first, b"n,,\x01auth=Bearer bob.1\x01cluster=a b\x01\x01");
    assert_eq!(send("n,a=bob,|host=a|auth=bearer  bob.1||"), Ok(()));
    assert_eq!(send("n,a=admin,|auth=Bearer bob.1||"), Err(SaslError::AuthorizationId));
    for text in ["|", "n,,||", "n,,|auth=Basic bob.1||", "n,,|auth=Bearer bob.1|a1=b||"] {
        assert_eq!(send(text), Err(SaslError::MalformedBearer), "{text}");
    }
}

#[test]
fn a_delegation_token_gives_its_owner_a_session_that_ends_with_it() {
    let mut server = Server::new(0);
    let as_user = credentials(SCRAM, "id", "pencil");
    assert_eq!(Server::new(0).log_in(&as_user), Err(SaslError::UnknownUser(SCRAM)));
    let challenge = server.log_in(&Credentials { is_delegation_token: true, ..as_user }).unwrap();
    let principal = challenge.principal.unwrap();
    assert!(principal == Principal::user("bob") && principal.is_token_authenticated());
    server.now_ms = 2001;
    assert_eq!(server.route(ApiKey::Fetch), Err(SaslError::SessionExpired));
}

#[test]
fn only_a_delegation_token_makes_a_scram_login_block() {
    let server = Server::after_handshake(Mechanism::Scram(ScramMechanism::Sha256));
    assert!(server.authenticator.may_block(b"n,,n=id,r=a,tokenauth=true"));
    assert!(!server.authenticator.may_block(b"n,,n=tokenauth,r=a"));
}
