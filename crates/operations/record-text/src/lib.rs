//! Shows records as text, and reads them back. The commands and the web console share this crate,
//! so a file that one of them writes is an input for the others.
//!
//! Start with [`line`](mod@line), which defines the JSON format of a record. [`decoder`] shows
//! binary data as text, and [`search`] tests conditions on both forms.
//!
//! Invariant: the crate sends no request to a broker. Only [`Subjects`] uses the network, to read
//! the schema registry.

#![forbid(unsafe_code)]

mod content;
pub mod decoder;
pub mod json_text;
pub mod line;
pub mod search;
#[cfg_attr(not(feature = "schemas"), path = "subjects_omitted.rs")]
mod subjects;

pub use content::{Content, Field};
pub use subjects::{Subject, Subjects};

/// A key or a value that has a schema, as JSON.
#[derive(Debug)]
pub struct WithSchema {
    pub json: String,
    /// A number, or a GUID as text.
    pub schema_id: serde_json::Value,
    /// Identifies the schema in any registry, because each registry assigns its own ids.
    pub schema_hash: std::sync::Arc<str>,
}

/// A failure of the schema registry. It is then unknown whether a record has a schema.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct RegistryError {
    pub message: String,
    /// Whether the registry works, but the records have too many ids that it does not know.
    pub has_unknown_ids: bool,
}
