//! Both sides of the exchange of RFC 4752.
//!
//! ```text
//! client: ticket            (empty)                  wrap(chosen layer, authorization id)
//! server:        own proof           wrap(layers)
//! ```
//!
//! Java's client does not request the server's proof, so the layers follow its ticket directly.
//!
//! Invariant: a client is authenticated only by its last token, which proves that it has the key
//! of the ticket.

use thiserror::Error;

use super::{ContextAcceptor, GssError, RuleError, SecurityContext, ShortNameRules};

/// The bit for "no security layer".
const NO_LAYER: u8 = 1;
/// That bit with a maximum message size of 0: the server's offer, and the client's choice.
const WITHOUT_LAYER: [u8; 4] = [NO_LAYER, 0, 0, 0];
/// The principal of tickets that a KDC issues without credentials (RFC 8062).
const ANONYMOUS: &str = "WELLKNOWN/ANONYMOUS@";

/// The Kerberos service of a listener.
#[derive(Debug)]
pub struct KerberosService {
    pub acceptor: Box<dyn ContextAcceptor>,
    pub rules: ShortNameRules,
    /// Empty if there is none.
    pub default_realm: String,
}

/// Reasons why an exchange fails.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum KerberosError {
    #[error(transparent)]
    Library(#[from] GssError),
    #[error("the token is not the next one of a Kerberos exchange")]
    UnexpectedToken,
    #[error("the peer requires a SASL security layer, which Kafka does not use")]
    SecurityLayer,
    #[error("the ticket is anonymous")]
    Anonymous,
    #[error("principal {principal:?}: {source}")]
    Rules { principal: String, source: RuleError },
}

/// A server's exchange after a valid ticket.
#[derive(Debug)]
pub struct ServerExchange {
    context: Box<dyn SecurityContext>,
    principal: String,
    has_offered_layers: bool,
}

/// A client's exchange after it has sent its ticket.
#[derive(Debug)]
pub(crate) struct ClientExchange {
    context: Box<dyn SecurityContext>,
    awaited: Awaited,
}

#[derive(Debug)]
enum Awaited {
    Proof,
    Layers,
    Success,
}

impl ServerExchange {
    /// Checks the ticket, and returns the server's first token. May block.
    ///
    /// # Errors
    /// When the ticket is not valid for the service.
    pub fn start(
        ticket: &[u8],
        service: &KerberosService,
    ) -> Result<(Self, Vec<u8>), KerberosError> {
        let mut context = service.acceptor.new_context()?;
        let step = context.step(ticket)?;
        let principal = step.peer.ok_or(KerberosError::UnexpectedToken)?;
        if principal.starts_with(ANONYMOUS) {
            return Err(KerberosError::Anonymous);
        }
        let mut exchange = Self { context, principal, has_offered_layers: false };
        let token = if step.token.is_empty() { exchange.offer_layers()? } else { step.token };
        Ok((exchange, token))
    }

    /// Returns the server's next token, and the user once it is proven.
    pub(crate) fn step(
        &mut self,
        token: &[u8],
        service: &KerberosService,
    ) -> Result<(Vec<u8>, Option<String>), KerberosError> {
        let (token, principal) = self.step_to_principal(token)?;
        let user = |principal: &str| {
            let user = service.rules.short_name(principal, &service.default_realm);
            user.map_err(|source| KerberosError::Rules { principal: principal.to_owned(), source })
        };
        Ok((token, principal.map(user).transpose()?))
    }

    /// Returns the server's next token, and the client's principal once it is proven.
    ///
    /// # Errors
    /// When the token is not the client's next one.
    pub fn step_to_principal(
        &mut self,
        token: &[u8],
    ) -> Result<(Vec<u8>, Option<&str>), KerberosError> {
        if !self.has_offered_layers {
            return match token {
                [] => Ok((self.offer_layers()?, None)),
                _ => Err(KerberosError::UnexpectedToken),
            };
        }
        match self.context.unwrap(token)?[..] {
            [NO_LAYER, _, _, _, ..] => Ok((Vec::new(), Some(&self.principal))),
            [_, _, _, _, ..] => Err(KerberosError::SecurityLayer),
            _ => Err(KerberosError::UnexpectedToken),
        }
    }

    fn offer_layers(&mut self) -> Result<Vec<u8>, GssError> {
        self.has_offered_layers = true;
        self.context.wrap(&WITHOUT_LAYER)
    }
}

impl ClientExchange {
    pub(crate) const fn new(context: Box<dyn SecurityContext>) -> Self {
        Self { context, awaited: Awaited::Proof }
    }

    /// Returns the next token to send; none if the login is complete.
    pub(crate) fn respond(&mut self, challenge: &[u8]) -> Result<Option<Vec<u8>>, KerberosError> {
        match self.awaited {
            Awaited::Proof => {
                let step = self.context.step(challenge)?;
                step.peer.ok_or(KerberosError::UnexpectedToken)?;
                self.awaited = Awaited::Layers;
                Ok(Some(step.token))
            }
            Awaited::Layers => match self.context.unwrap(challenge)?[..] {
                [layers, _, _, _] if layers & NO_LAYER != 0 => {
                    self.awaited = Awaited::Success;
                    Ok(Some(self.context.wrap(&WITHOUT_LAYER)?))
                }
                [_, _, _, _] => Err(KerberosError::SecurityLayer),
                _ => Err(KerberosError::UnexpectedToken),
            },
            Awaited::Success => Ok(None),
        }
    }
}
