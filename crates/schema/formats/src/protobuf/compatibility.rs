//! Decides whether a reader's Protobuf schema can read a writer's data, by the rules of the
//! language guide's "Updating a message type". Fields are matched by number, and messages by name.

use std::collections::{BTreeMap, HashSet};

use prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor, Syntax};

use super::ProtobufSchema;
use super::print::type_name;
use crate::Incompatibility;
use crate::compatibility::REPORTED_COUNT_MAX;

const NEW_NUMBER: &str = "keep the field, and add one with a new number";

#[derive(Default)]
struct Checker {
    /// Pairs of a reader's and a writer's message.
    pending: Vec<(MessageDescriptor, MessageDescriptor)>,
    seen: HashSet<(String, String)>,
    found: Vec<Incompatibility>,
}

pub(crate) fn compare(reader: &ProtobufSchema, writer: &ProtobufSchema) -> Vec<Incompatibility> {
    let (package, written_package) = (reader.file.package_name(), writer.file.package_name());
    let mut checker = Checker::default();
    if package != written_package {
        let description =
            format!("the reader's package is {package:?}, and the writer's {written_package:?}");
        checker.report("PACKAGE_CHANGED", "", description, "keep the package");
        return checker.found;
    }
    // A record may be of any message of the file, also a nested one.
    let messages = writer.file.parent_pool().all_messages();
    for written in messages.filter(|it| it.parent_file() == writer.file && !it.is_map_entry()) {
        match reader.file.parent_pool().get_message_by_name(written.full_name()) {
            Some(read) => checker.add(read, written),
            None => {
                let description = format!("the reader lacks the message {}", written.name());
                let remedy = "keep the message in both schemas";
                checker.report("MESSAGE_REMOVED", written.full_name(), description, remedy);
            }
        }
    }
    while let Some((read, written)) = checker.pending.pop() {
        checker.check_fields(&read, &written);
        checker.check_oneofs(&read, &written);
    }
    checker.found
}

impl Checker {
    fn add(&mut self, read: MessageDescriptor, written: MessageDescriptor) {
        if self.seen.insert((read.full_name().to_owned(), written.full_name().to_owned())) {
            self.pending.push((read, written));
        }
    }

    fn check_fields(&mut self, read: &MessageDescriptor, written: &MessageDescriptor) {
        for field in read.fields() {
            let counterpart = written.get_field(field.number());
            if field.is_required()
                && !counterpart.as_ref().is_some_and(FieldDescriptor::is_required)
            {
                let description = "the reader requires a field that the writer may omit".into();
                self.report(
                    "REQUIRED_FIELD_ADDED",
                    field.full_name(),
                    description,
                    "make it optional",
                );
            }
            counterpart.iter().for_each(|written| self.check_field(&field, written));
        }
        for field in written.fields().filter(|it| read.get_field(it.number()).is_none()) {
            let (kind, noun) = match oneof_of(&field) {
                Some(_) => ("ONEOF_FIELD_REMOVED", "a field of the writer's oneof"),
                None if field.is_required() => ("REQUIRED_FIELD_REMOVED", "a required field"),
                None => continue,
            };
            let remedy = "keep the field in both schemas, and mark it as deprecated";
            self.report(kind, field.full_name(), format!("the reader lacks {noun}"), remedy);
        }
    }

    fn check_field(&mut self, read: &FieldDescriptor, written: &FieldDescriptor) {
        let is_repeated = |field: &FieldDescriptor| field.cardinality() == Cardinality::Repeated;
        let kind = match (read.kind(), written.kind()) {
            // A map is encoded as a list of its entries, and Karapace stores it as that list.
            (Kind::Message(one), Kind::Message(other))
                if (read.is_map() && written.is_list() || read.is_list() && written.is_map())
                    && read.is_group() == written.is_group()
                    && one.full_name() == other.full_name() =>
            {
                return self.add(one, other);
            }
            _ if (read.is_map(), read.is_group()) != (written.is_map(), written.is_group()) => {
                "FIELD_KIND_CHANGED"
            }
            (Kind::Message(one), Kind::Message(other)) => {
                if read.is_map() || one.full_name() == other.full_name() {
                    return self.add(one, other);
                }
                "FIELD_NAMED_TYPE_CHANGED"
            }
            (Kind::Message(_), _) | (_, Kind::Message(_)) => "FIELD_KIND_CHANGED",
            (one, other) if type_group(&one) != type_group(&other) => "FIELD_SCALAR_KIND_CHANGED",
            (Kind::String | Kind::Bytes, _) => return,
            // Repeated numbers may be packed.
            _ if is_repeated(read) != is_repeated(written) => "FIELD_NUMERIC_LABEL_CHANGED",
            _ if read.is_required() && lacks_values(&read.kind(), &written.kind()) => {
                "REQUIRED_ENUM_VALUE_REMOVED"
            }
            _ => return,
        };
        let describe = |field: &FieldDescriptor| {
            let label = if field.is_list() { "repeated " } else { "" };
            let name = type_name(field.field_descriptor_proto());
            if field.is_map() { "map".into() } else { format!("{label}{name}") }
        };
        let description = format!(
            "the reader's {} cannot read all values of the writer's {}",
            describe(read),
            describe(written)
        );
        self.report(kind, read.full_name(), description, NEW_NUMBER);
    }

    /// A reader keeps one field of a oneof, so the writer must not be able to set two.
    fn check_oneofs(&mut self, read: &MessageDescriptor, written: &MessageDescriptor) {
        for oneof in read.oneofs() {
            // By the writer's oneof, or else by the field.
            let mut origins = BTreeMap::new();
            for field in oneof.fields().filter_map(|it| written.get_field(it.number())) {
                origins.insert(oneof_of(&field).ok_or(field.number()), field.name().to_owned());
            }
            if origins.len() > 1 {
                let kind = match origins.keys().any(Result::is_ok) {
                    true => "FIELD_MOVED_TO_EXISTING_ONEOF",
                    false => "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
                };
                let names = Vec::from_iter(origins.into_values()).join(", ");
                let description =
                    format!("the reader keeps one of {names}, and the writer may set all");
                self.report(kind, oneof.full_name(), description, "add only new fields to a oneof");
            }
        }
    }

    fn report(&mut self, kind: &'static str, name: &str, description: String, remedy: &str) {
        if self.found.len() < REPORTED_COUNT_MAX {
            self.found.push(Incompatibility::new(kind, format!("/{name}"), description, remedy));
        }
    }
}

/// Leaves out the oneof that stands for `optional`.
fn oneof_of(field: &FieldDescriptor) -> Option<String> {
    field.containing_oneof().filter(|it| !it.is_synthetic()).map(|it| it.name().to_owned())
}

/// One type of those that have the same encoding.
fn type_group(kind: &Kind) -> Kind {
    match kind {
        Kind::Int64 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => Kind::Int32,
        Kind::Sint64 => Kind::Sint32,
        Kind::Sfixed32 => Kind::Fixed32,
        Kind::Sfixed64 => Kind::Fixed64,
        Kind::Bytes => Kind::String,
        other => other.clone(),
    }
}

/// A `proto2` enum leaves its field unset for an unknown value.
fn lacks_values(read: &Kind, written: &Kind) -> bool {
    let closed = |kind: &Kind| {
        kind.as_enum().filter(|it| it.parent_file().syntax() == Syntax::Proto2).cloned()
    };
    closed(read).is_some_and(|read| {
        closed(written)
            .is_none_or(|it| it.values().any(|value| read.get_value(value.number()).is_none()))
    })
}
