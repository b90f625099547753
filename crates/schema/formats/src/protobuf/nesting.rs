//! Bounds the nesting of a Protobuf text before it is parsed, because the parser recurses without
//! a limit.

use super::tokens::tokens;
use crate::{Result, SchemaError};

/// For brackets and the parts of a name together. `protoc` allows 32 levels of messages.
pub(super) const LEVEL_COUNT_MAX: usize = 64;

pub(super) fn check(text: &str) -> Result<()> {
    let (mut depth, mut dot_count) = (0_usize, 0);
    for (_, token) in tokens(text) {
        match token {
            "{" | "[" | "<" => (depth, dot_count) = (depth + 1, 0),
            "}" | "]" | ">" => (depth, dot_count) = (depth.saturating_sub(1), 0),
            ";" | "=" | "," | ":" => dot_count = 0,
            "." => dot_count += 1,
            _ => {}
        }
        if depth + dot_count > LEVEL_COUNT_MAX {
            return Err(SchemaError::new(format!(
                "there are more than {LEVEL_COUNT_MAX} levels of nesting"
            )));
        }
    }
    Ok(())
}
