//! Operations on encoded ASN.1 elements that the parsing libraries do not offer. Each function
//! reads the first element of its input, in BER or DER.

use x509_parser::asn1_rs::{Any, FromBer};

pub(super) const OCTET_STRING: u8 = 0x04;
pub(super) const OBJECT_IDENTIFIER: u8 = 0x06;
pub(super) const SEQUENCE: u8 = 0x30;
pub(super) const SET: u8 = 0x31;
/// The bit of a tag whose content consists of elements.
pub(super) const CONSTRUCTED: u8 = 0x20;
const DEPTH_MAX: u8 = 32;

/// Encodes an element with a one-byte tag.
pub(super) fn element(tag: u8, content: &[u8]) -> Vec<u8> {
    let length = content.len().to_be_bytes();
    let length = &length[content.len().leading_zeros() as usize / 8..];
    match content.len() {
        short @ ..0x80 => [&[tag, short as u8], content].concat(),
        _ => [&[tag, 0x80 | length.len() as u8], length, content].concat(),
    }
}

/// An element without its tag and length.
pub(super) fn content(encoded: &[u8]) -> Option<&[u8]> {
    Some(Any::from_ber(encoded).ok()?.1.data)
}

/// The encoded elements within a constructed element.
pub(super) fn children(encoded: &[u8]) -> Option<Vec<&[u8]>> {
    let (mut rest, mut children) = (content(encoded)?, Vec::new());
    while !rest.is_empty() {
        let (after, _) = Any::from_ber(rest).ok()?;
        children.push(&rest[..rest.len() - after.len()]);
        rest = after;
    }
    Some(children)
}

/// The content of the second element of a sequence.
pub(super) fn second_in_sequence(encoded: &[u8]) -> Option<&[u8]> {
    content(children(encoded)?.get(1).copied()?)
}

/// The bytes of a string, which BER may split into pieces.
pub(super) fn octets(encoded: &[u8]) -> Option<Vec<u8>> {
    if encoded.first()? & CONSTRUCTED == 0 {
        return content(encoded).map(<[u8]>::to_vec);
    }
    let pieces: Vec<&[u8]> = children(encoded)?.into_iter().map(content).collect::<Option<_>>()?;
    Some(pieces.concat())
}

/// Encodes an element again with definite lengths, and with each `OCTET STRING` in one piece.
pub(super) fn from_ber(encoded: &[u8]) -> Option<Vec<u8>> {
    convert(encoded, DEPTH_MAX)
}

fn convert(encoded: &[u8], depth_max: u8) -> Option<Vec<u8>> {
    let tag = *encoded.first()?;
    if tag & CONSTRUCTED == 0 {
        return Some(element(tag, content(encoded)?));
    }
    let mut converted = Vec::new();
    for child in children(encoded)? {
        converted.extend(convert(child, depth_max.checked_sub(1)?)?);
    }
    let whole = element(tag, &converted);
    if tag == (OCTET_STRING | CONSTRUCTED) {
        return Some(element(OCTET_STRING, &octets(&whole)?));
    }
    Some(whole)
}
