//! An X.509 certificate, parsed into the facts that verification, principals and metrics need.
//!
//! Not the job of this module: deciding whether a certificate is trusted.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use aws_lc_rs::digest::{SHA256, SHA384, SHA512, digest};
use protocol::Collect;
use rustls_pki_types::{
    CertificateDer, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, alg_id,
};
use webpki::{ALL_VERIFICATION_ALGS, RawPublicKeyEntity};
use x509_parser::asn1_rs::Tag;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, ParsedExtension, X509Extension};
use x509_parser::oid_registry::{OID_X509_EXT_CERT_TYPE, OID_X509_EXT_NAME_CONSTRAINTS};
use x509_parser::time::ASN1Time;
use x509_parser::x509::{AlgorithmIdentifier, X509Version};

use super::der;
use super::distinguished_name::{self, CanonicalName};
use super::name_constraints::{NameConstraints, Names};
use super::policies::Policies;

/// The bits of Netscape's certificate type.
const NETSCAPE_PURPOSES: [(u8, Purpose); 2] = [(0x80, Purpose::Client), (0x40, Purpose::Server)];
/// The tag of a DNS name among the alternative names.
const DNS_NAME: Tag = Tag(2);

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
    /// Whether its fields agree with each other; Java cannot parse it otherwise.
    pub(super) is_consistent: bool,
    /// Whether `subject` stands for all of `subject_der`.
    pub(super) has_complete_subject: bool,
    pub(super) serial: Vec<u8>,
    pub(super) common_name: Option<String>,
    pub(super) names: Names,
    pub(super) extensions: Extensions,
    canonical_subject: CanonicalName,
    canonical_issuer: CanonicalName,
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
    /// Unlike the extended key usage, these do not restrict what a CA issues.
    pub(super) forbidden_netscape_purposes: Vec<Purpose>,
    pub(super) name_constraints: NameConstraints,
    pub(super) policies: Policies,
    pub(super) key_id: Option<Vec<u8>>,
    pub(super) issuer_key_id: Option<Vec<u8>>,
    pub(super) issuer_serial: Option<Vec<u8>>,
    /// Whether Java does not support one of the critical extensions.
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
        let alternatives = parsed.subject_alternative_name().ok()?;
        let alternatives = alternatives.map_or(&[][..], |it| it.value.general_names.as_slice());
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
            is_consistent: is_consistent(&parsed, der),
            has_complete_subject: distinguished_name::is_complete(parsed.subject()),
            serial: parsed.raw_serial().to_vec(),
            names: Names::new(parsed.subject(), alternatives),
            extensions: Extensions::parse(&parsed, alternatives)?,
            canonical_subject: CanonicalName::new(parsed.subject()),
            canonical_issuer: CanonicalName::new(parsed.issuer()),
            signed_bytes: parsed.tbs_certificate.as_ref().to_vec(),
            signature: parsed.signature_value.data.to_vec(),
        })
    }

    /// The subject alternative names, such as `DNS:localhost`.
    pub const fn alternative_names(&self) -> &BTreeSet<String> {
        &self.extensions.alternative_names
    }

    /// Whether `issuer` has the name of this certificate's issuer.
    pub(super) fn names_issuer(&self, issuer: &Self) -> bool {
        self.canonical_issuer == issuer.canonical_subject
    }

    pub(super) fn is_self_issued(&self) -> bool {
        self.names_issuer(self)
    }

    /// Whether `issuer` has the issuer's name, and its key made the signature.
    pub(super) fn is_signed_by(&self, issuer: &Self) -> bool {
        self.names_issuer(issuer)
            && issuer.has_signed(&self.signed_bytes, &self.signature, self.signature_algorithms())
    }

    /// The supported algorithms that fit the identifier of this certificate's signature.
    pub(super) fn signature_algorithms(
        &self,
    ) -> impl Iterator<Item = &'static &'static dyn SignatureVerificationAlgorithm> {
        let named = der::second_in_sequence(&self.der);
        ALL_VERIFICATION_ALGS.iter().filter(move |it| Some(it.signature_alg_id().as_ref()) == named)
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
    fn parse(certificate: &X509Certificate<'_>, names: &[GeneralName<'_>]) -> Option<Self> {
        certificate.extensions_map().ok()?;
        let alternative_names = names.iter().map(name_text).collect_set();
        let mut found = Self { alternative_names, ..Self::default() };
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
        for extension in certificate.iter_extensions() {
            found.add(extension)?;
            found.has_unknown_critical |= extension.critical && !may_be_critical(extension);
        }
        Some(found)
    }

    fn add(&mut self, extension: &X509Extension<'_>) -> Option<()> {
        let policies = &mut self.policies;
        match extension.parsed_extension() {
            _ if extension.oid == OID_X509_EXT_NAME_CONSTRAINTS => {
                self.name_constraints =
                    NameConstraints::parse(extension.value, extension.critical)?;
            }
            _ if extension.oid == OID_X509_EXT_CERT_TYPE => {
                let bits = der::content(extension.value)?.get(1).copied().unwrap_or(0);
                let forbidden = NETSCAPE_PURPOSES.into_iter().filter(|(bit, _)| bits & bit == 0);
                self.forbidden_netscape_purposes = forbidden.map(|(_, purpose)| purpose).collect();
            }
            ParsedExtension::SubjectKeyIdentifier(id) => self.key_id = Some(id.0.to_vec()),
            ParsedExtension::AuthorityKeyIdentifier(issuer) => {
                self.issuer_key_id = issuer.key_identifier.as_ref().map(|id| id.0.to_vec());
                self.issuer_serial = issuer.authority_cert_serial.map(<[u8]>::to_vec);
            }
            ParsedExtension::CertificatePolicies(list) => {
                policies.ids = list.iter().map(|it| it.policy_id.to_id_string()).collect();
            }
            ParsedExtension::PolicyMappings(list) => {
                policies.mappings.extend(list.mappings.iter().map(|it| {
                    (
                        it.issuer_domain_policy.to_id_string(),
                        it.subject_domain_policy.to_id_string(),
                    )
                }));
            }
            ParsedExtension::PolicyConstraints(constraints) => {
                policies.explicit_policy_delay = constraints.require_explicit_policy;
                policies.no_mapping_delay = constraints.inhibit_policy_mapping;
            }
            ParsedExtension::InhibitAnyPolicy(it) => {
                policies.no_any_policy_delay = Some(it.skip_certs);
            }
            _ => {}
        }
        Some(())
    }
}

fn may_be_critical(extension: &X509Extension<'_>) -> bool {
    match extension.parsed_extension() {
        ParsedExtension::CertificatePolicies(list) => {
            list.iter().all(|policy| policy.policy_qualifiers.is_none())
        }
        ParsedExtension::SubjectAlternativeName(_)
        | ParsedExtension::BasicConstraints(_)
        | ParsedExtension::KeyUsage(_)
        | ParsedExtension::ExtendedKeyUsage(_)
        | ParsedExtension::NameConstraints(_)
        | ParsedExtension::PolicyMappings(_)
        | ParsedExtension::PolicyConstraints(_)
        | ParsedExtension::InhibitAnyPolicy(_) => true,
        _ => false,
    }
}

/// Both signature algorithms are the same, nothing follows the signature, only version 3 has
/// extensions, and the issuer and the subject have names. Critical alternative names may stand for
/// the subject's.
fn is_consistent(certificate: &X509Certificate<'_>, encoded: &[u8]) -> bool {
    let (inner, outer) = (&certificate.tbs_certificate.signature, &certificate.signature_algorithm);
    let names = certificate.subject_alternative_name().ok().flatten();
    let names = names.filter(|it| !it.value.general_names.is_empty());
    inner.algorithm == outer.algorithm
        && parameters(inner) == parameters(outer)
        && der::children(encoded).is_some_and(|parts| parts.len() == 3)
        && (certificate.version() == X509Version::V3 || certificate.extensions().is_empty())
        && certificate.issuer().iter().next().is_some()
        && (certificate.subject().iter().next().is_some() || names.is_some_and(|it| it.critical))
}

/// Absent parameters equal `NULL`.
fn parameters<'a>(algorithm: &AlgorithmIdentifier<'a>) -> &'a [u8] {
    algorithm.parameters.as_ref().map(|it| it.data).unwrap_or_default()
}

fn name_text(name: &GeneralName<'_>) -> String {
    let address = |bytes: &[u8]| {
        let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
        v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
    };
    match name {
        GeneralName::DNSName(name) => format!("DNS:{name}"),
        GeneralName::Invalid(tag, bytes) if *tag == DNS_NAME => {
            format!("DNS:{}", String::from_utf8_lossy(bytes))
        }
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
