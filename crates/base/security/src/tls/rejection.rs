//! The reasons why a certificate is not trusted, worded for the operator who reads the log.

use thiserror::Error;

use super::{Purpose, Timestamp};

/// A rejected certificate.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("the certificate {subject:?} {rejection}")]
pub struct CertificateError {
    pub subject: String,
    pub rejection: Rejection,
}

/// Reasons why a certificate is rejected.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Rejection {
    #[error("is malformed, or has a malformed or overlong chain")]
    Malformed,
    #[error("expired on {0}")]
    Expired(Timestamp),
    #[error("is not valid before {0}")]
    NotYetValid(Timestamp),
    #[error("is issued by {0:?}, which does not lead to a CA in the trust store")]
    UnknownIssuer(String),
    #[error("has a key usage or an extended key usage that does not allow {}", .0.name())]
    WrongPurpose(Purpose),
    #[error("has an issuer, {0:?}, that may not issue it")]
    UnfitIssuer(String),
    #[error("has a name in its chain that the name constraints of {0:?} do not permit")]
    OutsideConstraints(String),
    #[error("has a critical extension that is not supported")]
    CriticalExtension,
    #[error(
        "is not valid for {host}; its subject alternative names are [{names}]. Add the host to the \
         certificate, or use a name that it has"
    )]
    WrongHost { host: String, names: String },
    #[error("is not acceptable: {0}")]
    Other(String),
}
