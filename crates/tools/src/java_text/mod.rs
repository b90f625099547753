//! Dates, numbers and optional values as text, as Java prints and reads them.

pub use java::calendar;
pub use protocol::java_number as numbers;

/// The notation of Java's `Optional`.
pub fn optional(value: Option<impl std::fmt::Display>) -> String {
    value.map_or_else(|| "Optional.empty".to_owned(), |value| format!("Optional[{value}]"))
}
