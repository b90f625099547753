//! Java's regular expressions. `syntax` translates them for one of two engines:
//!
//! - `linear` matches in linear time, for a node and the libraries.
//! - `backtracking` also has look-around and back references, for connectors.
//! - `lenient` chooses between them, for the tools.

#[cfg(feature = "pattern")]
pub(crate) mod backtracking;
#[cfg(feature = "pattern")]
pub(crate) mod fastest;
pub mod linear;
mod replacement;
mod syntax;

/// A failure to compile or apply a regular expression.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    /// Java's `PatternSyntaxException`.
    #[error("{0}")]
    Syntax(String),
    /// A malformed replacement: Java's `IllegalArgumentException`.
    #[error("{0}")]
    Replacement(String),
    /// A replacement refers to a missing group: Java's `IndexOutOfBoundsException`.
    #[error("No group {0}")]
    NoGroup(usize),
    #[error("the regular expression needs too much backtracking")]
    Backtracking,
}
