//! The keys `column.truncate.to.N.chars`, `column.mask.with.N.chars` and
//! `column.mask.hash[.v2].ALGORITHM.with.salt.SALT`. Unlike in Debezium, they also apply to
//! record keys and to columns that are not strings.

use aws_lc_rs::digest::{self, Algorithm};
use connect_api::config::KeyError;
use connect_api::data::{SchemaBuilder, Text, Value};
use connect_api::{ConfigMap, Secret};

use super::patterns::Patterns;

const JAVA_STREAM_HEADER: [u8; 4] = [0xac, 0xed, 0x00, 0x05];
const JAVA_STRING: u8 = 0x74;
const JAVA_LONG_STRING: u8 = 0x7c;

#[derive(Clone)]
pub(crate) enum Mask {
    Truncate(usize),
    Replace(Text),
    Hash { algorithm: &'static Algorithm, salt: Secret, is_v2: bool },
}

impl Mask {
    pub(super) fn read_all(config: &ConfigMap) -> Result<Vec<(Patterns, Self)>, KeyError> {
        let is_mask =
            |key: &&String| key.starts_with("column.mask.") || key.starts_with("column.truncate.");
        let read = |key: &String| {
            let expected = "column.truncate.to.N.chars, column.mask.with.N.chars, or \
                column.mask.hash.ALGORITHM.with.salt.SALT with SHA-1, SHA-256, SHA-384 or SHA-512";
            let invalid = || KeyError::new(key, format!("Invalid key {key}: expected {expected}"));
            Ok((Patterns::read(config, key)?, Self::parse(key).ok_or_else(invalid)?))
        };
        config.keys().filter(is_mask).map(read).collect()
    }

    fn parse(key: &str) -> Option<Self> {
        let count = |prefix| key.strip_prefix(prefix)?.strip_suffix(".chars");
        if let Some(count) = count("column.truncate.to.") {
            return count.parse().ok().map(Self::Truncate);
        }
        if let Some(count) = count("column.mask.with.") {
            return Some(Self::Replace("*".repeat(count.parse::<u16>().ok()?.into()).into()));
        }
        let (name, salt) = key.strip_prefix("column.mask.hash.")?.split_once(".with.salt.")?;
        let algorithm = match name.trim_start_matches("v2.").to_ascii_uppercase().as_str() {
            "SHA-1" => &digest::SHA1_FOR_LEGACY_USE_ONLY,
            "SHA-256" => &digest::SHA256,
            "SHA-384" => &digest::SHA384,
            "SHA-512" => &digest::SHA512,
            _ => return None,
        };
        Some(Self::Hash { algorithm, salt: Secret::new(salt), is_v2: name.starts_with("v2.") })
    }

    pub(crate) fn annotate(&self, schema: SchemaBuilder) -> SchemaBuilder {
        match self {
            Self::Truncate(length) => schema.parameter("truncateLength", length.to_string()),
            _ => schema.parameter("masked", "true"),
        }
    }

    /// A hash is cut to the declared length of the column.
    pub(crate) fn apply(&self, value: Value, column_length: usize) -> Value {
        match (self, value) {
            (Self::Replace(mask), _) => mask.clone().into(),
            (Self::Truncate(length), Value::String(text)) => {
                text.slice(..text.char_indices().nth(*length).map_or(text.len(), |it| it.0)).into()
            }
            (Self::Truncate(length), Value::Bytes(bytes)) => {
                bytes.slice(..bytes.len().min(*length)).into()
            }
            (Self::Hash { algorithm, salt, is_v2 }, Value::String(text)) => {
                let input = if *is_v2 { text.as_bytes().to_vec() } else { serialize(&text) };
                let salted = [salt.reveal().as_bytes(), &input].concat();
                let mut hash = hex::encode(digest::digest(algorithm, &salted));
                hash.truncate(column_length);
                hash.into()
            }
            (_, value) => value,
        }
    }
}

/// A string in Java's object serialization, which encodes each UTF-16 unit separately.
fn serialize(text: &str) -> Vec<u8> {
    let mut body = Vec::new();
    for unit in text.encode_utf16() {
        let tail = |shift: u16| 0x80 | ((unit >> shift) as u8 & 0x3f);
        match unit {
            0x01..0x80 => body.push(unit as u8),
            0x00 | 0x80..0x800 => body.extend([0xc0 | (unit >> 6) as u8, tail(0)]),
            _ => body.extend([0xe0 | (unit >> 12) as u8, tail(6), tail(0)]),
        }
    }
    let size = (body.len() as u64).to_be_bytes();
    let is_short = u16::try_from(body.len()).is_ok();
    let (tag, size) =
        if is_short { (JAVA_STRING, &size[6..]) } else { (JAVA_LONG_STRING, &size[..]) };
    [&JAVA_STREAM_HEADER[..], &[tag], size, &body].concat()
}
