//! The two operations on raw DER elements that the parsing libraries do not offer.

use x509_parser::asn1_rs::{Any, FromDer};

pub(super) const SEQUENCE: u8 = 0x30;

/// Encodes an element with a one-byte tag.
pub(super) fn element(tag: u8, content: &[u8]) -> Vec<u8> {
    let length = content.len().to_be_bytes();
    let length = &length[content.len().leading_zeros() as usize / 8..];
    match content.len() {
        short @ ..0x80 => [&[tag, short as u8], content].concat(),
        _ => [&[tag, 0x80 | length.len() as u8], length, content].concat(),
    }
}

/// The content of the second element of a sequence.
pub(super) fn second_in_sequence(der: &[u8]) -> Option<&[u8]> {
    let (_, sequence) = Any::from_der(der).ok()?;
    let (rest, _) = Any::from_der(sequence.data).ok()?;
    Some(Any::from_der(rest).ok()?.1.data)
}
