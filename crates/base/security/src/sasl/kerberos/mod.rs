//! The GSSAPI mechanism with Kerberos (RFC 4752): its settings, both sides of the exchange, and the
//! mapping of principals to users.
//!
//! Not the job of this module: tickets, keytabs and cryptography, which are behind
//! [`SecurityContext`].
//!
//! Invariant: a client is the principal of its ticket. As in Kafka, the authorization id that it
//! requests is ignored, and no security layer is offered.

mod context;
mod exchange;
mod rules;
mod settings;
#[cfg(test)]
mod tests;

pub use context::{ContextAcceptor, ContextStep, GssError, SecurityContext};
pub(super) use exchange::ClientExchange;
pub use exchange::{KerberosError, KerberosService, ServerExchange};
pub use rules::{RULES_KEY, RuleError, ShortNameRules};
pub use settings::{KerberosLogin, Keytab, SERVICE_NAME, TicketCache};
