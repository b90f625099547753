//! Protobuf messages by their indexes, and their JSON mapping.

use std::io;

use prost_reflect::prost::Message;
use prost_reflect::{
    DynamicMessage, FileDescriptor, MessageDescriptor, ReflectMessage, SerializeOptions, Value,
};

use super::ProtobufSchema;
use crate::{DataError, Notation, Payload};

/// Two bytes can stand for a message with any number of default values.
const TEXT_BYTES_MAX: usize = 64 << 20;

/// A text of bounded size.
struct Text(Vec<u8>);

/// The [indexes](Payload::message) of a Protobuf message in its file.
pub fn message_indexes(message: &MessageDescriptor) -> Vec<usize> {
    let is_it = |other: MessageDescriptor| other == *message;
    let (mut indexes, index) = match message.parent_message() {
        Some(parent) => (message_indexes(&parent), declared_in(&parent).position(is_it)),
        None => (Vec::new(), message.parent_file().messages().position(is_it)),
    };
    indexes.extend(index);
    indexes
}

pub(crate) fn message(
    file: &FileDescriptor,
    indexes: &[usize],
) -> Result<MessageDescriptor, DataError> {
    let (first, nested) = indexes.split_first().unwrap_or((&0, &[]));
    let outermost = file.messages().nth(*first);
    let found = nested.iter().fold(outermost.clone(), |parent, it| declared_in(&parent?).nth(*it));
    // Confluent's Python client counts the entries of maps.
    let child = |parent: Option<MessageDescriptor>, it: &usize| parent?.child_messages().nth(*it);
    let counted = nested.iter().fold(outermost, child).filter(|it| !it.is_map_entry());
    match (found, counted) {
        (Some(found), Some(counted)) if found != counted => Err(DataError::new(format!(
            "the index {indexes:?} is ambiguous; declare nested messages before the map fields"
        ))),
        (found, counted) => found
            .or(counted)
            .ok_or_else(|| DataError::new(format!("its schema has no message at {indexes:?}"))),
    }
}

/// As in Confluent's Java client, the entries of maps have no index.
fn declared_in(parent: &MessageDescriptor) -> impl Iterator<Item = MessageDescriptor> + '_ {
    parent.child_messages().filter(|child| !child.is_map_entry())
}

pub(crate) fn decode(
    file: &FileDescriptor,
    payload: &Payload<'_>,
) -> Result<DynamicMessage, DataError> {
    DynamicMessage::decode(message(file, &payload.message)?, payload.bytes).map_err(DataError::new)
}

/// Decoding does not check the `required` fields of `proto2`.
pub(crate) fn check_required(message: &DynamicMessage) -> Result<(), DataError> {
    let descriptor = message.descriptor();
    if let Some(field) = descriptor.fields().find(|it| it.is_required() && !message.has_field(it)) {
        return Err(DataError::new("the required field is missing").in_field(field.name()));
    }
    message.fields().try_for_each(|(field, value)| {
        let mut values = (value.as_list().into_iter().flatten())
            .chain(value.as_map().into_iter().flat_map(|it| it.values()))
            .chain([value])
            .filter_map(Value::as_message);
        values.try_for_each(check_required).map_err(|error| error.in_field(field.name()))
    })
}

pub(crate) fn to_json(
    schema: &ProtobufSchema,
    message: &DynamicMessage,
    notation: Notation,
) -> Result<String, DataError> {
    let options = SerializeOptions::new()
        .skip_default_fields(false)
        .use_proto_field_name(notation == Notation::Plain);
    let print = |message: &DynamicMessage| {
        let mut serializer = serde_json::Serializer::new(Text(Vec::new()));
        message.serialize_with_options(&mut serializer, &options).map_err(DataError::new)?;
        String::from_utf8(serializer.into_inner().0).map_err(DataError::new)
    };
    print(message).or_else(|error| {
        let (descriptor, bytes) = (message.descriptor(), message.encode_to_vec());
        let print_as = |plain| print(&DynamicMessage::decode(plain, &bytes[..]).ok()?).ok();
        schema.plain_types.of(&descriptor).find_map(print_as).ok_or(error)
    })
}

pub(crate) fn encode_json(
    schema: &ProtobufSchema,
    indexes: &[usize],
    text: &str,
    out: &mut Vec<u8>,
) -> Result<(), DataError> {
    let parse = |descriptor| {
        let mut deserializer = serde_json::Deserializer::from_str(text);
        let mut track = serde_path_to_error::Track::new();
        let tracked = serde_path_to_error::Deserializer::new(&mut deserializer, &mut track);
        let message = DynamicMessage::deserialize(descriptor, tracked)
            .map_err(|error| located(DataError::new(error), &track.path()))?;
        deserializer.end().map(|()| message).map_err(DataError::new)
    };
    let descriptor = message(&schema.file, indexes)?;
    let message = parse(descriptor.clone()).or_else(|error| {
        schema.plain_types.of(&descriptor).find_map(|it| parse(it).ok()).ok_or(error)
    })?;
    check_required(&message)?;
    message.encode(out).map_err(DataError::new)
}

/// Adds the fields that enclose the place of an error in JSON text.
fn located(error: DataError, path: &serde_path_to_error::Path) -> DataError {
    path.iter().rev().fold(error, |error, segment| match segment {
        serde_path_to_error::Segment::Map { key } => error.in_field(key),
        serde_path_to_error::Segment::Seq { index } => error.in_field(&index.to_string()),
        _ => error,
    })
}

impl io::Write for Text {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > TEXT_BYTES_MAX {
            return Err(io::Error::other("its JSON is larger than 64 MiB"));
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
