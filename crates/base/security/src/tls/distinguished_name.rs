//! Distinguished names as Java's `X500Principal.getName()` prints them (RFC 2253). ACLs, quotas and
//! `super.users` contain this text, so it must match to the character. Chains and name
//! constraints compare names in Java's canonical form instead.

use unicode_normalization::UnicodeNormalization;
use x509_parser::asn1_rs::Tag;
use x509_parser::oid_registry::OID_X509_COMMON_NAME;
use x509_parser::x509::{AttributeTypeAndValue, RelativeDistinguishedName, X509Name};

use super::der;

/// The attribute types that have a keyword. Others are printed as an OID with a hex value.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// A name as `X500Principal.equals` compares it: the components, each with its sorted attributes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CanonicalName(Vec<Vec<String>>);

impl CanonicalName {
    /// Java compares only the two usual string types as text.
    pub(super) fn new(name: &X509Name<'_>) -> Self {
        Self::folding(name, |tag| matches!(tag, Tag::Utf8String | Tag::PrintableString))
    }

    /// Compares every string type as text, as a principal does.
    pub(super) fn of_text(name: &X509Name<'_>) -> Self {
        Self::folding(name, |_| true)
    }

    fn folding(name: &X509Name<'_>, is_folded: fn(Tag) -> bool) -> Self {
        let components = name.iter().map(|component| {
            let mut attributes: Vec<String> = component
                .iter()
                .map(|it| canonical_attribute(it, is_folded(it.attr_value().tag())))
                .collect();
            attributes.sort_unstable();
            attributes
        });
        Self(components.collect())
    }

    pub(super) fn starts_with(&self, base: &Self) -> bool {
        self.0.starts_with(&base.0)
    }
}

/// Prints the last component first.
pub(super) fn format(name: &X509Name<'_>) -> String {
    let components = name.iter().map(|it| it.iter().map(attribute).collect::<Vec<_>>().join("+"));
    let mut components: Vec<String> = components.collect();
    components.reverse();
    components.join(",")
}

/// The first common name of the most specific component that has one.
pub(super) fn common_name(name: &X509Name<'_>) -> Option<String> {
    let candidates = name.iter().filter_map(|component| {
        component.iter().find(|it| *it.attr_type() == OID_X509_COMMON_NAME)
    });
    text(candidates.last()?)
}

/// Whether the parsed name encodes to its original bytes. `x509-parser` silently stops at the first
/// part that it cannot read, and the remainder could be another user's name.
pub(super) fn is_complete(name: &X509Name<'_>) -> bool {
    let components: Vec<u8> = name.iter().flat_map(encode_component).collect();
    der::element(der::SEQUENCE, &components) == name.as_raw()
}

fn encode_component(component: &RelativeDistinguishedName<'_>) -> Vec<u8> {
    let attributes = component.iter().flat_map(|it| {
        let oid = der::element(der::OBJECT_IDENTIFIER, it.attr_type().as_bytes());
        der::element(der::SEQUENCE, &[oid, encode_value(it)].concat())
    });
    der::element(der::SET, &attributes.collect::<Vec<u8>>())
}

fn encode_value(attribute: &AttributeTypeAndValue<'_>) -> Vec<u8> {
    let value = attribute.attr_value();
    let constructed = if value.header.is_constructed() { der::CONSTRUCTED } else { 0 };
    der::element(value.tag().0 as u8 | constructed, value.data)
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    match (keyword(attribute), text(attribute)) {
        (Some(keyword), Some(text)) => format!("{keyword}={}", escape(&text)),
        (Some(keyword), None) => format!("{keyword}={}", hex(attribute)),
        (None, _) => format!("{}={}", attribute.attr_type().to_id_string(), hex(attribute)),
    }
}

/// Of a folded string, neither the type nor the case nor extra spaces count.
fn canonical_attribute(attribute: &AttributeTypeAndValue<'_>, is_folded: bool) -> String {
    match (keyword(attribute), text(attribute)) {
        (Some(keyword), Some(text)) if is_folded => {
            let words: Vec<&str> = text.split(' ').filter(|word| !word.is_empty()).collect();
            let folded = java::trim(&words.join(" ")).to_uppercase().to_lowercase();
            format!("{keyword}={}", folded.as_str().nfkd().collect::<String>())
        }
        _ => format!("{}={}", attribute.attr_type().to_id_string(), hex(attribute)),
    }
}

fn keyword(attribute: &AttributeTypeAndValue<'_>) -> Option<&'static str> {
    let oid = attribute.attr_type().to_id_string();
    KEYWORDS.iter().find(|(known, _)| *known == oid).map(|(_, keyword)| *keyword)
}

/// The encoded value after a `#`.
fn hex(attribute: &AttributeTypeAndValue<'_>) -> String {
    format!("#{}", hex::encode(encode_value(attribute)))
}

/// The value, if it is a string.
pub(super) fn text(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let value = attribute.attr_value();
    match value.tag() {
        Tag::Utf8String | Tag::PrintableString => String::from_utf8(value.data.to_vec()).ok(),
        Tag::Ia5String | Tag::T61String | Tag::GeneralString => {
            Some(value.data.iter().copied().map(char::from).collect())
        }
        Tag::BmpString if value.data.len().is_multiple_of(2) => {
            let units = value.data.as_chunks().0.iter().copied().map(u16::from_be_bytes);
            char::decode_utf16(units).collect::<Result<_, _>>().ok()
        }
        _ => None,
    }
}

fn escape(text: &str) -> String {
    let blanks = [' ', '\r'];
    let inner =
        text.len() - text.trim_start_matches(blanks).len()..text.trim_end_matches(blanks).len();
    let mut escaped = String::new();
    for (position, character) in text.char_indices() {
        if character == '\0' {
            escaped.push_str("\\00");
            continue;
        }
        if ",=+<>#;\"\\".contains(character) || !inner.contains(&position) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}
