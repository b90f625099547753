//! Dates and numbers as text, as Java prints and reads them.

pub mod calendar;
pub(crate) mod date_pattern;

pub use protocol::java_number as numbers;
