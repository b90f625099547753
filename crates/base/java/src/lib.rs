//! Reimplements the parts of Java's standard library that are visible in Kafka's input and output,
//! so that Klamm parses and prints the same text as Kafka. The crate depends on no other Klamm
//! crate, and most products use it.
//!
//! Each module stands alone. There are modules for dates ([`calendar`]), floating-point numbers
//! ([`number`]), properties files ([`properties`]), regular expressions, and the iteration order of
//! hash maps ([`hash`]).
//!
//! Where Java releases differ, the crate follows Java 21 and later. The crate reads no clock, and
//! supports only the time zone UTC and the locale `en_US`.

#![forbid(unsafe_code)]

pub mod calendar;
mod date_format;
pub mod hash;
pub mod number;
#[cfg(feature = "linear")]
mod pattern;
pub mod properties;
pub mod re2j;
pub mod text;
pub mod text_file;

pub use date_format::{DateFormat, DateFormatError, date_to_string};
#[cfg(feature = "linear")]
pub use pattern::{PatternError, linear};
#[cfg(feature = "pattern")]
pub use pattern::{backtracking::Pattern, fastest::FastestPattern};

/// Removes leading and trailing spaces and ASCII control characters up to U+0020, like Java's
/// `String.trim`.
pub fn trim(text: &str) -> &str {
    text.trim_matches(|character| character <= ' ')
}
