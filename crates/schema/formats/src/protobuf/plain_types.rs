//! Copies of a pool in which well-known types are ordinary messages.
//!
//! The JSON mapping has no form for some valid data, such as an `Any` of a type that the schema
//! does not define. A record with such data is printed and parsed with the first copy that fits.

use std::sync::OnceLock;

use prost_reflect::prost_types::DescriptorProto;
use prost_reflect::{DescriptorPool, MessageDescriptor};

const PACKAGE: &str = "google.protobuf";
/// The types that lose their special JSON in each copy.
const RENAMED: [&[&str]; 2] =
    [&["Any"], &["Any", "Duration", "FieldMask", "ListValue", "Struct", "Timestamp", "Value"]];

/// Each copy is built at its first use.
#[derive(Debug, Default)]
pub(super) struct PlainTypes([OnceLock<Option<DescriptorPool>>; RENAMED.len()]);

impl PlainTypes {
    /// The counterparts of a message in the copies.
    pub(super) fn of(
        &self,
        message: &MessageDescriptor,
    ) -> impl Iterator<Item = MessageDescriptor> {
        self.0.iter().zip(RENAMED).filter_map(move |(copy, names)| {
            let pool = copy.get_or_init(|| renamed(message.parent_pool(), names)).as_ref()?;
            pool.get_message_by_name(&rename(&format!(".{}", message.full_name()), names)[1..])
        })
    }
}

fn renamed(pool: &DescriptorPool, names: &[&str]) -> Option<DescriptorPool> {
    let mut files = Vec::from_iter(pool.file_descriptor_protos().cloned());
    for file in &mut files {
        let is_well_known = file.package() == PACKAGE;
        for message in &mut file.message_type {
            if is_well_known && names.contains(&message.name()) {
                message.name = Some(format!("Plain{}", message.name()));
            }
            rename_uses(message, names);
        }
        for field in &mut file.extension {
            field.type_name = field.type_name.as_deref().map(|it| rename(it, names));
        }
        file.service.clear();
    }
    let mut copy = DescriptorPool::new();
    copy.add_file_descriptor_protos(files).ok()?;
    Some(copy)
}

fn rename_uses(message: &mut DescriptorProto, names: &[&str]) {
    for field in message.field.iter_mut().chain(&mut message.extension) {
        field.type_name = field.type_name.as_deref().map(|it| rename(it, names));
    }
    message.nested_type.iter_mut().for_each(|it| rename_uses(it, names));
}

/// `type_name` begins with a dot, and may name a type inside a renamed message.
fn rename(type_name: &str, names: &[&str]) -> String {
    let inner = type_name.strip_prefix(&format!(".{PACKAGE}."));
    match inner.filter(|it| it.split('.').next().is_some_and(|first| names.contains(&first))) {
        Some(inner) => format!(".{PACKAGE}.Plain{inner}"),
        None => type_name.to_owned(),
    }
}
