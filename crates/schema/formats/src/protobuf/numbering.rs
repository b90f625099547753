//! Gives the fields of a generated schema the numbers that they had in earlier versions, and keeps
//! the messages of the latest version declared.
//!
//! Invariant: a new field gets a number that no earlier version of its message has used.

use std::collections::{BTreeSet, HashMap};

use base64::prelude::{BASE64_STANDARD, Engine};
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, FileDescriptor, MessageDescriptor, Value};

use super::{ProtobufSchema, descriptors};
use crate::Result;

/// The renumbered file descriptor in base64. `earlier` begins with the latest version.
pub(crate) fn renumber(schema: &ProtobufSchema, earlier: &[&FileDescriptor]) -> Result<String> {
    let mut file = schema.decode()?;
    let messages = schema.file.parent_pool().all_messages();
    for message in messages.filter(|it| it.parent_file() == schema.file && !it.is_map_entry()) {
        let (numbers, mut highest) = known_numbers(&message, earlier);
        for field in message.fields() {
            let number = numbers.get(field.name()).copied().unwrap_or_else(|| {
                highest = field.number().max(highest + 1);
                highest
            });
            descriptors::set(&mut file, field.path(), "number", Value::I32(number.cast_signed()))?;
        }
    }
    if let Some(latest) = earlier.first() {
        keep_messages(&mut file, &schema.file, latest)?;
    }
    Ok(BASE64_STANDARD.encode(file.encode_to_vec()))
}

/// The numbers by field name, and the highest. A number belongs to the last field that had it.
fn known_numbers(
    message: &MessageDescriptor,
    earlier: &[&FileDescriptor],
) -> (HashMap<String, u32>, u32) {
    let (mut numbers, mut used) = (HashMap::new(), BTreeSet::new());
    let pools = earlier.iter().map(|file| file.parent_pool());
    for version in pools.filter_map(|pool| pool.get_message_by_name(message.full_name())) {
        for field in version.fields().filter(|field| used.insert(field.number())) {
            numbers.entry(field.name().to_owned()).or_insert(field.number());
        }
    }
    (numbers, used.last().copied().unwrap_or_default())
}

/// Appends the nested messages that only `latest` has, with the imports that they may need. A table
/// loses such a message with its last column of that type.
fn keep_messages(
    descriptor: &mut DynamicMessage,
    own: &FileDescriptor,
    latest: &FileDescriptor,
) -> Result<()> {
    let find = |it: &MessageDescriptor| own.parent_pool().get_message_by_name(it.full_name());
    let mut stored = descriptors::decode(&latest.encode_to_vec())?;
    let mut is_extended = false;
    for message in latest.parent_pool().all_messages().filter(|it| it.parent_file() == *latest) {
        let is_dropped = !message.is_map_entry() && find(&message).is_none();
        let parent = message.parent_message().as_ref().and_then(find);
        if let Some(parent) = parent.filter(|it| is_dropped && it.parent_file() == *own) {
            let kept = Value::Message(descriptors::at(&mut stored, message.path())?.clone());
            descriptors::list(descriptors::at(descriptor, parent.path())?, "nested_type")?
                .push(kept);
            is_extended = true;
        }
    }
    if is_extended {
        let imports = [own, latest].into_iter().flat_map(FileDescriptor::dependencies);
        let imports = imports.map(|it| it.name().to_owned()).filter(|it| super::is_built_in(it));
        let imports = BTreeSet::from_iter(imports).into_iter().map(Value::String);
        *descriptors::list(descriptor, "dependency")? = imports.collect();
    }
    Ok(())
}
