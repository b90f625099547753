//! Distinguished names as Java's `X500Principal.getName()` prints them (RFC 2253). ACLs, quotas and
//! `super.users` contain this text, so it must match to the character.

use std::fmt::Write;

use x509_parser::asn1_rs::Tag;
use x509_parser::x509::{AttributeTypeAndValue, X509Name};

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

/// Prints the last component first.
pub(super) fn format(name: &X509Name<'_>) -> String {
    let components = name.iter().map(|it| it.iter().map(attribute).collect::<Vec<_>>().join("+"));
    let mut components: Vec<String> = components.collect();
    components.reverse();
    components.join(",")
}

/// The most specific common name.
pub(super) fn common_name(name: &X509Name<'_>) -> Option<String> {
    text(name.iter_common_name().last()?)
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    let oid = attribute.attr_type().to_id_string();
    let keyword = KEYWORDS.iter().find(|(known, _)| *known == oid).map(|(_, keyword)| *keyword);
    if let (Some(keyword), Some(text)) = (keyword, text(attribute)) {
        return format!("{keyword}={}", escape(&text));
    }
    let value = attribute.attr_value();
    let constructed = if value.header.is_constructed() { 0x20 } else { 0 };
    let encoded = der::element(value.tag().0 as u8 | constructed, value.data);
    encoded.iter().fold(format!("{}=#", keyword.unwrap_or(&oid)), |mut hex, byte| {
        let _ = write!(hex, "{byte:02x}");
        hex
    })
}

/// The value, if it is a string.
fn text(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let value = attribute.attr_value();
    match value.tag() {
        Tag::Utf8String | Tag::PrintableString => String::from_utf8(value.data.to_vec()).ok(),
        Tag::Ia5String | Tag::T61String | Tag::GeneralString => {
            Some(value.data.iter().copied().map(char::from).collect())
        }
        Tag::BmpString => {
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
