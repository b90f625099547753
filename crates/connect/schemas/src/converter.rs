//! A converter for any format: the caches of both directions, and the wait for the registry.

use std::collections::HashMap;
use std::marker::PhantomData;

use connect_api::data::{Schema, SchemaAndValue, SchemaCache};
use connect_api::{
    Bytes, ConfigMap, Converter, ConverterRole, Error, Preparation, RawHeader, Result,
};
use schema::formats::DataError;
use schema::{Definition, Encode, ErrorKind, Format, Opened, Part, Registry};

use crate::extra::{ExtendedSchemas, Extra};
use crate::options::Options;

const READ_SCHEMA_COUNT_MAX: usize = 1000;

pub(crate) type Converted<T> = Result<T, DataError>;

/// The correspondence between a format and Connect's data model. No schema means schemaless data.
pub(crate) trait Mapping: Send + 'static {
    const FORMAT: Format;

    fn schema_text(options: Options, schema: Option<&Schema>) -> Converted<String>;

    /// Whether the fields take their numbers from the earlier versions of the subject.
    fn adopts_numbers(_: &Schema) -> bool {
        false
    }

    /// Appends the payload of data that is not null.
    fn write(
        options: Options,
        data: &SchemaAndValue,
        writer: &Definition,
        out: &mut Vec<u8>,
    ) -> Converted<()>;

    fn connect_schema(options: Options, writer: &Definition) -> Converted<Option<Schema>>;

    /// Reads a record whose Connect schema is `schema`. The values that the result lacks go to
    /// `extra`.
    fn read(
        options: Options,
        schema: Option<Schema>,
        opened: &Opened<'_>,
        extra: &mut Extra,
    ) -> Converted<SchemaAndValue>;
}

pub(crate) struct SchemaConverter<M> {
    registry: Registry,
    part: Part,
    options: Options,
    written: SchemaCache<Definition>,
    schemaless: Option<Definition>,
    /// A full cache is emptied. An id would not do as the key, because each context has its own.
    read: HashMap<Definition, Option<Schema>>,
    /// Most records have the schema of the previous one, which spares them the hashing.
    last_read: Option<(Definition, Option<Schema>)>,
    extended: ExtendedSchemas,
    /// The cache miss of the last conversion, or the reason why its schema cannot be converted.
    pending: Option<schema::Error>,
    mapping: PhantomData<M>,
}

struct Outgoing<'a, M> {
    options: Options,
    data: &'a SchemaAndValue,
    definition: Definition,
    mapping: PhantomData<M>,
}

impl<M: Mapping> SchemaConverter<M> {
    pub(crate) fn new(config: &ConfigMap, role: ConverterRole) -> Result<Self> {
        if role == ConverterRole::Header {
            return Err(Error::config("a converter with a schema registry cannot convert headers"));
        }
        Ok(Self {
            options: Options::read(config, M::FORMAT)?,
            registry: Registry::new(config.iter()).map_err(failure)?,
            part: if role == ConverterRole::Key { Part::Key } else { Part::Value },
            written: SchemaCache::default(),
            schemaless: None,
            read: HashMap::new(),
            last_read: None,
            extended: ExtendedSchemas::default(),
            pending: None,
            mapping: PhantomData,
        })
    }

    fn definition(&mut self, schema: Option<&Schema>) -> Result<Definition> {
        let derive = || {
            let text_with = |options| M::schema_text(options, schema).map_err(|it| it.to_string());
            let parse = |options| {
                Definition::parse(M::FORMAT, &text_with(options)?).map_err(|it| it.to_string())
            };
            let parsed = parse(self.options).or_else(|error| {
                let needs_scrubbing = parse(Options { scrubs_names: true, ..self.options }).is_ok();
                let advice = if needs_scrubbing { "; set scrub.invalid.names=true" } else { "" };
                let error = schema::Error::new(ErrorKind::Config, format!("{error}{advice}"));
                let text = text_with(self.options).map_err(|_| error.clone())?;
                Definition::parse_faulty(M::FORMAT, &text, error)
            });
            let parsed = parsed.map_err(|error| Error::data(error.to_string()))?.widening();
            Ok(if schema.is_some_and(M::adopts_numbers) {
                parsed.adopting_numbers()
            } else {
                parsed
            })
        };
        match (schema, &mut self.schemaless) {
            (Some(schema), _) => self.written.get_or_derive(schema, derive).cloned(),
            (None, Some(definition)) => Ok(definition.clone()),
            (None, none) => Ok(none.insert(derive()?).clone()),
        }
    }

    fn write(
        &mut self,
        topic: &str,
        data: &SchemaAndValue,
        headers: Option<&mut Vec<RawHeader>>,
    ) -> Result<Option<Bytes>> {
        if data.value.is_null() {
            return Ok(None);
        }
        let definition = self.definition(data.schema.as_ref());
        let definition = definition.map_err(|it| self.note(unconvertible(it.message)))?;
        let mut bytes = Vec::new();
        let value = Outgoing { options: self.options, data, definition, mapping: self.mapping };
        let id = self.registry.encode((topic, self.part), &value, headers.is_some(), &mut bytes);
        let id = id.map_err(|error| self.note(error))?;
        if let Some(headers) = headers {
            self.part.set_id_in(headers, id);
        }
        Ok(Some(bytes.into()))
    }

    fn connect_schema(&mut self, definition: Definition) -> Result<Option<Schema>> {
        if let Some((_, schema)) = self.last_read.as_ref().filter(|(it, _)| *it == definition) {
            return Ok(schema.clone());
        }
        let schema = match self.read.get(&definition) {
            Some(schema) => schema.clone(),
            None => {
                let schema = DataError::contain(|| M::connect_schema(self.options, &definition));
                let schema = schema.map_err(|it| self.note(unconvertible(it)))?;
                if self.read.len() >= READ_SCHEMA_COUNT_MAX {
                    self.read.clear();
                }
                self.read.entry(definition.clone()).or_insert(schema).clone()
            }
        };
        self.last_read = Some((definition, schema.clone()));
        Ok(schema)
    }

    /// Any error but that of a record goes to the preparation, whose failure no tolerance skips.
    fn note(&mut self, error: schema::Error) -> Error {
        self.pending = (error.kind() != ErrorKind::Data).then(|| error.clone());
        failure(error)
    }
}

impl<M: Mapping> Converter for SchemaConverter<M> {
    fn encode(&mut self, topic: &str, data: &SchemaAndValue) -> Result<Option<Bytes>> {
        self.write(topic, data, None)
    }

    fn decode(&mut self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue> {
        self.decode_with_headers(topic, bytes, &[])
    }

    fn encode_with_headers(
        &mut self,
        topic: &str,
        data: &SchemaAndValue,
        headers: &mut Vec<RawHeader>,
    ) -> Result<Option<Bytes>> {
        self.write(topic, data, Some(headers))
    }

    fn decode_with_headers(
        &mut self,
        topic: &str,
        bytes: Option<&Bytes>,
        headers: &[RawHeader],
    ) -> Result<SchemaAndValue> {
        let Some(bytes) = bytes else { return Ok(SchemaAndValue::NULL) };
        let opened = self.registry.open_in((topic, self.part), bytes, self.part.id_in(headers));
        let opened = opened.map_err(|it| self.note(it))?;
        let schema = self.connect_schema(opened.definition())?;
        let mut extra = Extra::default();
        let data = DataError::contain(|| M::read(self.options, schema, &opened, &mut extra))
            .map_err(invalid)?;
        self.extended.attach(data, extra, &opened).map_err(invalid)
    }

    fn take_preparation(&mut self) -> Option<Preparation> {
        let (pending, registry) = (self.pending.take()?, self.registry.clone());
        Some(Box::pin(async move { registry.resolve(pending).await.map_err(failure) }))
    }
}

impl<M: Mapping> Encode for Outgoing<'_, M> {
    fn definition(&self) -> schema::Result<Option<Definition>> {
        Ok(Some(self.definition.clone()))
    }

    fn write(&self, writer: &Definition, out: &mut Vec<u8>) -> schema::Result<()> {
        Ok(M::write(self.options, self.data, writer, out)?)
    }
}

/// After a refusal, the task is restarted: an operator may change the registry's settings.
fn failure(error: schema::Error) -> Error {
    let new = match error.kind() {
        ErrorKind::Config => Error::config,
        ErrorKind::Data => Error::data,
        ErrorKind::Unavailable | ErrorKind::Unresolved => Error::retriable,
        _ => Error::failed,
    };
    new(error.to_string())
}

fn unconvertible(cause: impl std::fmt::Display) -> schema::Error {
    schema::Error::new(ErrorKind::Config, format!("cannot convert the schema: {cause}"))
}

fn invalid(error: DataError) -> Error {
    Error::data(error.to_string())
}

pub(crate) fn mismatch() -> DataError {
    DataError::new("the value does not have the type of its schema")
}
