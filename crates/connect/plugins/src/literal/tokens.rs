//! The tokens of a literal: single delimiters, and the text between them.

/// The remaining text. A copy serves as a position to return to.
#[derive(Clone, Copy)]
pub(super) struct Tokens<'a>(pub(super) &'a str);

impl Tokens<'_> {
    /// Skips a blank token unless it is the last, and then `expected` if it is next.
    pub(super) fn skip(&mut self, expected: &str) -> bool {
        let mut ahead = *self;
        match ahead.next().map(java::trim) {
            Some("") if !ahead.0.is_empty() => {
                *self = ahead;
                self.skip(expected)
            }
            Some(token) if token == expected => {
                *self = ahead;
                true
            }
            _ => false,
        }
    }
}

impl<'a> Iterator for Tokens<'a> {
    type Item = &'a str;

    fn next(&mut self) -> Option<&'a str> {
        let mut is_escaped = false;
        let delimiter = self.0.bytes().position(|byte| {
            let is_end =
                !is_escaped && matches!(byte, b':' | b',' | b'{' | b'}' | b'[' | b']' | b'"');
            is_escaped = byte == b'\\' && !is_escaped;
            is_end
        });
        let (token, rest) = self.0.split_at_checked(delimiter.unwrap_or(self.0.len()).max(1))?;
        self.0 = rest;
        Some(token)
    }
}
