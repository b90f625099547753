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
mod error;
pub mod json_text;
pub mod line;
pub mod search;
#[cfg_attr(not(feature = "schemas"), path = "subjects_omitted.rs")]
mod subjects;

pub use content::{Content, Field};
pub use error::RegistryError;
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

/// A key or a value with a schema, as a line states it.
struct Stated<'a> {
    field: Field,
    id: serde_json::Value,
    /// The lines of 0.5.0 and handwritten lines have no hash.
    hash: Option<String>,
    json: Option<&'a str>,
    bytes: Option<client::Bytes>,
    /// Whether a program has written the line for a record that it has read.
    is_copy: bool,
}
