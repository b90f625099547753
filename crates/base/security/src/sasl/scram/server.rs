//! The server's side of a SCRAM exchange.
//!
//! Invariants:
//! - The client's final message must repeat the server's nonce exactly, so a recorded exchange
//!   cannot be replayed (CVE-2024-56128).
//! - An unknown user is challenged too, and fails at the same step as a wrong password.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use base64::prelude::{BASE64_STANDARD, Engine};

use super::{ITERATIONS, ScramCredential, ScramLogin, ScramMechanism, attribute, xor};
use crate::Secret;
use crate::sasl::authenticator::Identity;
use crate::sasl::{Mechanism, SaslError, TokenContext};

/// The longest first message. The exchange keeps it until the client is authenticated.
const FIRST_MESSAGE_BYTES_MAX: usize = 4096;

/// An exchange that waits for the client's final message.
#[derive(Debug)]
pub(in crate::sasl) struct ServerExchange {
    mechanism: ScramMechanism,
    /// A user, or the id of a delegation token.
    user: String,
    /// None for an unknown user.
    identity: Option<Identity>,
    credential: ScramCredential,
    gs2_header: String,
    client_nonce: String,
    /// The client's nonce followed by the server's.
    nonce: String,
    /// The start of `AuthMessage`: both first messages.
    transcript: Secret,
}

struct ClientFirst<'a> {
    authorization_id: Option<String>,
    user: String,
    nonce: &'a str,
    is_token: bool,
    /// The message without its GS2 header.
    bare: &'a str,
}

impl ServerExchange {
    /// Handles the client's first message, and returns the server's.
    pub(in crate::sasl) fn start(
        mechanism: ScramMechanism,
        token: &[u8],
        context: TokenContext<'_>,
    ) -> Result<(Self, Vec<u8>), SaslError> {
        let malformed = || SaslError::MalformedScram(mechanism);
        let message = str::from_utf8(token).ok().filter(|it| it.len() <= FIRST_MESSAGE_BYTES_MAX);
        let message = message.ok_or_else(malformed)?;
        let first = ClientFirst::parse(message).ok_or_else(malformed)?;
        let (credential, identity) = first.look_up(mechanism, context)?;
        if first.authorization_id.is_some_and(|id| id != first.user) {
            return Err(SaslError::AuthorizationId);
        }
        let nonce = format!("{}{}", first.nonce, context.nonce);
        let salt = BASE64_STANDARD.encode(credential.salt.reveal());
        let response = format!("r={nonce},s={salt},i={}", credential.iterations);
        let exchange = Self {
            mechanism,
            user: first.user,
            identity,
            credential,
            gs2_header: message[..message.len() - first.bare.len()].to_owned(),
            client_nonce: first.nonce.to_owned(),
            nonce,
            transcript: Secret::new(format!("{},{response}", first.bare)),
        };
        Ok((exchange, response.into_bytes()))
    }

    /// Checks the client's proof, and returns its identity and the server's final message.
    pub(in crate::sasl) fn finish(self, token: &[u8]) -> Result<(Identity, Vec<u8>), SaslError> {
        let mechanism = self.mechanism;
        let (without_proof, proof) =
            self.parse_final(token).ok_or(SaslError::MalformedScram(mechanism))?;
        let message = format!("{},{without_proof}", self.transcript.reveal());
        let stored_key = self.credential.stored_key.reveal();
        let signature = mechanism.hmac(stored_key, message.as_bytes());
        let client_key = xor(&proof, &signature);
        let is_proven = proof.len() == signature.len()
            && verify_slices_are_equal(&mechanism.hash(&client_key), stored_key).is_ok();
        let identity = self.identity.ok_or(SaslError::UnknownUser(Mechanism::Scram(mechanism)))?;
        if !is_proven {
            let mechanism = Mechanism::Scram(mechanism);
            return Err(SaslError::WrongPassword { mechanism, user: self.user });
        }
        let signature = mechanism.hmac(self.credential.server_key.reveal(), message.as_bytes());
        Ok((identity, format!("v={}", BASE64_STANDARD.encode(signature)).into_bytes()))
    }

    /// The credential that the client must prove, or none for an unknown user.
    pub(in crate::sasl) fn login(&self) -> Option<ScramLogin> {
        let name = self.user.clone();
        Some(match self.identity.as_ref()?.principal.is_token_authenticated() {
            true => ScramLogin::DelegationToken { id: name },
            false => ScramLogin::User { mechanism: self.mechanism, name },
        })
    }

    /// The final message without its proof, and the proof; none unless it belongs to this exchange.
    fn parse_final<'a>(&self, token: &'a [u8]) -> Option<(&'a str, Vec<u8>)> {
        let (without_proof, proof) = str::from_utf8(token).ok()?.rsplit_once(",p=")?;
        let mut fields = without_proof.split(',');
        let binding = BASE64_STANDARD.decode(attribute(&mut fields, 'c')?).ok()?;
        let nonce = attribute(&mut fields, 'r')?;
        // Some clients leave the authorization id out of the repeated header.
        let has_header = binding == self.gs2_header.as_bytes() || binding == b"n,,";
        // librdkafka before 2.6.1 puts its own nonce in front of the whole nonce.
        let has_nonce =
            nonce == self.nonce || nonce.strip_prefix(&self.client_nonce) == Some(&self.nonce);
        let proof = BASE64_STANDARD.decode(proof).ok()?;
        (has_header && has_nonce).then_some((without_proof, proof))
    }
}

impl<'a> ClientFirst<'a> {
    /// `n,[a=id],n=user,r=nonce[,name=value...]`. Unknown extensions are ignored.
    fn parse(message: &'a str) -> Option<Self> {
        let (authorization, bare) = message.strip_prefix("n,")?.split_once(',')?;
        let authorization_id = match authorization {
            "" => None,
            text => Some(unescape(text.strip_prefix("a=")?)?),
        };
        let mut fields = bare.split(',');
        let user = unescape(attribute(&mut fields, 'n')?)?;
        let nonce = attribute(&mut fields, 'r')?;
        let is_token = fields.any(|extension| is_token_extension(extension.as_bytes()));
        let is_printable = nonce.bytes().all(|byte| byte.is_ascii_graphic());
        is_printable.then_some(Self { authorization_id, user, nonce, is_token, bare })
    }

    /// The credential to check the client against, and the identity that it proves.
    fn look_up(
        &self,
        mechanism: ScramMechanism,
        context: TokenContext<'_>,
    ) -> Result<(ScramCredential, Option<Identity>), SaslError> {
        if self.is_token {
            let token = context.scram.delegation_token(mechanism, &self.user);
            let token = token.ok_or(SaslError::DelegationToken(mechanism))?;
            let principal = token.owner.with_token_authenticated(true);
            let expires_at_ms = Some(context.now_ms.saturating_add(token.lifetime_ms));
            return Ok((token.credential, Some(Identity { principal, expires_at_ms })));
        }
        // Derived for every user, so that the response time does not reveal an unknown one.
        let decoy = context.scram.decoy(mechanism, &self.user);
        let credential = context.scram.get(mechanism, &self.user);
        let credential = credential.filter(|it| it.iterations >= *ITERATIONS.start() as i32);
        Ok(credential.map_or((decoy, None), |it| (it, Some(Identity::of_user(&self.user)))))
    }
}

/// Decodes `=2C` and `=3D` in a name; any other `=` is malformed.
fn unescape(name: &str) -> Option<String> {
    let mut parts = name.split('=');
    let mut unescaped = parts.next()?.to_owned();
    for part in parts {
        match part.split_at_checked(2)? {
            ("2C", rest) => unescaped.extend([",", rest]),
            ("3D", rest) => unescaped.extend(["=", rest]),
            _ => return None,
        }
    }
    Some(unescaped)
}

/// Whether a field of the first message says that the user name is the id of a delegation token.
pub(in crate::sasl) fn is_token_extension(field: &[u8]) -> bool {
    field.eq_ignore_ascii_case(b"tokenauth=true")
}
