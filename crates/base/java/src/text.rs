//! Lists and optional values as Java prints them.

use std::fmt::Display;

/// The notation of Java's `Optional`.
pub fn optional(value: Option<impl Display>) -> String {
    value.map_or_else(|| "Optional.empty".to_owned(), |value| format!("Optional[{value}]"))
}

/// The items with a comma and a space between them.
pub fn comma_list(items: impl IntoIterator<Item = impl ToString>) -> String {
    Vec::from_iter(items.into_iter().map(|item| item.to_string())).join(", ")
}

/// A list as Java prints it, such as `[a, b]`.
pub fn list(items: &[impl Display]) -> String {
    format!("[{}]", comma_list(items))
}
