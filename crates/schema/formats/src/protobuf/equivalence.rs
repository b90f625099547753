//! Recognizes a Protobuf schema in the form in which Karapace stores it.
//!
//! Karapace moves a oneof behind the other fields, and turns a map into a list of entries. Neither
//! change affects the data.

use base64::prelude::{BASE64_STANDARD, Engine};
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, Value};

use super::{ProtobufSchema, descriptors};
use crate::Result;

/// The descriptor in base64, with sorted fields and without maps.
pub(crate) fn equivalence_key(schema: &ProtobufSchema) -> Result<String> {
    let mut file = schema.decode()?;
    normalize(descriptors::list(&mut file, "message_type")?)?;
    Ok(BASE64_STANDARD.encode(file.encode_to_vec()))
}

/// Only the entries of maps move, since a record names any other message by its position.
fn normalize(messages: &mut [Value]) -> Result<()> {
    messages.sort_by_cached_key(|it| it.as_message().and_then(entry_name));
    for message in messages.iter_mut().filter_map(Value::as_message_mut) {
        if entry_name(message).is_some() {
            message.clear_field_by_name("options");
        }
        let number = |field: &Value| field.as_message()?.get_field_by_name("number")?.as_i32();
        descriptors::list(message, "field")?.sort_by_cached_key(number);
        normalize(descriptors::list(message, "nested_type")?)?;
    }
    Ok(())
}

/// The name of a message that looks like the entry of a map.
fn entry_name(message: &DynamicMessage) -> Option<String> {
    let name = |it: &DynamicMessage| Some(it.get_field_by_name("name")?.as_str()?.to_owned());
    let fields = message.get_field_by_name("field")?;
    let fields = fields.as_list()?.iter().filter_map(|it| name(it.as_message()?));
    name(message).filter(|it| it.ends_with("Entry") && fields.eq(["key", "value"]))
}
