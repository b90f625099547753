//! The public keys of an identity provider (JWKS, RFC 7517), and the verification of signatures
//! with them (RFC 7518).
//!
//! Invariant: a key verifies only the algorithms of its own type. There are no symmetric keys, so a
//! token cannot have a public key used as the secret of an HMAC.

use aws_lc_rs::signature::{self as algorithms, RsaParameters, RsaPublicKeyComponents};
use aws_lc_rs::signature::{UnparsedPublicKey, VerificationAlgorithm};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use protocol::mutant;
use serde_json::Value;

use super::TokenError;
use super::json::{Members, elements, parse_object};

/// The most keys that are tried for one token, which need not name its key.
const TRIED_COUNT_MAX: usize = 8;

/// The signing keys of a key set.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct KeySet(Vec<Key>);

#[derive(Debug, PartialEq, Eq)]
struct Key {
    id: Option<String>,
    /// The only algorithm that it may be used with.
    algorithm: Option<String>,
    material: Material,
}

#[derive(Debug, PartialEq, Eq)]
enum Material {
    Rsa(Vec<u8>, Vec<u8>),
    /// The name of a curve, and a point on it.
    Point(String, Vec<u8>),
}

/// A signature algorithm, with the type of key that it needs.
#[derive(Clone, Copy)]
enum Algorithm {
    Rsa(&'static RsaParameters),
    Curve(&'static str, &'static dyn VerificationAlgorithm),
}

impl KeySet {
    /// Reads a key set; none if it is malformed. Keys that cannot verify signatures are skipped.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let set = parse_object(bytes)?;
        let keys = set.member("keys")?.as_array()?;
        Some(Self(keys.iter().filter_map(Key::parse).collect()))
    }

    pub const fn key_count(&self) -> usize {
        self.0.len()
    }

    /// Verifies the signature of a token with this header.
    pub(super) fn verify(
        &self,
        header: &Value,
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), TokenError> {
        let (name, id) = (header.text("alg").unwrap_or_default(), header.text("kid"));
        mutant!(unsigned_tokens_are_accepted { if name == "none" { return Ok(()) } });
        let algorithm = Algorithm::of_name(name).ok_or(TokenError::Algorithm)?;
        let keys = self.0.iter().filter(|key| {
            id.is_none_or(|id| key.id.as_deref() == Some(id))
                && key.algorithm.as_deref().is_none_or(|only| only == name)
        });
        let outcomes = keys.filter_map(|key| algorithm.verify(&key.material, message, signature));
        let mut outcomes = outcomes.take(TRIED_COUNT_MAX).peekable();
        outcomes.peek().ok_or(TokenError::UnknownKey)?;
        outcomes.any(|is_valid| is_valid).then_some(()).ok_or(TokenError::Signature)
    }
}

impl Key {
    fn parse(key: &Value) -> Option<Self> {
        let is_verify = |operation: &Value| operation.as_str() == Some("verify");
        if key.text("use").is_some_and(|purpose| purpose != "sig")
            || key.member("key_ops").is_some_and(|it| !elements(it).iter().any(is_verify))
        {
            return None;
        }
        // Some providers use the standard alphabet, which Kafka accepts.
        let bytes = |name| decode_base64(&key.text(name)?.replace('+', "-").replace('/', "_"));
        // Some providers add a sign byte to numbers, and others drop leading zeros.
        let number = |name| -> Option<Vec<u8>> {
            Some(bytes(name)?.into_iter().skip_while(|byte| *byte == 0).collect())
        };
        let material = match (key.text("kty")?, key.text("crv")) {
            ("RSA", _) => Material::Rsa(number("n")?, number("e")?),
            ("OKP", Some(curve @ "Ed25519")) => Material::Point(curve.to_owned(), bytes("x")?),
            ("EC", Some(curve @ ("P-256" | "P-384" | "P-521"))) => {
                let size = curve["P-".len()..].parse::<usize>().ok()?.div_ceil(8);
                let mut uncompressed = vec![4];
                for coordinate in [number("x")?, number("y")?] {
                    uncompressed.extend(vec![0; size.checked_sub(coordinate.len())?]);
                    uncompressed.extend(coordinate);
                }
                Material::Point(curve.to_owned(), uncompressed)
            }
            _ => return None,
        };
        let text = |name| key.text(name).map(str::to_owned);
        Some(Self { id: text("kid"), algorithm: text("alg"), material })
    }
}

impl Algorithm {
    fn of_name(name: &str) -> Option<Self> {
        Some(match name {
            "RS256" => Self::Rsa(&algorithms::RSA_PKCS1_2048_8192_SHA256),
            "RS384" => Self::Rsa(&algorithms::RSA_PKCS1_2048_8192_SHA384),
            "RS512" => Self::Rsa(&algorithms::RSA_PKCS1_2048_8192_SHA512),
            "PS256" => Self::Rsa(&algorithms::RSA_PSS_2048_8192_SHA256),
            "PS384" => Self::Rsa(&algorithms::RSA_PSS_2048_8192_SHA384),
            "PS512" => Self::Rsa(&algorithms::RSA_PSS_2048_8192_SHA512),
            "ES256" => Self::Curve("P-256", &algorithms::ECDSA_P256_SHA256_FIXED),
            "ES384" => Self::Curve("P-384", &algorithms::ECDSA_P384_SHA384_FIXED),
            "ES512" => Self::Curve("P-521", &algorithms::ECDSA_P521_SHA512_FIXED),
            "EdDSA" => Self::Curve("Ed25519", &algorithms::ED25519),
            _ => return None,
        })
    }

    /// Whether the signature is valid; none if the key is of another type.
    fn verify(self, key: &Material, message: &[u8], signature: &[u8]) -> Option<bool> {
        let verified = match (self, key) {
            (Self::Rsa(parameters), Material::Rsa(n, e)) => {
                RsaPublicKeyComponents { n, e }.verify(parameters, message, signature)
            }
            (Self::Curve(needed, algorithm), Material::Point(curve, point)) if needed == curve => {
                UnparsedPublicKey::new(algorithm, point).verify(message, signature)
            }
            _ => return None,
        };
        Some(verified.is_ok())
    }
}

/// Decodes base64url, with or without padding.
pub(super) fn decode_base64(text: &str) -> Option<Vec<u8>> {
    BASE64_URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok()
}
