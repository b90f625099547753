//! Bounds the nesting of a Protobuf text before it is parsed, because the parser recurses without
//! a limit.

use crate::{Result, SchemaError};

/// For brackets and the parts of a name together. `protoc` allows 32 levels of messages.
pub(super) const LEVEL_COUNT_MAX: usize = 64;

pub(super) fn check(text: &str) -> Result<()> {
    let (mut rest, mut depth, mut dot_count) = (text.as_bytes(), 0_usize, 0);
    while let [byte, tail @ ..] = rest {
        let mut size = 1;
        match (byte, tail.first()) {
            (b'/', Some(b'/')) => size = tail.iter().take_while(|it| **it != b'\n').count() + 1,
            (b'/', Some(b'*')) => {
                size =
                    tail[1..].windows(2).position(|it| it == b"*/").map_or(rest.len(), |it| it + 4);
            }
            (b'"' | b'\'', _) => size = string_size(rest),
            (b'{' | b'[' | b'<', _) => (depth, dot_count) = (depth + 1, 0),
            (b'}' | b']' | b'>', _) => (depth, dot_count) = (depth.saturating_sub(1), 0),
            (b';' | b'=' | b',' | b':', _) => dot_count = 0,
            (b'.', _) => dot_count += 1,
            _ => {}
        }
        if depth + dot_count > LEVEL_COUNT_MAX {
            return Err(SchemaError::new(format!(
                "there are more than {LEVEL_COUNT_MAX} levels of nesting"
            )));
        }
        rest = rest.get(size..).unwrap_or_default();
    }
    Ok(())
}

/// With its quotes. The parser ends a string at the end of its line.
fn string_size(text: &[u8]) -> usize {
    let mut size = 1;
    while text.get(size).is_some_and(|byte| ![text[0], b'\n'].contains(byte)) {
        size += if text[size] == b'\\' && text.get(size + 1) != Some(&b'\n') { 2 } else { 1 };
    }
    size + 1
}
