//! Edits a `FileDescriptorProto` as a dynamic message. The generated type would drop custom
//! options.
//!
//! A path has pairs of a field number and an index, as in a descriptor's source locations.

use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{DynamicMessage, ReflectMessage, Value};

use crate::{Result, SchemaError};

/// The field `message_type` of a file.
pub(super) const MESSAGE_TYPE: i32 = 4;
/// The fields `field` and `nested_type` of a message.
pub(super) const MESSAGE_FIELD: i32 = 2;
pub(super) const NESTED_TYPE: i32 = 3;

pub(super) fn decode(encoded: &[u8]) -> Result<DynamicMessage> {
    DynamicMessage::decode(FileDescriptorProto::default().descriptor(), encoded)
        .map_err(SchemaError::new)
}

/// The declaration at a path.
pub(super) fn at<'a>(file: &'a mut DynamicMessage, path: &[i32]) -> Result<&'a mut DynamicMessage> {
    let found = path.chunks_exact(2).try_fold(file, |message, step| {
        let list = message.get_field_by_number_mut(step[0].unsigned_abs())?.as_list_mut()?;
        list.get_mut(step[1].unsigned_abs() as usize)?.as_message_mut()
    });
    found.ok_or_else(|| SchemaError::new("a declaration is missing"))
}

/// Sets a field of the declaration at a path.
pub(super) fn set(file: &mut DynamicMessage, path: &[i32], name: &str, value: Value) -> Result<()> {
    at(file, path)?.try_set_field_by_name(name, value).map_err(SchemaError::new)
}

/// A repeated field of a declaration.
pub(super) fn list<'a>(
    declaration: &'a mut DynamicMessage,
    name: &str,
) -> Result<&'a mut Vec<Value>> {
    let list = declaration.get_field_by_name_mut(name).and_then(Value::as_list_mut);
    list.ok_or_else(|| SchemaError::new(format!("a declaration has no list {name}")))
}
