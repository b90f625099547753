//! A JSON scanner that accepts what Jackson accepts as Kafka configures it.
//!
//! A strict parser would reject records that Java reads: leading zeros, text after the first
//! value, a byte-order mark, UTF-16 and empty input. The result is a flat list of tokens in which
//! each array or object is followed by its content.

use connect_api::Bytes;
use connect_api::data::Text;

use super::escapes::{plain_prefix_size, unescape};
use crate::converters::charset::{ByteOrder, Charset};
use crate::number;

/// Jackson's limits, which also bound our recursion and the time to convert a number.
const DEPTH_MAX: usize = 1000;
const DIGIT_COUNT_MAX: usize = 1000;
/// Lower, because each level of data with a schema needs more stack.
const SCHEMA_DEPTH_MAX: usize = 256;

#[derive(Clone, Copy)]
pub(super) struct Token {
    pub(super) kind: Kind,
    pub(super) start: usize,
    pub(super) end: usize,
    /// The number of tokens of this value, including this token.
    pub(super) count: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// The input is blank.
    Missing,
    Null,
    Boolean,
    Integer,
    Decimal,
    String,
    EscapedString,
    Array,
    Object,
    /// An envelope's schema that was skipped because it has been seen before.
    KnownSchema,
}

/// The kind of document.
#[derive(Clone, Copy)]
pub(super) enum Content<'a> {
    /// `known_schema` is empty or a valid object.
    Record {
        known_schema: &'a str,
    },
    Schema,
}

/// The error is what was expected at the current position.
type Scanned<T> = Result<T, &'static str>;

struct Scanner<'a> {
    text: &'a str,
    position: usize,
    content: Content<'a>,
    tokens: &'a mut Vec<Token>,
}

/// Detects the encoding as in RFC 4627. UTF-8 ends at the first invalid sequence, with a NUL that
/// fails the scan unless the value is complete by then.
pub(super) fn decode_text(bytes: &Bytes) -> Text {
    let charset = match bytes[..] {
        [0, 0, 0xfe, 0xff, ..] | [0xff, 0xfe, 0, 0, ..] | [0, 0, 0, _, ..] => {
            Charset::Utf32(ByteOrder::Marked)
        }
        [0xfe, 0xff, _, _, ..] | [0xff, 0xfe, _, _, ..] | [0, _, ..] => {
            Charset::Utf16(ByteOrder::Marked)
        }
        [_, 0, 0, 0, ..] => Charset::Utf32(ByteOrder::Little),
        [_, 0, ..] => Charset::Utf16(ByteOrder::Little),
        [0xef, 0xbb, 0xbf, _, ..] => return valid_prefix(&bytes.slice(3..)),
        _ => return valid_prefix(bytes),
    };
    charset.decode(bytes)
}

fn valid_prefix(bytes: &Bytes) -> Text {
    bytes.clone().try_into().unwrap_or_else(|_| {
        format!("{}\0", bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid())).into()
    })
}

/// Replaces `tokens` with those of the first value.
pub(super) fn scan(
    text: &str,
    content: Content<'_>,
    tokens: &mut Vec<Token>,
) -> Result<(), String> {
    tokens.clear();
    let mut scanner = Scanner { text, position: 0, content, tokens };
    scanner.value(0).map_err(|expected| format!("expected {expected} at byte {}", scanner.position))
}

impl<'a> Scanner<'a> {
    fn value(&mut self, depth: usize) -> Scanned<()> {
        let first = self.skip_blanks();
        let (index, start) = (self.tokens.len(), self.position);
        self.tokens.push(Token { kind: Kind::Missing, start, end: start, count: 1 });
        let kind = match first {
            Some(b'"') => self.string()?,
            Some(b'{') if depth == 1 && self.skip_known_schema() => Kind::KnownSchema,
            Some(b'{') => self.container(Kind::Object, b'}', depth + 1)?,
            Some(b'[') => self.container(Kind::Array, b']', depth + 1)?,
            Some(b'-' | b'0'..=b'9') => self.number(depth)?,
            None if depth == 0 => Kind::Missing,
            _ => self.keyword().ok_or("a JSON value")?,
        };
        self.tokens[index] =
            Token { kind, start, end: self.position, count: self.tokens.len() - index };
        Ok(())
    }

    fn skip_known_schema(&mut self) -> bool {
        let Content::Record { known_schema } = self.content else { return false };
        let name = self.tokens[self.tokens.len() - 2];
        !known_schema.is_empty()
            && &self.text[name.start..name.end] == "\"schema\""
            && self.skip(known_schema)
    }

    fn container(&mut self, kind: Kind, close: u8, depth: usize) -> Scanned<Kind> {
        if depth > SCHEMA_DEPTH_MAX && matches!(self.content, Content::Schema) {
            return Err("a schema with at most 256 levels of nesting");
        }
        if depth > DEPTH_MAX {
            return Err("at most 1000 levels of nesting");
        }
        self.position += 1;
        let mut is_first = true;
        while !self.skip_delimiter(close) {
            if !std::mem::take(&mut is_first) && !self.skip_delimiter(b',') {
                return Err("a comma or a closing bracket");
            }
            if kind == Kind::Object {
                self.name()?;
            }
            self.value(depth)?;
        }
        Ok(kind)
    }

    fn name(&mut self) -> Scanned<()> {
        if self.skip_blanks() != Some(b'"') {
            return Err("a field name in double quotes");
        }
        let start = self.position;
        let kind = self.string()?;
        self.tokens.push(Token { kind, start, end: self.position, count: 1 });
        if self.skip_delimiter(b':') { Ok(()) } else { Err("a colon") }
    }

    fn string(&mut self) -> Scanned<Kind> {
        let (start, mut kind, mut has_surrogates) = (self.position, Kind::String, false);
        self.position += 1;
        loop {
            self.position += plain_prefix_size(self.rest(), |byte| byte < b' ');
            self.position += match self.rest() {
                [b'"', ..] => break,
                [b'\\', b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't', ..] => 2,
                [b'\\', b'u', rest @ ..]
                    if rest.get(..4).is_some_and(|it| it.iter().all(u8::is_ascii_hexdigit)) =>
                {
                    has_surrogates |= rest[0].eq_ignore_ascii_case(&b'd');
                    6
                }
                [b'\\', ..] => return Err("a valid escape"),
                _ => return Err("printable UTF-8 or a closing quote"),
            };
            kind = Kind::EscapedString;
        }
        if has_surrogates && !unescape(&self.text[start..self.position]).1 {
            return Err("a string without an unpaired surrogate");
        }
        self.position += 1;
        Ok(kind)
    }

    fn number(&mut self, depth: usize) -> Scanned<Kind> {
        let start = self.position;
        self.skip("-");
        let integer_digit_count = self.digits()?;
        let mut digit_count = integer_digit_count;
        if self.skip(".") {
            digit_count += self.digits()?;
        }
        let has_exponent = self.skip("e") || self.skip("E");
        if has_exponent {
            self.position += usize::from(matches!(self.rest(), [b'+' | b'-', ..]));
            digit_count += self.digits()?;
        }
        if digit_count > DIGIT_COUNT_MAX {
            Err("a number of at most 1000 digits")
        } else if has_exponent && number::parse_decimal(&self.text[start..self.position]).is_none()
        {
            Err("a smaller exponent")
        } else if depth == 0 && self.rest().first().is_some_and(|byte| !is_blank(*byte)) {
            Err("the end of the number")
        } else {
            Ok(if digit_count == integer_digit_count { Kind::Integer } else { Kind::Decimal })
        }
    }

    fn digits(&mut self) -> Scanned<usize> {
        let count = self.rest().iter().take_while(|byte| byte.is_ascii_digit()).count();
        self.position += count;
        if count == 0 { Err("a digit") } else { Ok(count) }
    }

    fn keyword(&mut self) -> Option<Kind> {
        let keywords = [("null", Kind::Null), ("true", Kind::Boolean), ("false", Kind::Boolean)];
        let (_, kind) = keywords.into_iter().find(|keyword| self.skip(keyword.0))?;
        let continues_word = |next: char| next.is_alphanumeric() || matches!(next, '_' | '\x7f');
        (!self.text[self.position..].starts_with(continues_word)).then_some(kind)
    }

    fn skip_delimiter(&mut self, delimiter: u8) -> bool {
        let is_next = self.skip_blanks() == Some(delimiter);
        self.position += usize::from(is_next);
        is_next
    }

    /// Returns the next byte.
    fn skip_blanks(&mut self) -> Option<u8> {
        self.position += self.rest().iter().take_while(|byte| is_blank(**byte)).count();
        self.rest().first().copied()
    }

    fn skip(&mut self, prefix: &str) -> bool {
        let is_next = self.rest().starts_with(prefix.as_bytes());
        if is_next {
            self.position += prefix.len();
        }
        is_next
    }

    fn rest(&self) -> &'a [u8] {
        &self.text.as_bytes()[self.position..]
    }
}

const fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r')
}
