//! Checks of a node's own certificates: what is wrong with them, and whether new stores may
//! replace the current ones without a restart.

use rustls_pki_types::ServerName;
use thiserror::Error;

use super::host_name;
use super::{Certificate, CertificateError, KeyEntry, Purpose, Stores, Timestamp, TrustStore};

/// The time before its expiry from which a certificate is reported.
const EXPIRY_NOTICE_SECONDS: i64 = 14 * 24 * 60 * 60;

/// The changes that a renewal may make, and the node's requirements for its certificates.
#[derive(Debug, Clone, Copy)]
pub struct RenewalRules<'a> {
    /// `ssl.allow.dn.changes`.
    pub allows_dn_changes: bool,
    /// `ssl.allow.san.changes`.
    pub allows_san_changes: bool,
    /// The purposes for which nodes with the same trust store verify this node's certificate.
    pub peer_purposes: &'a [Purpose],
}

/// A problem with the node's own certificates.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum OwnCertificateError {
    #[error("the certificate {subject:?} expires on {not_after}")]
    ExpiresSoon { subject: String, not_after: Timestamp },
    #[error("the certificate {subject:?} expired on {not_after}")]
    Expired { subject: String, not_after: Timestamp },
    #[error("other nodes with the same trust store reject this node, because {0}")]
    Untrusted(CertificateError),
    #[error("other nodes reject this node at its advertised address, because {0}")]
    WrongHost(CertificateError),
    #[error(
        "Keystore DistinguishedName does not match: the new key store has no key for {0:?}; see \
         ssl.allow.dn.changes"
    )]
    SubjectChanged(String),
    #[error(
        "Keystore SubjectAltNames do not match: the new certificate lacks {0}; see \
         ssl.allow.san.changes"
    )]
    NameLost(String),
}

impl Stores {
    /// The certificates whose expiry affects this node: its own, their chains, and their CAs.
    pub fn own_certificates(&self) -> Vec<&Certificate> {
        let chains =
            self.keys.iter().flat_map(|key| [&key.certificate].into_iter().chain(&key.issuers));
        let is_issuer = |ca: &&Certificate| chains.clone().any(|own| own.is_signed_by(ca));
        let mut all: Vec<_> = self.trust.certificates().iter().filter(is_issuer).collect();
        all.extend(chains.clone());
        all.sort_by_key(|certificate| (&certificate.subject, certificate.not_after));
        all.dedup_by_key(|certificate| &certificate.subject);
        all
    }

    /// Certificates that expire within 14 days, and any reason for peers to reject this node.
    pub fn problems(&self, peer_purposes: &[Purpose], now: Timestamp) -> Vec<OwnCertificateError> {
        let expiring = self.own_certificates().into_iter().filter_map(|certificate| {
            let (subject, not_after) = (certificate.subject.clone(), certificate.not_after);
            match not_after.0.saturating_sub(now.0) {
                ..0 => Some(OwnCertificateError::Expired { subject, not_after }),
                0..=EXPIRY_NOTICE_SECONDS => {
                    Some(OwnCertificateError::ExpiresSoon { subject, not_after })
                }
                _ => None,
            }
        });
        expiring.chain(self.verify_own(&self.trust, peer_purposes, now).err()).collect()
    }

    /// Checks that these stores may replace `current`.
    ///
    /// # Errors
    /// When the node's identity would change, or working certificates would stop working.
    pub fn check_renewal(
        &self,
        current: &Self,
        rules: RenewalRules<'_>,
        now: Timestamp,
    ) -> Result<(), OwnCertificateError> {
        let new = || self.keys.iter().map(|key| &key.certificate);
        let old = || current.keys.iter().map(|key| &key.certificate);
        for old in old() {
            let has_subject = |new: &Certificate| new.subject.eq_ignore_ascii_case(&old.subject);
            if !rules.allows_dn_changes && !new().any(has_subject) {
                return Err(OwnCertificateError::SubjectChanged(old.subject.clone()));
            }
            let is_lost =
                |name: &&String| !new().any(|new| new.alternative_names().contains(*name));
            let lost = old.alternative_names().iter().find(is_lost);
            if let Some(name) = lost.filter(|_| !rules.allows_san_changes) {
                return Err(OwnCertificateError::NameLost(name.clone()));
            }
        }
        if let Some(expired) = new().find(|new| new.not_after < now && old().all(|old| old != *new))
        {
            let (subject, not_after) = (expired.subject.clone(), expired.not_after);
            return Err(OwnCertificateError::Expired { subject, not_after });
        }
        // Other nodes may have either the current or the new stores.
        if current.verify_own(&current.trust, rules.peer_purposes, now).is_ok() {
            for (stores, peer) in [(self, self), (self, current), (current, self)] {
                stores.verify_own(&peer.trust, rules.peer_purposes, now)?;
            }
        }
        Ok(())
    }

    /// Checks that some key has a certificate for the host that the node advertises.
    ///
    /// # Errors
    /// When none has.
    pub fn verify_own_host(&self, host: &str) -> Result<(), OwnCertificateError> {
        let Ok(host) = ServerName::try_from(host) else {
            return Ok(());
        };
        let results = self.keys.iter().map(|KeyEntry { certificate, .. }| {
            let subject = certificate.subject.clone();
            host_name::verify(certificate, &host, false)
                .map_err(|rejection| CertificateError { subject, rejection })
        });
        results.reduce(Result::or).unwrap_or(Ok(())).map_err(OwnCertificateError::WrongHost)
    }

    /// Checks that for each purpose some key has a certificate that `trust` accepts.
    fn verify_own(
        &self,
        trust: &TrustStore,
        purposes: &[Purpose],
        now: Timestamp,
    ) -> Result<(), OwnCertificateError> {
        purposes.iter().try_for_each(|purpose| {
            let results = self.keys.iter().map(|key| {
                let issuers: Vec<_> = key.issuers.iter().map(|issuer| issuer.der.clone()).collect();
                trust.verify(&key.certificate.der, &issuers, *purpose, None, now)
            });
            results.reduce(Result::or).unwrap_or(Ok(())).map_err(OwnCertificateError::Untrusted)
        })
    }
}
