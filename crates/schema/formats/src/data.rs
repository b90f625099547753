//! The data of a schema of any format: its validation, and its conversion to and from JSON.

use prost_reflect::{DynamicMessage, FieldDescriptor, FileDescriptor, MessageDescriptor};

use crate::avro::ESCAPED_DOT;
use crate::avro::{AvroSchema, Branches, Value};
use crate::protobuf::{data as protobuf, decimals};
use crate::{DataError, Json, JsonReferences, Model, Notation, Payload, Schema};

impl Schema {
    /// The types of an Avro schema.
    ///
    /// # Errors
    /// When it has another format.
    pub fn avro(&self) -> Result<&AvroSchema, DataError> {
        if let Model::Avro(schema) = &self.model { Ok(schema) } else { Err(self.is_not("Avro")) }
    }

    /// The descriptor of a Protobuf schema.
    ///
    /// # Errors
    /// When it has another format.
    pub fn protobuf(&self) -> Result<&FileDescriptor, DataError> {
        let Model::Protobuf(schema) = &self.model else { return Err(self.is_not("Protobuf")) };
        Ok(schema.file())
    }

    /// A JSON schema and its dependencies, each with the name of its reference. The schema itself
    /// is the last, with an empty name.
    ///
    /// # Errors
    /// When it has another format.
    pub fn json_documents(&self) -> Result<&[(String, Json)], DataError> {
        let Model::Json(schema) = &self.model else { return Err(self.is_not("JSON Schema")) };
        Ok(&schema.sources)
    }

    /// The targets of the references in [`Self::json_documents`].
    ///
    /// # Errors
    /// When it has another format.
    pub fn json_references(&self) -> Result<JsonReferences<'_>, DataError> {
        let Model::Json(schema) = &self.model else { return Err(self.is_not("JSON Schema")) };
        JsonReferences::of(schema).map_err(DataError::new)
    }

    /// Whether a Protobuf field can be unset, instead of having its default value. Use this instead
    /// of the descriptor's answer, because `prost-reflect` sees an edition as `proto2`.
    pub fn has_presence(&self, field: &FieldDescriptor) -> bool {
        matches!(&self.model, Model::Protobuf(schema) if schema.has_presence(field))
    }

    /// A decoded Protobuf message of this schema, as [`Self::to_json`] prints it.
    ///
    /// # Errors
    /// When the JSON is too large, or the schema has another format.
    pub fn message_to_json(
        &self,
        message: &DynamicMessage,
        notation: Notation,
    ) -> Result<String, DataError> {
        let Model::Protobuf(schema) = &self.model else { return Err(self.is_not("Protobuf")) };
        DataError::contain(|| protobuf::to_json(schema, message, notation))
    }

    /// The Protobuf message with these [indexes](Payload::message).
    ///
    /// # Errors
    /// When there is none.
    pub fn message(&self, indexes: &[usize]) -> Result<MessageDescriptor, DataError> {
        protobuf::message(self.protobuf()?, indexes)
    }

    /// The full name of an Avro type or a Protobuf message, or the title of a JSON schema.
    pub fn record_name(&self, message: &[usize]) -> Option<String> {
        match &self.model {
            Model::Avro(schema) => schema.node(schema.root()).full_name(),
            Model::Json(schema) => Some(schema.source().get("title")?.as_str()?.to_owned()),
            Model::Protobuf(_) => Some(self.message(message).ok()?.full_name().to_owned()),
        }
    }

    /// Checks that a payload is valid data of this schema.
    ///
    /// # Errors
    /// When it is not.
    pub fn validate(&self, payload: &Payload<'_>) -> Result<(), DataError> {
        DataError::contain(|| match &self.model {
            Model::Avro(schema) => schema.validate(payload.bytes),
            Model::Json(schema) => schema.validate(payload.bytes),
            Model::Protobuf(schema) => {
                protobuf::check_required(&protobuf::decode(schema.file(), payload)?)
            }
        })
    }

    /// A payload as JSON on one line. The payload of a JSON schema is not validated.
    ///
    /// # Errors
    /// When it cannot be decoded.
    pub fn to_json(&self, payload: &Payload<'_>, notation: Notation) -> Result<String, DataError> {
        DataError::contain(|| match &self.model {
            Model::Avro(schema) => {
                let is_standard = notation == Notation::Standard;
                let branches = if is_standard { Branches::All } else { Branches::Ambiguous };
                Ok(schema.decode(payload.bytes, schema, branches)?.to_json(notation).to_string())
            }
            Model::Json(_) => {
                Ok(parse(str::from_utf8(payload.bytes).map_err(DataError::new)?)?.to_string())
            }
            Model::Protobuf(schema) => {
                protobuf::to_json(schema, &protobuf::decode(schema.file(), payload)?, notation)
            }
        })
    }

    /// A payload as JSON for people: the [plain notation](Notation::Plain), with Avro's dates and
    /// times in ISO 8601, and with Protobuf's decimals as numbers.
    ///
    /// # Errors
    /// When it cannot be decoded.
    pub fn to_readable_json(&self, payload: &Payload<'_>) -> Result<String, DataError> {
        DataError::contain(|| {
            if let Model::Avro(schema) = &self.model {
                let value = schema.decode_with_times(payload.bytes)?;
                return Ok(value.to_json(Notation::Plain).to_string());
            }
            let text = self.to_json(payload, Notation::Plain)?;
            self.with_decimals(&payload.message, &text, decimals::to_numbers)
                .map(|converted| converted.unwrap_or(text))
        })
    }

    /// Appends the payload for JSON in either notation, or as [`Self::to_readable_json`] prints it.
    ///
    /// # Errors
    /// When the text is not valid data of this schema.
    pub fn encode_json(
        &self,
        message: &[usize],
        text: &str,
        out: &mut Vec<u8>,
    ) -> Result<(), DataError> {
        DataError::contain(|| match &self.model {
            Model::Avro(schema) => {
                schema.encode_json(&Value::of_json(&parse(text)?), text.contains(ESCAPED_DOT), out)
            }
            Model::Json(schema) => {
                let compact = parse(text)?.to_string();
                schema.validate(compact.as_bytes()).map(|()| out.extend(compact.bytes()))
            }
            Model::Protobuf(schema) => {
                let converted = self.with_decimals(message, text, decimals::from_numbers)?;
                protobuf::encode_json(schema, message, converted.as_deref().unwrap_or(text), out)
            }
        })
    }

    /// As [`Self::encode_json`], but a string for an Avro decimal has the number's digits. In
    /// Avro's own notation, such a string has the number's bytes.
    ///
    /// # Errors
    /// When the text is not valid data of this schema.
    pub fn encode_readable_json(
        &self,
        message: &[usize],
        text: &str,
        out: &mut Vec<u8>,
    ) -> Result<(), DataError> {
        let Model::Avro(schema) = &self.model else { return self.encode_json(message, text, out) };
        DataError::contain(|| schema.encode_readable_json(&Value::of_json(&parse(text)?), out))
    }

    /// Converts the decimals in the JSON of a Protobuf message. Returns none if it can have none.
    fn with_decimals(
        &self,
        indexes: &[usize],
        text: &str,
        convert: fn(&MessageDescriptor, &mut Json),
    ) -> Result<Option<String>, DataError> {
        let Some(message) = self.message(indexes).ok().filter(decimals::are_possible) else {
            return Ok(None);
        };
        let mut json = parse(text)?;
        convert(&message, &mut json);
        Ok(Some(json.to_string()))
    }

    fn is_not(&self, expected: &str) -> DataError {
        DataError::new(format!(
            "its schema is of the type {}, not {expected}",
            self.format().name()
        ))
    }
}

fn parse(text: &str) -> Result<Json, DataError> {
    text.parse().map_err(|error| DataError::new(format!("it is not JSON: {error}")))
}
