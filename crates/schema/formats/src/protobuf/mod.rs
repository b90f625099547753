//! Protobuf schemas. `protox` compiles the text, and the canonical text is printed from the file
//! descriptor, so that a text and its descriptor are the same schema. Comments are not kept.

mod built_in;
mod compatibility;
pub(crate) mod data;
pub(crate) mod decimals;
mod descriptors;
mod editions;
mod equivalence;
mod features;
mod lenient;
mod nesting;
mod numbering;
mod options;
mod plain_types;
mod print;
mod source;
mod tokens;

use std::collections::{HashMap, HashSet};

use base64::prelude::{BASE64_STANDARD, Engine};
use prost_reflect::prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, FieldDescriptor, FileDescriptor};
use protox::Compiler;
use protox::file::{File, FileResolver, GoogleFileResolver};

use crate::{Dependency, Order, Result, SchemaError, Validation};
use features::Features;
use plain_types::PlainTypes;
use source::{Dialect, Source};

pub(crate) use compatibility::compare;
pub use data::message_indexes;
pub(crate) use equivalence::equivalence_key;
pub(crate) use numbering::renumber;
pub(crate) use print::print;

/// The name of the schema's own file.
const FILE_NAME: &str = "default";

#[derive(Debug)]
pub(crate) struct ProtobufSchema {
    /// The file as data and comparisons need it, with its features applied.
    file: FileDescriptor,
    /// The file as its text declares it.
    declared: FileDescriptor,
    dialect: Dialect,
    /// The full names of the fields that `file` gives a presence, although they have none.
    implicit: HashSet<String>,
    /// Its `FileDescriptorProto`, with custom options and without source locations.
    encoded: Vec<u8>,
    /// The text as it was given, if the descriptor lacks some of its options.
    source: Option<String>,
    plain_types: PlainTypes,
}

/// The files that a schema may import, besides the built-in ones.
#[derive(Clone, Default)]
struct Files(HashMap<String, Source>);

pub(crate) fn parse(
    text: &str,
    dependencies: &[Dependency<'_>],
    validation: Validation,
) -> Result<ProtobufSchema> {
    let mut files = Files::default();
    for dependency in dependencies {
        let file = Source::of_text(dependency.name, dependency.text);
        files.0.insert(dependency.name.into(), file.map_err(|it| it.in_dependency(dependency))?);
    }
    let Some(descriptor) = BASE64_STANDARD.decode(text.trim()).ok().filter(|it| !it.is_empty())
    else {
        let own = Source::of_text(FILE_NAME, text)?;
        return match compile(own.clone(), text, files.clone()) {
            Err(_) if validation == Validation::Lenient => {
                let files =
                    files.0.into_iter().map(|(name, it)| (name, it.without_custom_options()));
                compile(own.without_custom_options(), text, Files(files.collect()))
            }
            compiled => compiled,
        };
    };
    // Only the text is validated completely, so a descriptor takes the way through it.
    let unchecked = compile(Source::of_descriptor(&descriptor)?, text, files.clone())?;
    let text = print(&unchecked, Order::AsWritten)?;
    compile(Source::of_text(FILE_NAME, &text)?, &text, files)
}

/// Whether a Protobuf import needs no reference.
pub fn is_built_in(name: &str) -> bool {
    name.starts_with("google/protobuf/") || built_in::source(name).is_some()
}

impl ProtobufSchema {
    /// Whether the file or one of its imports declares a map.
    pub(crate) fn has_maps(&self) -> bool {
        self.file.parent_pool().all_messages().any(|message| message.is_map_entry())
    }

    pub(crate) const fn file(&self) -> &FileDescriptor {
        &self.file
    }

    pub(crate) fn serialized(&self) -> String {
        BASE64_STANDARD.encode(&self.encoded)
    }

    pub(crate) fn has_presence(&self, field: &FieldDescriptor) -> bool {
        field.supports_presence() && !self.implicit.contains(field.full_name())
    }

    /// Its `FileDescriptorProto`, in which custom options are unknown fields.
    fn decode(&self) -> Result<DynamicMessage> {
        descriptors::decode(&self.encoded)
    }
}

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        match (self.0.get(name), built_in::source(name)) {
            (Some(source), _) => Ok(source.file.clone()),
            (None, Some(text)) => File::from_source(name, &text),
            (None, None) => GoogleFileResolver::new().open_file(name),
        }
    }
}

fn compile(own: Source, text: &str, mut files: Files) -> Result<ProtobufSchema> {
    let (dialect, source) = (own.dialect, (!own.is_complete).then(|| text.to_owned()));
    files.0.insert(FILE_NAME.to_owned(), own);
    let lowered = files.0.iter().filter(|(_, it)| it.is_lowered());
    let lowered = HashMap::from_iter(lowered.map(|(name, it)| (name.clone(), it.dialect)));
    let mut compiler = Compiler::with_file_resolver(files);
    compiler.open_file(FILE_NAME).map_err(describe)?;
    let own_file = |pool: &DescriptorPool| {
        pool.get_file_by_name(FILE_NAME).ok_or_else(|| SchemaError::new("the file has no name"))
    };
    let pool = compiler.descriptor_pool();
    let (declared, features) = (own_file(&pool)?, Features::of(&pool, &lowered)?);
    let mut descriptor = descriptors::decode(&declared.encode_to_vec())?;
    descriptor.clear_field_by_name("source_code_info");
    dialect.declare(&mut descriptor);
    Ok(ProtobufSchema {
        file: own_file(&features.apply(pool)?)?,
        declared,
        dialect,
        implicit: features.implicit,
        encoded: descriptor.encode_to_vec(),
        source,
        plain_types: PlainTypes::default(),
    })
}

/// The debug form has the line and the column.
fn describe(error: protox::Error) -> SchemaError {
    let message = format!("{error:?}");
    SchemaError::new(message.strip_prefix("default:").unwrap_or(&message).trim())
}
