//! Replaces keys and values in the format of a schema registry with their JSON, before they are
//! printed. Each record's schema decides its format, whatever the class of the formatter.

use std::borrow::Cow;

use anyhow::{Error, Result};
use client::{ConsumerRecord, Properties};
use schema::{ErrorKind, Notation, Part, Registry};

use super::settings::settings;

#[derive(Debug)]
pub struct Decoder {
    parts: Vec<(Part, Registry)>,
    /// The separator before the schema id, if an id is printed after each key and value.
    id_separator: Option<String>,
}

/// Whether an error of [`Decoder::decode`] is the registry's fault, and not the record's.
pub fn is_registry_failure(error: &Error) -> bool {
    error.downcast_ref::<schema::Error>().is_some_and(|error| error.kind() != ErrorKind::Data)
}

impl Decoder {
    /// Returns a decoder of the keys, the values, both or neither.
    pub fn configure(properties: &Properties, has_key: bool, has_value: bool) -> Result<Self> {
        let mut parts = Vec::new();
        for part in [Part::Key, Part::Value] {
            if part.choose(has_key, has_value) {
                let settings = settings(properties, &format!("{part}.deserializer."));
                parts.push((part, Registry::new(settings.iter())?));
            }
        }
        let has_ids = properties.get("print.schema.ids").is_some_and(|it| it.trim() == "true");
        let separator = properties.get("schema.id.separator").unwrap_or("\t");
        Ok(Self { parts, id_separator: has_ids.then(|| separator.to_owned()) })
    }

    /// Returns the record with JSON in place of encoded parts. Blocks while it fetches a schema.
    pub fn decode<'a>(&self, record: &'a ConsumerRecord) -> Result<Cow<'a, ConsumerRecord>> {
        let mut decoded = Cow::Borrowed(record);
        for (part, registry) in &self.parts {
            let Some(bytes) = part.choose(&record.key, &record.value) else { continue };
            let (place, header) = ((&*record.topic, *part), part.id_in(&record.headers));
            let opened = registry.blocking(|| registry.open_in(place, bytes, header));
            let opened = opened.map_err(|error| match (part, error.kind()) {
                (Part::Key, kind @ ErrorKind::Data) => {
                    let hint = "for plain keys, set key.deserializer";
                    schema::Error::new(kind, format!("read the key: {error}; {hint}"))
                }
                _ => error,
            })?;
            let mut text = opened.to_json(Notation::Standard)?;
            text.extend(self.id_separator.as_ref().map(|it| format!("{it}{}", opened.id())));
            let ConsumerRecord { key, value, .. } = decoded.to_mut();
            *if *part == Part::Key { key } else { value } = Some(text.into());
        }
        Ok(decoded)
    }
}
