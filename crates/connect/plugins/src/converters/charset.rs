//! Java's standard character sets, and two common Western ones.
//!
//! As in Java, malformed input becomes U+FFFD and a character outside the set becomes `?`. The
//! web's encodings, which libraries implement, differ: they treat ISO-8859-1 as windows-1252.

use connect_api::data::Text;
use connect_api::drops;
use connect_api::{Bytes, Error, Result};

use crate::exception;

const REPLACEMENT: char = char::REPLACEMENT_CHARACTER;
const BYTE_ORDER_MARK: u32 = 0xfeff;

/// The first name of each is the canonical one.
const NAMES: [(&[&str], Charset); 11] = [
    (&["UTF-8", "UTF8"], Charset::Utf8),
    (&["UTF-16", "UTF16", "UTF_16", "Unicode"], Charset::Utf16(ByteOrder::Marked)),
    (&["UTF-16BE", "UTF_16BE"], Charset::Utf16(ByteOrder::Big)),
    (&["UTF-16LE", "UTF_16LE"], Charset::Utf16(ByteOrder::Little)),
    (&["UTF-32", "UTF32", "UTF_32"], Charset::Utf32(ByteOrder::Marked)),
    (&["UTF-32BE", "UTF_32BE"], Charset::Utf32(ByteOrder::Big)),
    (&["UTF-32LE", "UTF_32LE"], Charset::Utf32(ByteOrder::Little)),
    (&["US-ASCII", "ASCII"], Charset::SingleByte(ascii)),
    (
        &["ISO-8859-1", "ISO_8859_1", "ISO8859-1", "ISO8859_1", "latin1"],
        Charset::SingleByte(char::from),
    ),
    (&["ISO-8859-15", "ISO8859-15", "ISO8859_15", "latin9"], Charset::SingleByte(latin9)),
    (&["windows-1252", "cp1252"], Charset::SingleByte(windows_1252)),
];

#[derive(Clone, Copy)]
pub(super) enum Charset {
    Utf8,
    Utf16(ByteOrder),
    Utf32(ByteOrder),
    SingleByte(fn(u8) -> char),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ByteOrder {
    Big,
    Little,
    /// Big-endian unless a byte-order mark says otherwise.
    Marked,
}

impl Charset {
    pub(super) fn named(name: &str) -> Result<Self> {
        let found =
            NAMES.iter().find(|(names, _)| names.iter().any(|it| it.eq_ignore_ascii_case(name)));
        found.map(|entry| entry.1).ok_or_else(|| {
            let supported = NAMES.map(|(names, _)| names[0]).join(", ");
            Error::config(format!("Unsupported encoding {name}; supported are {supported}"))
                .with_class(exception::SERIALIZATION)
        })
    }

    pub(super) fn encode(self, text: Text) -> Bytes {
        match self {
            Self::Utf8 => text.into_bytes(),
            Self::Utf16(order) => {
                let is_marked = order == ByteOrder::Marked && !text.is_empty();
                let mark = is_marked.then_some(BYTE_ORDER_MARK as u16);
                let units = mark.into_iter().chain(text.encode_utf16());
                units.flat_map(|unit| order.arrange(unit.to_be_bytes())).collect()
            }
            Self::Utf32(order) => {
                text.chars().flat_map(|it| order.arrange(u32::from(it).to_be_bytes())).collect()
            }
            Self::SingleByte(decode) => {
                let encode = |character: char| {
                    let mut candidates = [character as u8].into_iter().chain(0x80..=0xff);
                    candidates.find(|byte| decode(*byte) == character && character != REPLACEMENT)
                };
                text.chars()
                    .map(|character| encode(character).unwrap_or_else(|| replaced(b'?')))
                    .collect()
            }
        }
    }

    pub(super) fn decode(self, bytes: &Bytes) -> Text {
        let text: Text = match self {
            Self::Utf8 => {
                bytes.clone().try_into().unwrap_or_else(|_| replaced(repair_utf8(bytes).into()))
            }
            Self::Utf16(order) => decode_utf16(bytes, order).into(),
            Self::Utf32(order) => {
                let mut units = order.units::<4>(bytes).peekable();
                units.next_if_eq(&BYTE_ORDER_MARK);
                String::from_iter(units.map(|unit| char::from_u32(unit).unwrap_or(REPLACEMENT)))
                    .into()
            }
            Self::SingleByte(decode) => String::from_iter(bytes.iter().copied().map(decode)).into(),
        };
        if !matches!(self, Self::Utf8) && text.contains(REPLACEMENT) {
            replaced(text)
        } else {
            text
        }
    }
}

/// Reports that a value has a replacement character.
fn replaced<T>(value: T) -> T {
    drops::report("replaced-character", || "a string does not fit the converter's encoding".into());
    value
}

impl ByteOrder {
    /// Converts to or from big-endian.
    fn arrange<const SIZE: usize>(self, mut unit: [u8; SIZE]) -> [u8; SIZE] {
        if self == Self::Little {
            unit.reverse();
        }
        unit
    }

    /// The code units; an incomplete one at the end is U+FFFD.
    fn units<const SIZE: usize>(self, bytes: &[u8]) -> impl Iterator<Item = u32> {
        let is_reversed =
            self == Self::Marked && bytes.starts_with(&BYTE_ORDER_MARK.to_le_bytes()[..SIZE]);
        let order = if is_reversed { Self::Little } else { self };
        bytes.chunks(SIZE).map(move |unit| match unit.try_into() {
            Ok(unit) => {
                order.arrange::<SIZE>(unit).iter().fold(0, |sum, byte| sum << 8 | u32::from(*byte))
            }
            Err(_) => REPLACEMENT.into(),
        })
    }
}

fn decode_utf16(bytes: &[u8], order: ByteOrder) -> String {
    let mut units = order.units::<2>(bytes).peekable();
    units.next_if(|unit| *unit == BYTE_ORDER_MARK && order == ByteOrder::Marked);
    let mut text = String::new();
    while let Some(unit) = units.next() {
        // Java consumes the unit after a high surrogate even if it is no low surrogate.
        let low = units.next_if(|_| (0xd800..0xdc00).contains(&unit));
        let pair = [unit].into_iter().chain(low).map(|unit| unit as u16);
        text.extend(char::decode_utf16(pair).next().map(|it| it.unwrap_or(REPLACEMENT)));
    }
    text
}

/// As `String::from_utf8_lossy`, but with only one replacement for an encoded surrogate.
fn repair_utf8(mut bytes: &[u8]) -> String {
    let mut text = String::new();
    while let Some(chunk) = bytes.utf8_chunks().next() {
        text += chunk.valid();
        bytes = match &bytes[chunk.valid().len()..] {
            [] => break,
            [0xed, 0xa0..=0xbf, 0x80..=0xbf, rest @ ..] | [0xed, 0xa0..=0xbf, rest @ ..] => rest,
            rest => &rest[chunk.invalid().len()..],
        };
        text.push(REPLACEMENT);
    }
    text
}

fn ascii(byte: u8) -> char {
    if byte.is_ascii() { byte.into() } else { REPLACEMENT }
}

fn latin9(byte: u8) -> char {
    latin1_except(byte, 0xa4, "€¥Š§š©ª«¬\u{ad}®¯°±²³Žµ¶·ž¹º»ŒœŸ")
}

fn windows_1252(byte: u8) -> char {
    latin1_except(byte, 0x80, "€\u{fffd}‚ƒ„…†‡ˆ‰Š‹Œ\u{fffd}Ž\u{fffd}\u{fffd}‘’“”•–—˜™š›œ\u{fffd}žŸ")
}

fn latin1_except(byte: u8, first: u8, characters: &str) -> char {
    byte.checked_sub(first)
        .and_then(|index| characters.chars().nth(index.into()))
        .unwrap_or(byte.into())
}
