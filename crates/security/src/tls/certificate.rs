//! An X.509 certificate, parsed into the facts that verification, principals and metrics need.
//!
//! Not the job of this module: deciding whether a certificate is trusted.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use aws_lc_rs::digest::{SHA256, SHA384, SHA512, digest};
use rustls_pki_types::{
    CertificateDer, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, alg_id,
};
use webpki::{ALL_VERIFICATION_ALGS, RawPublicKeyEntity};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::time::ASN1Time;
use x509_parser::x509::X509Version;

use super::{der, distinguished_name};

/// A parsed certificate of any X.509 version.
#[derive(Clone, PartialEq, Eq)]
pub struct Certificate {
    pub der: CertificateDer<'static>,
    /// The subject's distinguished name, in Java's format.
    pub subject: String,
    pub subject_der: Vec<u8>,
    pub issuer: String,
    pub issuer_der: Vec<u8>,
    pub not_before: Timestamp,
    pub not_after: Timestamp,
    pub public_key: SubjectPublicKeyInfoDer<'static>,
    pub(super) is_version_1: bool,
    pub(super) common_name: Option<String>,
    pub(super) extensions: Extensions,
    signed_bytes: Vec<u8>,
    signature: Vec<u8>,
}

/// The extensions that restrict the use of a certificate. The default is their absence.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Extensions {
    /// Subject alternative names, such as `DNS:localhost` and `IP:127.0.0.1`.
    pub(super) alternative_names: BTreeSet<String>,
    pub(super) is_ca: bool,
    /// The most intermediate certificates below a CA.
    pub(super) path_length_max: Option<u32>,
    pub(super) forbids_signatures: bool,
    pub(super) forbids_issuing: bool,
    pub(super) forbidden_purposes: Vec<Purpose>,
    pub(super) has_name_constraints: bool,
    /// Whether a critical extension is none of the above.
    pub(super) has_unknown_critical: bool,
}

/// The side of a connection that a certificate authenticates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Server,
    Client,
}

/// Seconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timestamp(pub i64);

impl Certificate {
    /// Returns none if the bytes are not exactly one well-formed certificate.
    pub fn parse(der: &[u8]) -> Option<Self> {
        let ([], parsed) = x509_parser::parse_x509_certificate(der).ok()? else {
            return None;
        };
        Some(Self {
            der: der.to_vec().into(),
            subject: distinguished_name::format(parsed.subject()),
            subject_der: parsed.subject().as_raw().to_vec(),
            issuer: distinguished_name::format(parsed.issuer()),
            issuer_der: parsed.issuer().as_raw().to_vec(),
            not_before: Timestamp(parsed.validity().not_before.timestamp()),
            not_after: Timestamp(parsed.validity().not_after.timestamp()),
            public_key: parsed.public_key().raw.to_vec().into(),
            is_version_1: parsed.version() == X509Version::V1,
            common_name: distinguished_name::common_name(parsed.subject()),
            extensions: Extensions::parse(&parsed)?,
            signed_bytes: parsed.tbs_certificate.as_ref().to_vec(),
            signature: parsed.signature_value.data.to_vec(),
        })
    }

    /// The subject alternative names, such as `DNS:localhost`.
    pub const fn alternative_names(&self) -> &BTreeSet<String> {
        &self.extensions.alternative_names
    }

    /// Whether `issuer` has the issuer's name, and its key made the signature.
    pub(super) fn is_signed_by(&self, issuer: &Self) -> bool {
        if issuer.subject_der != self.issuer_der {
            return false;
        }
        let named = der::second_in_sequence(&self.der);
        let algorithms =
            ALL_VERIFICATION_ALGS.iter().filter(|it| Some(it.signature_alg_id().as_ref()) == named);
        issuer.has_signed(&self.signed_bytes, &self.signature, algorithms)
    }

    /// Whether the signature is valid for this certificate's key with any of the algorithms.
    pub fn has_signed<'a>(
        &self,
        message: &[u8],
        signature: &[u8],
        mut algorithms: impl Iterator<Item = &'a &'static dyn SignatureVerificationAlgorithm>,
    ) -> bool {
        RawPublicKeyEntity::try_from(&self.public_key).is_ok_and(|key| {
            algorithms.any(|it| key.verify_signature(*it, message, signature).is_ok())
        })
    }

    /// The channel binding `tls-server-end-point` (RFC 5929), for a signature with SHA-2.
    pub fn channel_binding(&self) -> Option<Vec<u8>> {
        let named = der::second_in_sequence(&self.der)?;
        let hashes = [
            (&SHA256, [alg_id::RSA_PKCS1_SHA256, alg_id::RSA_PSS_SHA256, alg_id::ECDSA_SHA256]),
            (&SHA384, [alg_id::RSA_PKCS1_SHA384, alg_id::RSA_PSS_SHA384, alg_id::ECDSA_SHA384]),
            (&SHA512, [alg_id::RSA_PKCS1_SHA512, alg_id::RSA_PSS_SHA512, alg_id::ECDSA_SHA512]),
        ];
        let (hash, _) = hashes.iter().find(|(_, ids)| ids.iter().any(|id| id.as_ref() == named))?;
        Some(digest(hash, &self.der).as_ref().to_vec())
    }
}

impl Extensions {
    /// Returns none if an extension occurs twice, or a restricting one is malformed.
    fn parse(certificate: &X509Certificate<'_>) -> Option<Self> {
        certificate.extensions_map().ok()?;
        let mut found = Self::default();
        if let Some(names) = certificate.subject_alternative_name().ok()? {
            found.alternative_names = names.value.general_names.iter().map(name_text).collect();
        }
        if let Some(constraints) = certificate.basic_constraints().ok()? {
            found.is_ca = constraints.value.ca;
            found.path_length_max = constraints.value.path_len_constraint;
        }
        if let Some(usage) = certificate.key_usage().ok()? {
            found.forbids_signatures = !usage.value.digital_signature();
            found.forbids_issuing = !usage.value.key_cert_sign();
        }
        if let Some(usage) = certificate.extended_key_usage().ok()?.filter(|it| !it.value.any) {
            found.forbidden_purposes.extend((!usage.value.server_auth).then_some(Purpose::Server));
            found.forbidden_purposes.extend((!usage.value.client_auth).then_some(Purpose::Client));
        }
        found.has_name_constraints = certificate.name_constraints().ok()?.is_some();
        found.has_unknown_critical = certificate.iter_extensions().any(|extension| {
            let is_known = matches!(
                extension.parsed_extension(),
                ParsedExtension::SubjectAlternativeName(_)
                    | ParsedExtension::BasicConstraints(_)
                    | ParsedExtension::KeyUsage(_)
                    | ParsedExtension::ExtendedKeyUsage(_)
                    | ParsedExtension::NameConstraints(_)
            );
            extension.critical && !is_known
        });
        Some(found)
    }
}

fn name_text(name: &GeneralName<'_>) -> String {
    let address = |bytes: &[u8]| {
        let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
        v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
    };
    match name {
        GeneralName::DNSName(name) => format!("DNS:{name}"),
        GeneralName::URI(uri) => format!("URI:{uri}"),
        GeneralName::IPAddress(bytes) if let Some(ip) = address(bytes) => format!("IP:{ip}"),
        other => other.to_string(),
    }
}

impl Purpose {
    /// The name of the extended key usage.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Server => "serverAuth",
            Self::Client => "clientAuth",
        }
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match ASN1Time::from_timestamp(self.0).map(|time| time.to_datetime()) {
            Ok(time) => {
                write!(formatter, "{} {:02}:{:02} UTC", time.date(), time.hour(), time.minute())
            }
            Err(_) => write!(formatter, "{} s after 1970", self.0),
        }
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Certificate({:?})", self.subject)
    }
}
