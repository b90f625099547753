//! Verifies a peer's certificate chain against a trust store.
//!
//! webpki does the work, except for four kinds of certificates that Java accepts and webpki
//! rejects:
//!
//! | certificate | check |
//! |---|---|
//! | itself in the trust store (pinned) | byte equality instead of a chain |
//! | X.509 version 1, or a CA's own | [`TrustStore::verify_legacy_chain`] |
//! | host name only in the common name | [`matches_common_name`] |
//!
//! Invariants, for every kind:
//! - The peer's certificate and all intermediates are within their validity period.
//! - The peer's key usage and extended key usage allow the purpose.
//! - Every issuer is a CA that may sign certificates. A pinned server certificate issues nothing.
//! - Name constraints are never bypassed. Where webpki cannot apply them, the chain is rejected.

use std::time::Duration;

use rustls_pki_types::{CertificateDer, ServerName, TrustAnchor, UnixTime};
use thiserror::Error;
use webpki::{ALL_VERIFICATION_ALGS, EndEntityCert, ExtendedKeyUsageValidator, KeyPurposeIdIter};

use super::{Certificate, Purpose, Timestamp};

/// The most certificates after the peer's own. It bounds the work for a hostile chain.
const INTERMEDIATES_MAX: usize = 8;

/// The certificates that are trusted.
#[derive(Debug, Clone)]
pub struct TrustStore {
    certificates: Vec<Certificate>,
    /// The certificate authorities, in webpki's form.
    anchors: Vec<TrustAnchor<'static>>,
}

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
    #[error("has a critical extension that is not supported")]
    CriticalExtension,
    #[error(
        "is not valid for {host}; its subject alternative names are [{names}]. Add the host to the \
         certificate, or use a name that it has"
    )]
    WrongHost { host: String, names: String },
    /// Another of webpki's checks failed.
    #[error("is not acceptable: {0}")]
    Other(String),
}

impl TrustStore {
    pub fn new(certificates: Vec<Certificate>) -> Self {
        let authorities = certificates.iter().filter(|certificate| is_authority(certificate));
        let anchors = authorities.filter_map(|it| webpki::anchor_from_trusted_cert(&it.der).ok());
        Self { anchors: anchors.map(|anchor| anchor.to_owned()).collect(), certificates }
    }

    /// The public certificate authorities, which Java trusts if no trust store is configured.
    pub fn public() -> Self {
        Self { certificates: Vec::new(), anchors: webpki_roots::TLS_SERVER_ROOTS.to_vec() }
    }

    /// The configured certificates; none for the public authorities.
    pub fn certificates(&self) -> &[Certificate] {
        &self.certificates
    }

    /// Verifies the peer's certificate, and that it is valid for `host` if there is one.
    ///
    /// # Errors
    /// When it is not trusted.
    pub fn verify(
        &self,
        peer: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        purpose: Purpose,
        host: Option<&ServerName<'_>>,
        now: Timestamp,
    ) -> Result<(), CertificateError> {
        let peer = Certificate::parse(peer)
            .ok_or(CertificateError { subject: String::new(), rejection: Rejection::Malformed })?;
        self.verify_chain(&peer, intermediates, purpose, now)
            .and_then(|is_constrained| {
                host.map_or(Ok(()), |host| verify_host(&peer, host, is_constrained))
            })
            .map_err(|rejection| CertificateError { subject: peer.subject, rejection })
    }

    /// Returns whether an issuer in the chain has name constraints.
    fn verify_chain(
        &self,
        peer: &Certificate,
        intermediates: &[CertificateDer<'_>],
        purpose: Purpose,
        now: Timestamp,
    ) -> Result<bool, Rejection> {
        check_validity(peer, now)?;
        let extensions = &peer.extensions;
        if extensions.forbids_signatures || extensions.forbidden_purposes.contains(&purpose) {
            return Err(Rejection::WrongPurpose(purpose));
        }
        if extensions.has_unknown_critical {
            return Err(Rejection::CriticalExtension);
        }
        if self.certificates.contains(peer) {
            return Ok(false);
        }
        if intermediates.len() > INTERMEDIATES_MAX {
            return Err(Rejection::Malformed);
        }
        if peer.is_version_1 || extensions.is_ca {
            return self.verify_legacy_chain(peer, intermediates, purpose, now).map(|()| false);
        }
        self.verify_with_webpki(peer, intermediates, purpose, now)
    }

    fn verify_with_webpki(
        &self,
        peer: &Certificate,
        intermediates: &[CertificateDer<'_>],
        purpose: Purpose,
        now: Timestamp,
    ) -> Result<bool, Rejection> {
        let rejection = |error| match error {
            webpki::Error::UnknownIssuer | webpki::Error::InvalidSignatureForPublicKey => {
                Rejection::UnknownIssuer(peer.issuer.clone())
            }
            webpki::Error::CertExpired { not_after, .. } => {
                let not_after = Timestamp(not_after.as_secs() as i64);
                Rejection::Other(format!("an intermediate certificate expired on {not_after}"))
            }
            webpki::Error::UnsupportedSignatureAlgorithmContext(_) => {
                let reason = "its signature algorithm is not supported; examples are SHA-1, and \
                              RSA-PSS whose salt is longer than its digest";
                Rejection::Other(reason.to_owned())
            }
            other => Rejection::Other(format!("{other:?}")),
        };
        let time = UnixTime::since_unix_epoch(Duration::from_secs(now.0.max(0) as u64));
        let (algorithms, anchors) = (ALL_VERIFICATION_ALGS, &self.anchors);
        let end_entity = EndEntityCert::try_from(&peer.der).map_err(rejection)?;
        let path = end_entity
            .verify_for_usage(algorithms, anchors, intermediates, time, AnyPurpose, None, None)
            .map_err(rejection)?;
        let mut is_constrained = path.anchor().name_constraints.is_some();
        for issuer in path.intermediate_certificates() {
            let issuer = Certificate::parse(&issuer.der()).ok_or(Rejection::Malformed)?;
            // webpki ignores the key usage.
            let extensions = &issuer.extensions;
            if extensions.forbids_issuing || extensions.forbidden_purposes.contains(&purpose) {
                return Err(Rejection::UnfitIssuer(issuer.subject));
            }
            is_constrained |= extensions.has_name_constraints;
        }
        Ok(is_constrained)
    }

    /// Follows the signatures from the peer's certificate to a trusted authority.
    fn verify_legacy_chain(
        &self,
        peer: &Certificate,
        intermediates: &[CertificateDer<'_>],
        purpose: Purpose,
        now: Timestamp,
    ) -> Result<(), Rejection> {
        let unused = intermediates.iter().map(|der| Certificate::parse(der));
        let mut unused: Vec<_> = unused.collect::<Option<_>>().ok_or(Rejection::Malformed)?;
        let mut current = peer.clone();
        for depth in 0.. {
            let mut authorities = self.certificates.iter().filter(|it| is_authority(it));
            if let Some(authority) = authorities.find(|it| current.is_signed_by(it)) {
                return check_issuer(authority, depth);
            }
            let Some(position) = unused.iter().position(|it| current.is_signed_by(it)) else {
                break;
            };
            current = unused.swap_remove(position);
            check_issuer(&current, depth)?;
            let extensions = &current.extensions;
            if !extensions.is_ca
                || extensions.has_unknown_critical
                || extensions.forbidden_purposes.contains(&purpose)
                || check_validity(&current, now).is_err()
            {
                return Err(Rejection::UnfitIssuer(current.subject));
            }
        }
        Err(Rejection::UnknownIssuer(peer.issuer.clone()))
    }
}

/// Leaves the extended key usage to this module, because webpki rejects `anyExtendedKeyUsage`.
struct AnyPurpose;

impl ExtendedKeyUsageValidator for AnyPurpose {
    fn validate(&self, _: KeyPurposeIdIter<'_, '_>) -> Result<(), webpki::Error> {
        Ok(())
    }
}

/// Whether a trusted certificate may issue others. Version 1 cannot say so, and counts as a CA if
/// it is self-issued, as in Java.
fn is_authority(certificate: &Certificate) -> bool {
    let is_old_root = certificate.is_version_1 && certificate.subject_der == certificate.issuer_der;
    (certificate.extensions.is_ca || is_old_root) && !certificate.extensions.forbids_issuing
}

/// Checks the constraints of an issuer that has `depth` intermediates below it.
fn check_issuer(issuer: &Certificate, depth: u32) -> Result<(), Rejection> {
    let extensions = &issuer.extensions;
    let is_too_deep = extensions.path_length_max.is_some_and(|max| depth > max);
    if is_too_deep || extensions.forbids_issuing || extensions.has_name_constraints {
        return Err(Rejection::UnfitIssuer(issuer.subject.clone()));
    }
    Ok(())
}

fn check_validity(certificate: &Certificate, now: Timestamp) -> Result<(), Rejection> {
    if now < certificate.not_before {
        return Err(Rejection::NotYetValid(certificate.not_before));
    }
    if now > certificate.not_after {
        return Err(Rejection::Expired(certificate.not_after));
    }
    Ok(())
}

/// As in Java, an IP address must be an alternative name, and the common name counts only if no
/// alternative name is a DNS name.
pub(super) fn verify_host(
    peer: &Certificate,
    host: &ServerName<'_>,
    is_constrained: bool,
) -> Result<(), Rejection> {
    let names = peer.alternative_names();
    let is_valid = match (host, &peer.common_name) {
        (ServerName::DnsName(host), Some(common_name))
            if !names.iter().any(|name| name.starts_with("DNS:")) =>
        {
            !is_constrained && matches_common_name(common_name, host.as_ref())
        }
        _ if peer.is_version_1 => false,
        _ => EndEntityCert::try_from(&peer.der)
            .is_ok_and(|it| it.verify_is_valid_for_subject_name(host).is_ok()),
    };
    if is_valid {
        return Ok(());
    }
    let names = names.iter().map(|name| name.escape_debug().to_string()).collect::<Vec<_>>();
    Err(Rejection::WrongHost { host: host.to_str().into_owned(), names: names.join(", ") })
}

/// A wildcard stands for exactly the first label, and needs two more.
fn matches_common_name(common_name: &str, host: &str) -> bool {
    let host = host.strip_suffix('.').unwrap_or(host);
    match (common_name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, rest))) => {
            domain.contains('.') && domain.eq_ignore_ascii_case(rest)
        }
        _ => common_name.eq_ignore_ascii_case(host),
    }
}
