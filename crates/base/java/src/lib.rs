//! Behaviour of Java's library that shows in Kafka's output: dates, numbers, properties files,
//! regular expressions and the order of hash maps. Where releases of Java differ, this crate
//! follows Java 21 and later.
//!
//! Not the job of this crate: clocks, time zones other than UTC, and locales other than `en_US`.

#![forbid(unsafe_code)]

pub mod calendar;
mod date_format;
pub mod hash;
pub mod number;
#[cfg(feature = "linear")]
mod pattern;
pub mod properties;
pub mod re2j;
pub mod text_file;

pub use date_format::{DateFormat, DateFormatError, date_to_string};
#[cfg(feature = "linear")]
pub use pattern::{PatternError, linear};
#[cfg(feature = "pattern")]
pub use pattern::{backtracking::Pattern, lenient::LenientPattern};

/// As `String.trim`, which removes spaces and control characters.
pub fn trim(text: &str) -> &str {
    text.trim_matches(|character| character <= ' ')
}
