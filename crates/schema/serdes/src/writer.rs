//! A registered schema, and a key or value that was written with it.

use std::sync::Arc;

use schema_formats::{Notation, Payload, Schema, SchemaId};

use crate::definition::Definition;
use crate::error::Result;

/// A registered schema that records are written with.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Writer {
    /// Its id in the records.
    pub id: SchemaId,
    /// The schema.
    pub definition: Definition,
}

/// A key or value with its writer's schema.
#[derive(Debug, Clone)]
pub struct Opened<'a> {
    pub(crate) writer: Arc<Writer>,
    /// The data after the id.
    pub payload: Payload<'a>,
}

impl Opened<'_> {
    /// The id in the record.
    pub fn id(&self) -> SchemaId {
        self.writer.id
    }

    /// The writer's schema.
    pub fn schema(&self) -> &Schema {
        self.writer.definition.schema()
    }

    /// The writer's schema, with the message of this record.
    pub fn definition(&self) -> Definition {
        let mut definition = self.writer.definition.clone();
        definition.message.clone_from(&self.payload.message);
        definition
    }

    /// The data as JSON on one line.
    ///
    /// # Errors
    /// When it does not match its schema.
    pub fn to_json(&self, notation: Notation) -> Result<String> {
        Ok(self.schema().to_json(&self.payload, notation)?)
    }
}
