//! The wrappers that give a Rust type its format, and the dynamic type for any format.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock};

use schema_formats::avro::{Branches, Value};
use schema_formats::prost_reflect::ReflectMessage;
use schema_formats::prost_reflect::prost::Message;
use schema_formats::{Format, Notation};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::definition::Definition;
use crate::error::{Error, Result};
use crate::writer::Opened;

/// A key or value that can be written.
pub trait Encode {
    /// Its own schema. Without one, it is written with the latest version of its subject.
    ///
    /// # Errors
    /// When the schema is invalid.
    fn definition(&self) -> Result<Option<Definition>>;

    /// Appends the payload in the `writer` schema, which is its own unless the settings choose a
    /// registered schema.
    ///
    /// # Errors
    /// When the value does not match that schema.
    fn write(&self, writer: &Definition, out: &mut Vec<u8>) -> Result<()>;
}

/// A key or value that can be read.
pub trait Decode: Sized {
    /// Decodes a payload of any version of its schema.
    ///
    /// # Errors
    /// When it is not a value of this type.
    fn read(opened: &Opened<'_>) -> Result<Self>;
}

/// A type with an Avro schema, which is also its reader's schema.
pub trait AvroType: 'static {
    /// The schema as JSON, without references.
    const SCHEMA: &'static str;
}

/// A type with a JSON schema.
pub trait JsonSchemaType: 'static {
    /// The schema, without references to other documents.
    const SCHEMA: &'static str;
}

/// A value in Avro, through its implementations of `Serialize` and `Deserialize`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Avro<T>(pub T);

/// A value in JSON, through its implementations of `Serialize` and `Deserialize`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct JsonSchema<T>(pub T);

/// A message that `prost` has generated, with its descriptor from `prost-reflect`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Protobuf<T>(pub T);

/// A value of any format, as JSON in the [standard notation](Notation::Standard).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dynamic {
    /// The writer's schema. None writes with the latest version of the subject.
    pub definition: Option<Definition>,
    /// The value. It may also be written in the plain notation.
    pub json: String,
}

/// The definition of a type, which is created once.
fn once_for<T: 'static>(create: impl FnOnce() -> Result<Definition>) -> Result<Definition> {
    static CREATED: RwLock<BTreeMap<TypeId, Definition>> = RwLock::new(BTreeMap::new());
    let id = TypeId::of::<T>();
    if let Some(definition) = CREATED.read().unwrap_or_else(PoisonError::into_inner).get(&id) {
        return Ok(definition.clone());
    }
    let definition = create()?;
    let mut created = CREATED.write().unwrap_or_else(PoisonError::into_inner);
    Ok(created.entry(id).or_insert(definition).clone())
}

impl<T: AvroType> Avro<T> {
    fn own() -> Result<Definition> {
        once_for::<Self>(|| Definition::parse_tolerantly(Format::Avro, T::SCHEMA))
    }
}

impl<T: AvroType + Serialize> Encode for Avro<T> {
    fn definition(&self) -> Result<Option<Definition>> {
        Self::own().map(Some)
    }

    fn write(&self, writer: &Definition, out: &mut Vec<u8>) -> Result<()> {
        Ok(writer.schema().avro()?.encode(&Value::serialize(&self.0)?, out)?)
    }
}

impl<T: AvroType + DeserializeOwned> Decode for Avro<T> {
    fn read(opened: &Opened<'_>) -> Result<Self> {
        let (writer, own) = (opened.schema().avro()?, Self::own()?);
        let value =
            writer.decode(opened.payload.bytes, own.schema().avro()?, Branches::Ambiguous)?;
        Ok(Self(T::deserialize(value)?))
    }
}

impl<T: JsonSchemaType + Serialize> Encode for JsonSchema<T> {
    fn definition(&self) -> Result<Option<Definition>> {
        once_for::<Self>(|| Definition::parse_tolerantly(Format::Json, T::SCHEMA)).map(Some)
    }

    fn write(&self, _: &Definition, out: &mut Vec<u8>) -> Result<()> {
        serde_json::to_writer(out, &self.0).map_err(Error::data)
    }
}

impl<T: DeserializeOwned> Decode for JsonSchema<T> {
    fn read(opened: &Opened<'_>) -> Result<Self> {
        opened.schema().json_documents()?;
        serde_json::from_slice(opened.payload.bytes).map(Self).map_err(Error::data)
    }
}

impl<T: ReflectMessage + Default + 'static> Encode for Protobuf<T> {
    fn definition(&self) -> Result<Option<Definition>> {
        once_for::<Self>(|| Definition::of_message(&self.0.descriptor())).map(Some)
    }

    fn write(&self, _: &Definition, out: &mut Vec<u8>) -> Result<()> {
        self.0.encode(out).map_err(Error::data)
    }
}

impl<T: ReflectMessage + Default> Decode for Protobuf<T> {
    /// Any message would decode as any other, so their names must agree.
    fn read(opened: &Opened<'_>) -> Result<Self> {
        let mut message = T::default();
        let (written, own) =
            (opened.schema().message(&opened.payload.message)?, message.descriptor());
        if written.name() != own.name() {
            return Err(Error::data(format!("it is a {}, not a {}", written.name(), own.name())));
        }
        Message::merge(&mut message, opened.payload.bytes).map_err(Error::data)?;
        Ok(Self(message))
    }
}

impl Encode for Dynamic {
    fn definition(&self) -> Result<Option<Definition>> {
        Ok(self.definition.clone())
    }

    fn write(&self, writer: &Definition, out: &mut Vec<u8>) -> Result<()> {
        Ok(writer.schema().encode_json(writer.message(), &self.json, out)?)
    }
}

impl Decode for Dynamic {
    fn read(opened: &Opened<'_>) -> Result<Self> {
        Ok(Self {
            definition: Some(opened.definition()),
            json: opened.to_json(Notation::Standard)?,
        })
    }
}
