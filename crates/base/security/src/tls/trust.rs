//! Verifies a peer's certificate chain against a trust store, with Java's verdict.
//!
//! `path` validates the issuers and `host_name` matches the host; webpki only checks signatures,
//! because its rules differ from Java's in both directions. `tests/certificates/verdicts` records
//! Java's verdicts, and marks the intended differences.
//!
//! Invariants:
//! - The peer's certificate is itself trusted (pinned), or has a valid path to a trusted root.
//! - In both cases it is within its validity period, and its key usage allows the purpose.
//! - A host that is verified is within the name constraints of every issuer.

use std::sync::LazyLock;

use rustls_pki_types::{CertificateDer, ServerName};

use super::name_constraints::NameConstraints;
use super::{Certificate, CertificateError, Purpose, Rejection, Timestamp, host_name, path};

/// The most certificates after the peer's own. It bounds the work for a hostile chain.
const INTERMEDIATES_MAX: usize = 8;

/// Mozilla's list of public certificate authorities.
static PUBLIC_ROOTS: &[CertificateDer<'static>] = webpki_root_certs::TLS_SERVER_ROOT_CERTS;
/// The common name of the root that Mozilla trusts only for `.tr`. Its certificate does not say so.
const TURKISH_ROOT: &str = "TUBITAK Kamu SM SSL Kok Sertifikasi - Surum 1";

/// The certificates that are trusted.
#[derive(Debug, Clone)]
pub struct TrustStore {
    certificates: Vec<Certificate>,
    /// Set if no trust store is configured. Only a verification calls it.
    default_roots: Option<fn() -> &'static [Certificate]>,
}

impl TrustStore {
    pub const fn new(certificates: Vec<Certificate>) -> Self {
        Self { certificates, default_roots: None }
    }

    /// The default for a connection without a trust store: the public certificate authorities.
    pub fn public() -> Self {
        Self { certificates: Vec::new(), default_roots: Some(built_in_roots) }
    }

    /// Replaces the roots of [`Self::public`]. A configured trust store stays as it is.
    #[must_use]
    pub fn with_default_roots(mut self, roots: fn() -> &'static [Certificate]) -> Self {
        self.default_roots = self.default_roots.and(Some(roots));
        self
    }

    /// The configured certificates; none for the default roots.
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
        let subject = peer.subject.clone();
        self.verify_chain(peer, intermediates, purpose, host, now)
            .map_err(|rejection| CertificateError { subject, rejection })
    }

    fn verify_chain(
        &self,
        peer: Certificate,
        intermediates: &[CertificateDer<'_>],
        purpose: Purpose,
        host: Option<&ServerName<'_>>,
        now: Timestamp,
    ) -> Result<(), Rejection> {
        check_peer(&peer, purpose, now)?;
        let trusted: &[Certificate] = match self.default_roots {
            Some(roots) => roots(),
            None => &self.certificates,
        };
        if trusted.contains(&peer) {
            return host.map_or(Ok(()), |host| host_name::verify(&peer, host, false));
        }
        if peer.extensions.forbidden_netscape_purposes.contains(&purpose) {
            return Err(Rejection::WrongPurpose(purpose));
        }
        if intermediates.len() > INTERMEDIATES_MAX {
            return Err(Rejection::Malformed);
        }
        let mut chain = vec![peer];
        for der in intermediates {
            chain.push(Certificate::parse(der).ok_or(Rejection::Malformed)?);
        }
        let path = path::find(&chain, trusted, purpose, now)?;
        host.map_or(Ok(()), |host| check_host(&path, host))
    }
}

/// The well-formed ones of the machine's trusted certificates, or else the built-in roots.
pub fn roots_or_built_in(of_machine: &[CertificateDer<'_>]) -> Vec<Certificate> {
    let found = parse_roots(of_machine);
    if found.is_empty() { parse_roots(PUBLIC_ROOTS) } else { found }
}

fn built_in_roots() -> &'static [Certificate] {
    static ROOTS: LazyLock<Vec<Certificate>> = LazyLock::new(|| parse_roots(PUBLIC_ROOTS));
    ROOTS.as_slice()
}

fn parse_roots(roots: &[CertificateDer<'_>]) -> Vec<Certificate> {
    let mut roots: Vec<_> = roots.iter().filter_map(|der| Certificate::parse(der)).collect();
    for root in roots.iter_mut().filter(|it| it.common_name.as_deref() == Some(TURKISH_ROOT)) {
        root.extensions.name_constraints = NameConstraints::of_domain(".tr");
    }
    roots
}

fn check_peer(peer: &Certificate, purpose: Purpose, now: Timestamp) -> Result<(), Rejection> {
    if !peer.is_consistent || !peer.has_complete_subject {
        return Err(Rejection::Malformed);
    }
    path::check_dates(peer, now)?;
    let extensions = &peer.extensions;
    if extensions.forbids_signatures || extensions.forbidden_purposes.contains(&purpose) {
        return Err(Rejection::WrongPurpose(purpose));
    }
    if extensions.has_unknown_critical {
        return Err(Rejection::CriticalExtension);
    }
    Ok(())
}

/// Compares keys, because an authority can have several certificates for one key.
fn is_public(root: &Certificate) -> bool {
    built_in_roots().iter().any(|it| it.public_key == root.public_key)
}

/// `path` begins with the peer's certificate and ends with the root.
fn check_host(path: &[&Certificate], host: &ServerName<'_>) -> Result<(), Rejection> {
    let has_public_root = path.last().is_some_and(|root| is_public(root));
    host_name::verify(path[0], host, has_public_root)?;
    // An address has matched an alternative name, to which the constraints have been applied.
    if matches!(host, ServerName::IpAddress(_)) {
        return Ok(());
    }
    let host = host_name::normalize(host);
    match path[1..].iter().find(|it| !it.extensions.name_constraints.permit_host(&host)) {
        Some(issuer) => Err(Rejection::OutsideConstraints(issuer.subject.clone())),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::certificate::Extensions;
    use super::*;

    #[test]
    fn a_public_root_is_recognized_in_another_certificate() {
        let mut root = built_in_roots()[0].clone();
        root.der = vec![0].into();
        assert!(is_public(&root));
        root.public_key = vec![0].into();
        assert!(!is_public(&root));
    }

    #[test]
    fn a_public_root_keeps_the_constraints_of_mozilla() {
        let root = built_in_roots().iter().find(|it| it.subject.contains(TURKISH_ROOT)).unwrap();
        assert!(root.extensions.name_constraints.permit_host("example.gov.tr"));
        assert!(!root.extensions.name_constraints.permit_host("example.com"));
    }

    #[test]
    fn the_netscape_type_of_a_pinned_peer_is_ignored() {
        let (mut peer, purpose) = (built_in_roots()[0].clone(), Purpose::Client);
        peer.extensions =
            Extensions { forbidden_netscape_purposes: vec![purpose], ..Extensions::default() };
        let (trust, now) = (TrustStore::new(vec![peer.clone()]), peer.not_before);
        assert!(trust.verify_chain(peer, &[], purpose, None, now).is_ok());
    }
}
