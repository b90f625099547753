//! Restores the meaning of files that `source` has lowered to `proto2`.
//!
//! Three features affect data. A required field and a delimited message have equivalents in
//! `proto2`. A field with implicit presence has none, so the schema keeps a list of those fields.

use std::collections::{HashMap, HashSet};

use prost_reflect::prost::Message;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{DescriptorPool, DynamicMessage, FieldDescriptor, FileDescriptor, Value};

use super::descriptors;
use super::source::Dialect;
use crate::{Result, SchemaError};

// The values of `field_presence` and `message_encoding`.
const IMPLICIT: i32 = 2;
const LEGACY_REQUIRED: i32 = 3;
const DELIMITED: i32 = 2;

/// The features of a pool's lowered files that `proto2` cannot express.
#[derive(Default)]
pub(super) struct Features {
    /// The full names of the fields with implicit presence.
    pub(super) implicit: HashSet<String>,
    /// By file.
    edits: HashMap<String, Vec<Edit>>,
}

/// The path of a field, and the member of its declaration to set, with the new value.
type Edit = (Vec<i32>, &'static str, i32);

impl Features {
    /// `lowered` has the dialects of the lowered files, by name.
    pub(super) fn of(pool: &DescriptorPool, lowered: &HashMap<String, Dialect>) -> Result<Self> {
        let mut features = Self::default();
        let dialect = |file: FileDescriptor| lowered.get(file.name()).copied();
        for message in pool.all_messages().filter(|it| !it.is_map_entry()) {
            if let Some(dialect) = dialect(message.parent_file()) {
                message.fields().for_each(|field| features.add_field(&field, dialect));
            }
        }
        for field in pool.all_extensions().filter(|it| dialect(it.parent_file()).is_some()) {
            if field.kind().as_message().is_some() {
                features.add_encoding(&field.parent_file(), field.path(), field.options());
            }
        }
        let in_proto3 =
            pool.all_enums().filter(|it| dialect(it.parent_file()) == Some(Dialect::Proto3));
        match in_proto3.into_iter().find(|it| it.default_value().number() != 0) {
            Some(it) => Err(SchemaError::new(format!("the first value of {} is not 0", it.name()))),
            None => Ok(features),
        }
    }

    /// The pool with which data is read and written.
    pub(super) fn apply(&self, declared: DescriptorPool) -> Result<DescriptorPool> {
        if self.edits.is_empty() {
            return Ok(declared);
        }
        let mut pool = DescriptorPool::new();
        for file in declared.files() {
            let mut descriptor = descriptors::decode(&file.encode_to_vec())?;
            for (path, name, number) in self.edits.get(file.name()).into_iter().flatten() {
                descriptors::set(&mut descriptor, path, name, Value::EnumNumber(*number))?;
            }
            let encoded = descriptor.encode_to_vec();
            pool.decode_file_descriptor_proto(&encoded[..]).map_err(SchemaError::new)?;
        }
        Ok(pool)
    }

    fn add_field(&mut self, field: &FieldDescriptor, dialect: Dialect) {
        let (file, is_message) = (field.parent_file(), field.kind().as_message().is_some());
        if is_message && !field.is_map() {
            self.add_encoding(&file, field.path(), field.options());
        }
        let presence = match dialect {
            Dialect::Proto3 => Some(IMPLICIT),
            _ => feature(&file, field.options(), "field_presence"),
        };
        match presence.filter(|_| field.supports_presence() && field.containing_oneof().is_none()) {
            Some(IMPLICIT) if !is_message => _ = self.implicit.insert(field.full_name().into()),
            Some(LEGACY_REQUIRED) => {
                self.edit(&file, field.path(), "label", Label::Required as i32)
            }
            _ => {}
        }
    }

    fn add_encoding(&mut self, file: &FileDescriptor, path: &[i32], options: DynamicMessage) {
        if feature(file, options, "message_encoding") == Some(DELIMITED) {
            self.edit(file, path, "type", Type::Group as i32);
        }
    }

    fn edit(&mut self, file: &FileDescriptor, path: &[i32], name: &'static str, number: i32) {
        self.edits.entry(file.name().to_owned()).or_default().push((path.to_vec(), name, number));
    }
}

/// The value of a feature in the options of a field, or else in the options of its file.
fn feature(file: &FileDescriptor, options: DynamicMessage, name: &str) -> Option<i32> {
    [options, file.options()].iter().find_map(|options| {
        let features = options.get_field_by_name("features")?;
        let number = features.as_message()?.get_field_by_name(name)?.as_enum_number();
        number.filter(|it| *it != 0)
    })
}
