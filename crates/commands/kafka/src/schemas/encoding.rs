//! Encodes the JSON keys and values of input lines, configured like Confluent's message readers.

use anyhow::{Context, Result, bail, ensure};
use client::{Properties, Record};
use schema::{Definition, Dynamic, Format, Part, Reference, Registry};

use super::settings::settings;

const STRING_SERIALIZER: &str = "org.apache.kafka.common.serialization.StringSerializer";

/// The schema of keys or values, as the properties give it.
#[derive(Debug)]
pub struct GivenSchema {
    part: Part,
    format: Format,
    registry: Registry,
    /// `None` if the schema is selected by its id, or is the subject's latest version.
    text: Option<String>,
    references: Vec<Reference>,
    /// The full name of a Protobuf message.
    message: Option<String>,
}

pub struct Encoder {
    part: Part,
    registry: Registry,
    definition: Option<Definition>,
}

impl GivenSchema {
    /// Reads the value schema, and also the key schema if lines have a key that is not plain text.
    pub(crate) fn read_all(
        format: super::Format,
        properties: &Properties,
        has_key: bool,
    ) -> Result<Vec<Self>> {
        let format = match format {
            super::Format::Avro => Format::Avro,
            super::Format::Json => Format::Json,
            super::Format::Protobuf => Format::Protobuf,
        };
        let serializer = properties.get("key.serializer");
        ensure!(
            serializer.is_none_or(|class| class == STRING_SERIALIZER),
            "key.serializer must be {STRING_SERIALIZER}; without it, keys have a schema"
        );
        let key = (has_key && serializer.is_none()).then_some(Part::Key);
        key.into_iter().chain([Part::Value]).map(|it| Self::read(format, properties, it)).collect()
    }

    fn read(format: Format, properties: &Properties, part: Part) -> Result<Self> {
        let get = |suffix| properties.get(&format!("{part}.{suffix}"));
        let mut settings = settings(properties, "");
        // `auto.register` is the older name of `auto.register.schemas`.
        settings.extend(
            properties.get("auto.register").map(|it| ("auto.register.schemas".into(), it.into())),
        );
        let uses_latest = settings.get("use.latest.version").is_some_and(|it| it.trim() == "true");
        let text = match (get("schema"), get("schema.file"), get("schema.id")) {
            (Some(text), None, None) => Some(text.to_owned()),
            (None, Some(path), None) => {
                Some(read_file(path).with_context(|| format!("read {path}"))?)
            }
            (None, None, Some(id)) => {
                ensure!(id.trim().parse::<u32>().is_ok(), "{part}.schema.id must be a number");
                settings.set("auto.register.schemas", "false");
                settings.set("use.schema.id", id);
                None
            }
            (None, None, None) if uses_latest => None,
            _ => bail!(
                "set one of {part}.schema, {part}.schema.file and {part}.schema.id, or \
                 use.latest.version=true"
            ),
        };
        let references = |text| {
            let listed: Vec<_> = serde_json::from_str(text).ok()?;
            listed.iter().map(Reference::of_json).collect()
        };
        let references = get("refs").map_or(Some(Vec::new()), references).with_context(|| {
            format!("{part}.refs must be a JSON array of objects with name, subject and version")
        })?;
        let message = get("schema.full.name").map(str::to_owned);
        ensure!(
            message.is_none() || text.is_some(),
            "{part}.schema.full.name needs the schema's text"
        );
        Ok(Self {
            part,
            format,
            registry: Registry::new(settings.iter())?,
            text,
            references,
            message,
        })
    }

    /// Parses the schema. Nothing is registered before the first record.
    pub(crate) async fn into_encoder(self) -> Result<Encoder> {
        let Self { part, format, registry, text, references, message } = self;
        let mut definition = None;
        if let Some(text) = text {
            let defined = registry.define(format, &text, references).await;
            let defined = defined.and_then(|parsed| match &message {
                Some(name) => parsed.with_message(name),
                None => Ok(parsed),
            });
            definition = Some(defined.with_context(|| format!("read {part}.schema"))?);
        }
        Ok(Encoder { part, registry, definition })
    }
}

impl Encoder {
    /// Encodes the key or the value in place, unless it is null. `number` is the input line number.
    pub async fn encode(&self, record: &mut Record, number: u64) -> Result<()> {
        let Some(text) = self.part.choose(&record.key, &record.value) else { return Ok(()) };
        let context = || format!("encode the {} of line {number}", self.part);
        let json = str::from_utf8(text).with_context(context)?.to_owned();
        let value = Dynamic { definition: self.definition.clone(), json };
        self.registry.write(record, self.part, &value).await.with_context(context)
    }
}

fn read_file(path: &str) -> Result<String> {
    Ok(java::text_file::decode(&std::fs::read(path)?)?)
}
