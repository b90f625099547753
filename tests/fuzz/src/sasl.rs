//! The tokens of a SASL exchange, one per line, as a server and as a client receives them.
//!
//! No input panics, and none authenticates: the input cannot know a password.

use std::collections::BTreeMap;

use security::Secret;
use security::sasl::oauth::{TokenError, TokenValidator, ValidToken};
use security::sasl::scram::{ScramCredential, ScramCredentials, ScramMechanism};
use security::sasl::{
    Authenticator, Credentials, EnabledMechanism, Login, Mechanism, SaslServerConfig, TokenContext,
};

const SCRAM: Mechanism = Mechanism::Scram(ScramMechanism::Sha256);

/// Every user exists, and no bearer token is valid.
#[derive(Debug)]
struct AnyUser;

impl ScramCredentials for AnyUser {
    fn get(&self, mechanism: ScramMechanism, _: &str) -> Option<ScramCredential> {
        Some(mechanism.credential(b"salted password", b"salt", 4096))
    }
}

impl TokenValidator for AnyUser {
    fn validate(&self, _: &str) -> Result<ValidToken, TokenError> {
        Err(TokenError::Signature)
    }
}

pub fn run(input: &[u8]) {
    let tokens = || input.split(|byte| *byte == b'\n');
    for mechanism in [Mechanism::Plain, SCRAM, Mechanism::OAuthBearer] {
        let mechanisms = vec![EnabledMechanism { mechanism, session_lifetime_ms: None }];
        let config =
            SaslServerConfig { mechanisms, plain_users: BTreeMap::new(), frame_bytes_max: 0 };
        let context = TokenContext {
            config: &config,
            scram: &AnyUser,
            oauth: Some(&AnyUser),
            kerberos: None,
            nonce: "server",
            now_ms: 0,
        };
        let mut server = Authenticator::default();
        server.handshake(&config, mechanism.name(), 1).expect("the mechanism is enabled");
        let _ = tokens().try_for_each(|token| server.authenticate(token, context).map(drop));
        assert!(!server.has_session());
    }
    let (user, password) = ("user".to_owned(), Secret::new("password"));
    let credentials = Credentials { mechanism: SCRAM, user, password, is_delegation_token: false };
    let (mut login, _) = Login::start(&credentials, "client");
    let _ = tokens().try_for_each(|token| login.respond(token).map(|next| assert!(next.is_some())));
}
