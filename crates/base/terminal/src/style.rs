//! The styles of text at a terminal.

/// The style of a piece of text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    Heading,
    /// Something needs attention.
    Warning,
    Failure,
}

impl Style {
    /// The text between the escape codes of its style.
    pub fn paint(self, text: &str) -> String {
        let code = match self {
            Self::Heading => "1",
            Self::Warning => "33",
            Self::Failure => "31",
        };
        format!("\x1b[{code}m{text}\x1b[0m")
    }
}
