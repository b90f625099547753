//! Reads a Protobuf text or descriptor into a file that `prost-reflect` accepts.
//!
//! That library knows no editions, and refuses some field names that `protoc` allows. Such a file
//! is lowered to `proto2`, which can express the same data. `features` then restores its meaning.

use std::collections::HashSet;

use prost_reflect::prost::Message;
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorProto, UninterpretedOption};
use prost_reflect::{DynamicMessage, ReflectMessage, Value};
use protox::file::File;

use super::descriptors::{self, MESSAGE_FIELD, MESSAGE_TYPE, NESTED_TYPE};
use super::print::camel_case;
use super::{FILE_NAME, describe, editions, lenient, nesting};
use crate::{Result, SchemaError};

/// The name of each edition, and its number in a descriptor.
const EDITIONS: [(&str, i32); 2] = [("2023", 1000), ("2024", 1001)];
/// The features that `prost-reflect` knows. The others affect only generated code.
const FEATURES: [&str; 6] = [
    "enum_type",
    "field_presence",
    "json_format",
    "message_encoding",
    "repeated_field_encoding",
    "utf8_validation",
];

/// The syntax or edition that a file declares.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    Proto2,
    Proto3,
    /// An entry of [`EDITIONS`].
    Edition(&'static str, i32),
}

#[derive(Clone)]
pub(super) struct Source {
    pub(super) file: File,
    pub(super) dialect: Dialect,
    /// False if the file lacks an option or a modifier of its text.
    pub(super) is_complete: bool,
}

/// The changes with which `prost-reflect` accepts the field names of a file.
#[derive(Default)]
struct Conflicts {
    /// Two names differ only in case and underscores, as `id` and `_id` do.
    has_similar_names: bool,
    /// The path and the new JSON name of each field whose own JSON name is taken.
    json_names: Vec<(Vec<i32>, String)>,
}

impl Source {
    pub(super) fn of_text(name: &str, text: &str) -> Result<Self> {
        nesting::check(text)?;
        let Some(rewritten) = editions::rewrite(text) else {
            let file = File::from_source(name, text).map_err(describe)?;
            let dialect = Dialect::of_syntax(file.file_descriptor_proto().syntax())?;
            return Self { file, dialect, is_complete: true }.lowered(None);
        };
        let dialect = Dialect::of_edition(|(name, _)| name == rewritten.edition)?;
        let file = File::from_source(name, &rewritten.text).map_err(describe)?;
        let known = lenient::retain_options(file.clone(), &is_known);
        let has_all_options = known.file_descriptor_proto() == file.file_descriptor_proto();
        let is_complete = rewritten.is_complete && has_all_options;
        Self { file: known, dialect, is_complete }.lowered(None)
    }

    pub(super) fn of_descriptor(encoded: &[u8]) -> Result<Self> {
        let mut descriptor = descriptors::decode(encoded).map_err(|error| {
            SchemaError::new(format!("the base64 is not a file descriptor: {error}"))
        })?;
        descriptor.set_field_by_name("name", Value::String(FILE_NAME.into()));
        let get = |name| descriptor.get_field_by_name(name).map(|it| it.into_owned());
        let dialect = match get("syntax").as_ref().and_then(Value::as_str).unwrap_or_default() {
            "editions" => {
                let own = get("edition").and_then(|it| it.as_enum_number());
                Dialect::of_edition(|(_, number)| own == Some(number))?
            }
            syntax => Dialect::of_syntax(syntax)?,
        };
        if dialect != Dialect::Proto3 {
            descriptor.clear_field_by_name("syntax");
        }
        Self { file: to_file(&descriptor)?, dialect, is_complete: true }.lowered(Some(descriptor))
    }

    /// Whether the compiler takes the file for `proto2`, although it has another dialect.
    pub(super) fn is_lowered(&self) -> bool {
        self.dialect != Dialect::Proto2 && self.file.file_descriptor_proto().syntax() != "proto3"
    }

    /// Other registries accept custom options that no import defines.
    pub(super) fn without_custom_options(self) -> Self {
        let is_standard =
            |option: &UninterpretedOption| !option.name.iter().any(|part| part.is_extension);
        Self { file: lenient::retain_options(self.file, &is_standard), is_complete: false, ..self }
    }

    /// `descriptor` is the file with its custom options, if those are already encoded.
    fn lowered(self, descriptor: Option<DynamicMessage>) -> Result<Self> {
        let proto = self.file.file_descriptor_proto();
        let Conflicts { has_similar_names, json_names } = Conflicts::of(proto);
        let is_proto3 = self.dialect == Dialect::Proto3;
        // In `proto3`, `protoc` refuses equal JSON names too.
        if if is_proto3 { !has_similar_names } else { json_names.is_empty() } {
            return Ok(self);
        }
        let mut descriptor = descriptor.unwrap_or_else(|| proto.transcode_to_dynamic());
        descriptor.clear_field_by_name("syntax");
        for (path, name) in json_names.into_iter().filter(|_| !is_proto3) {
            descriptors::set(&mut descriptor, &path, "json_name", Value::String(name))?;
        }
        Ok(Self { file: to_file(&descriptor)?, ..self })
    }
}

impl Dialect {
    fn of_syntax(syntax: &str) -> Result<Self> {
        match syntax {
            "" | "proto2" => Ok(Self::Proto2),
            "proto3" => Ok(Self::Proto3),
            _ => Err(SchemaError::new(format!("the syntax {syntax:.100?} is unknown"))),
        }
    }

    fn of_edition(is_own: impl Fn((&str, i32)) -> bool) -> Result<Self> {
        let found = EDITIONS.into_iter().find(|it| is_own(*it));
        let found = found.ok_or_else(|| SchemaError::new("the edition must be 2023 or 2024"))?;
        Ok(Self::Edition(found.0, found.1))
    }

    /// Writes the dialect back into the descriptor of a lowered file.
    pub(super) fn declare(self, descriptor: &mut DynamicMessage) {
        let syntax = match self {
            Self::Proto2 => return,
            Self::Proto3 => "proto3",
            Self::Edition(_, number) => {
                descriptor.set_field_by_name("edition", Value::EnumNumber(number));
                "editions"
            }
        };
        descriptor.set_field_by_name("syntax", Value::String(syntax.into()));
    }
}

impl Conflicts {
    fn of(file: &FileDescriptorProto) -> Self {
        let mut conflicts = Self::default();
        conflicts.search(&file.message_type, &[MESSAGE_TYPE]);
        conflicts
    }

    /// `list` is the path of the list of `messages`.
    fn search(&mut self, messages: &[DescriptorProto], list: &[i32]) {
        for (message, index) in messages.iter().zip(0..) {
            let path = [list, &[index]].concat();
            let plain = message.field.iter().map(|it| it.name().replace('_', "").to_lowercase());
            self.has_similar_names |= HashSet::<_>::from_iter(plain).len() < message.field.len();
            let fields = message.field.iter().zip(0..).map(|(field, index)| {
                let json_name = field.json_name.clone().unwrap_or_else(|| camel_case(field.name()));
                (field.name(), json_name, index)
            });
            // A field whose name is its JSON name keeps that name.
            let mut fields = Vec::from_iter(fields);
            fields.sort_by_key(|(name, json_name, _)| name != json_name);
            let mut taken = HashSet::new();
            for (name, _, index) in fields.into_iter().filter(|it| !taken.insert(it.1.clone())) {
                self.json_names.push(([&path[..], &[MESSAGE_FIELD, index]].concat(), name.into()));
            }
            self.search(&message.nested_type, &[&path[..], &[NESTED_TYPE]].concat());
        }
    }
}

fn is_known(option: &UninterpretedOption) -> bool {
    match Vec::from_iter(option.name.iter().map(|it| (it.name_part.as_str(), it.is_extension)))[..]
    {
        [("features", false), (name, _), ..] => FEATURES.contains(&name),
        [("feature_support", false), ..] => false,
        _ => true,
    }
}

fn to_file(descriptor: &DynamicMessage) -> Result<File> {
    File::decode_file_descriptor_proto(&descriptor.encode_to_vec()[..]).map_err(SchemaError::new)
}
