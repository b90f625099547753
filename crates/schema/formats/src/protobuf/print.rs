//! Prints a Protobuf file descriptor as text, with fully qualified names.
//!
//! Invariant: the text compiles to the same descriptor. In particular, messages keep their order,
//! since a record names its type by their indexes. The entry of a map and the body of a group take
//! their place among the nested messages where their field is declared.

use std::collections::HashSet;

use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{
    EnumDescriptor, ExtensionDescriptor, FieldDescriptor, Kind, MessageDescriptor,
    ServiceDescriptor,
};

use super::ProtobufSchema;
use super::nesting::LEVEL_COUNT_MAX;
use super::options::{Options, quoted};
use super::source::Dialect;
use crate::{Order, Result, SchemaError};

/// The field `extension_range` of `DescriptorProto`.
const EXTENSION_RANGE: i32 = 5;

struct Printer<'a> {
    text: String,
    depth: usize,
    options: Options<'a>,
    order: Order,
    dialect: Dialect,
    /// The messages that are declared, in whatever form.
    printed: HashSet<String>,
}

/// A field or an extension.
struct Field {
    proto: FieldDescriptorProto,
    kind: Kind,
    path: Vec<i32>,
    is_map: bool,
}

/// The messages of a file or of a message that are still to be declared, last first.
struct Scope {
    messages: Vec<MessageDescriptor>,
    /// The entries of its maps and the bodies of its groups.
    implicit: HashSet<String>,
}

pub(crate) fn print(schema: &ProtobufSchema, order: Order) -> Result<String> {
    if let Some(source) = &schema.source {
        return Ok(source.clone());
    }
    let (file, options, dialect) = (&schema.declared, Options::of(schema)?, schema.dialect);
    let (text, printed) = (String::new(), HashSet::new());
    let mut printer = Printer { text, depth: 0, options, order, dialect, printed };
    printer.line(&match dialect {
        Dialect::Proto2 => "syntax = \"proto2\";".to_owned(),
        Dialect::Proto3 => "syntax = \"proto3\";".to_owned(),
        Dialect::Edition(name, _) => format!("edition = \"{name}\";"),
    });
    if !file.package_name().is_empty() {
        printer.line(&format!("package {};", file.package_name()));
    }
    printer.paragraph(imports(schema, order));
    printer.paragraph(printer.options.at(&[])?.iter().map(|it| format!("option {it};")).collect());
    printer.line("");
    let mut scope = Scope::new(file.messages(), file.extensions().map(Field::from));
    printer.extensions(file.extensions(), &mut scope)?;
    printer.messages_before(&mut scope, None)?;
    file.enums().try_for_each(|it| printer.enumeration(&it))?;
    file.services().try_for_each(|it| printer.service(&it))?;
    Ok(printer.text)
}

fn imports(schema: &ProtobufSchema, order: Order) -> Vec<String> {
    let file = schema.declared.file_descriptor_proto();
    let mut imports = Vec::from_iter(file.dependency.iter().zip(0..));
    if order == Order::Sorted {
        imports.sort_unstable();
    }
    let print = |(name, index): (&String, i32)| {
        let modifiers = [(&file.public_dependency, "public "), (&file.weak_dependency, "weak ")];
        let modifier = modifiers.iter().find(|(indexes, _)| indexes.contains(&index));
        format!("import {}{};", modifier.map_or("", |it| it.1), quoted(name.as_bytes()))
    };
    imports.into_iter().map(print).collect()
}

impl Printer<'_> {
    fn message(&mut self, head: &str, message: &MessageDescriptor) -> Result<()> {
        if !self.printed.insert(message.full_name().to_owned()) {
            return Err(SchemaError::new(format!("the group {} is used twice", message.name())));
        }
        self.open(head, message.path())?;
        let proto = message.descriptor_proto();
        let reserved =
            proto.reserved_range.iter().map(|it| (it.start(), it.end().saturating_sub(1)));
        self.reserved(reserved, &proto.reserved_name);
        for (range, index) in proto.extension_range.iter().zip(0..) {
            let options = self.options.at(&[message.path(), &[EXTENSION_RANGE, index]].concat())?;
            let numbers = number_range(range.start(), range.end().saturating_sub(1));
            self.line(&format!("extensions {numbers}{};", bracketed(&options)));
        }
        let mut fields = Vec::from_iter(message.fields());
        let implicit =
            fields.iter().map(Field::from).chain(message.child_extensions().map(Field::from));
        let mut scope = Scope::new(message.child_messages(), implicit);
        // The fields come by number. Moving a map or a group would change the indexes of messages.
        if self.order == Order::AsWritten || !scope.implicit.is_empty() {
            fields.sort_by(|one, other| one.path().cmp(other.path()));
        }
        self.fields(&fields, &mut scope)?;
        self.extensions(message.child_extensions(), &mut scope)?;
        self.messages_before(&mut scope, None)?;
        message.child_enums().try_for_each(|it| self.enumeration(&it))?;
        self.close();
        Ok(())
    }

    fn fields(&mut self, fields: &[FieldDescriptor], scope: &mut Scope) -> Result<()> {
        let mut oneofs = HashSet::new();
        for field in fields {
            match field.containing_oneof().filter(|oneof| !oneof.is_synthetic()) {
                None => self.block(None, &[field.into()], scope)?,
                Some(oneof) if oneofs.insert(oneof.name().to_owned()) => {
                    let mut members = Vec::from_iter(oneof.fields().map(|it| Field::from(&it)));
                    if self.order == Order::Sorted && scope.implicit.is_empty() {
                        members.sort_by_key(|it| it.proto.number);
                    }
                    let head = format!("oneof {}", oneof.name());
                    self.block(Some((&head, Some(oneof.path()))), &members, scope)?;
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    fn extensions(
        &mut self,
        extensions: impl Iterator<Item = ExtensionDescriptor>,
        scope: &mut Scope,
    ) -> Result<()> {
        for extension in extensions {
            let head = format!("extend .{}", extension.containing_message().full_name());
            self.block(Some((&head, None)), &[extension.into()], scope)?;
        }
        Ok(())
    }

    /// Prints fields, inside a block if there is a head, and with the path of its options.
    fn block(
        &mut self,
        head: Option<(&str, Option<&[i32]>)>,
        fields: &[Field],
        scope: &mut Scope,
    ) -> Result<()> {
        if let Some(first) = fields.iter().find_map(Field::implicit_message) {
            self.messages_before(scope, Some(first))?;
        }
        match head {
            Some((head, Some(path))) => self.open(head, path)?,
            Some((head, None)) => self.open_plain(head),
            None => {}
        }
        fields.iter().try_for_each(|field| self.field(field))?;
        head.iter().for_each(|_| self.close());
        Ok(())
    }

    fn messages_before(
        &mut self,
        scope: &mut Scope,
        end: Option<&MessageDescriptor>,
    ) -> Result<()> {
        let is_before = |it: &mut MessageDescriptor| end.is_none_or(|end| it.path() < end.path());
        while let Some(message) = scope.messages.pop_if(is_before) {
            if !scope.implicit.contains(message.full_name()) {
                self.message(&format!("message {}", message.name()), &message)?;
            }
        }
        Ok(())
    }

    fn field(&mut self, field: &Field) -> Result<()> {
        let proto = &field.proto;
        let label = match proto.label() {
            _ if field.is_map => "",
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if proto.proto3_optional() => "optional ",
            Label::Optional if self.dialect != Dialect::Proto2 || proto.oneof_index.is_some() => "",
            Label::Optional => "optional ",
        };
        let options = bracketed(&[pseudo_options(proto), self.options.at(&field.path)?].concat());
        let tail = format!("= {}{options}", proto.number());
        let type_name = match field.implicit_message() {
            Some(entry) if field.is_map => {
                let name = |number| {
                    entry.get_field(number).map(|it| type_name(it.field_descriptor_proto()))
                };
                format!("map<{}, {}>", name(1).unwrap_or_default(), name(2).unwrap_or_default())
            }
            Some(group) if self.depth > LEVEL_COUNT_MAX => {
                return Err(SchemaError::new(format!(
                    "the group {} is nested too deeply",
                    group.name()
                )));
            }
            Some(group) => {
                return self.message(&format!("{label}group {} {tail}", group.name()), group);
            }
            None => type_name(proto),
        };
        self.line(&format!("{label}{type_name} {} {tail};", proto.name()));
        Ok(())
    }

    fn enumeration(&mut self, enumeration: &EnumDescriptor) -> Result<()> {
        self.open(&format!("enum {}", enumeration.name()), enumeration.path())?;
        let proto = enumeration.enum_descriptor_proto();
        self.reserved(
            proto.reserved_range.iter().map(|it| (it.start(), it.end())),
            &proto.reserved_name,
        );
        let mut values = Vec::from_iter(enumeration.values());
        values.sort_by(|one, other| one.path().cmp(other.path()));
        // The first value is the default.
        if let (Order::Sorted, [_, rest @ ..]) = (self.order, &mut values[..]) {
            rest.sort_by_key(prost_reflect::EnumValueDescriptor::number);
        }
        for value in values {
            let options = bracketed(&self.options.at(value.path())?);
            self.line(&format!("{} = {}{options};", value.name(), value.number()));
        }
        self.close();
        Ok(())
    }

    fn service(&mut self, service: &ServiceDescriptor) -> Result<()> {
        self.open(&format!("service {}", service.name()), service.path())?;
        for method in service.methods() {
            let argument = |is_stream, message: MessageDescriptor| {
                format!("({}.{})", if is_stream { "stream " } else { "" }, message.full_name())
            };
            let input = argument(method.is_client_streaming(), method.input());
            let output = argument(method.is_server_streaming(), method.output());
            let head = format!("rpc {} {input} returns {output}", method.name());
            if self.options.at(method.path())?.is_empty() {
                self.line(&format!("{head};"));
            } else {
                self.open(&head, method.path())?;
                self.close();
            }
        }
        self.close();
        Ok(())
    }

    /// The ranges include their ends.
    fn reserved(&mut self, ranges: impl Iterator<Item = (i32, i32)>, names: &[String]) {
        let (mut ranges, mut names) = (Vec::from_iter(ranges), names.to_vec());
        if self.order == Order::Sorted {
            ranges.sort_unstable();
            names.sort_unstable();
        }
        let numbers = ranges.into_iter().map(|(first, last)| number_range(first, last));
        let is_edition = matches!(self.dialect, Dialect::Edition(..));
        let print = |name: &String| if is_edition { name.clone() } else { quoted(name.as_bytes()) };
        for item in numbers.chain(names.iter().map(print)) {
            self.line(&format!("reserved {item};"));
        }
    }

    fn open(&mut self, head: &str, path: &[i32]) -> Result<()> {
        self.open_plain(head);
        self.options.at(path)?.iter().for_each(|option| self.line(&format!("option {option};")));
        Ok(())
    }

    fn open_plain(&mut self, head: &str) {
        self.line(&format!("{head} {{"));
        self.depth += 1;
    }

    fn close(&mut self) {
        self.depth -= 1;
        self.line("}");
    }

    fn paragraph(&mut self, lines: Vec<String>) {
        if !lines.is_empty() {
            self.line(&format!("\n{}", lines.join("\n")));
        }
    }

    fn line(&mut self, line: &str) {
        self.text.extend(["  ".repeat(self.depth).as_str(), line, "\n"]);
    }
}

impl Scope {
    fn new(
        messages: impl Iterator<Item = MessageDescriptor>,
        fields: impl Iterator<Item = Field>,
    ) -> Self {
        let mut messages = Vec::from_iter(messages);
        messages.reverse();
        let implicit = fields.filter_map(|it| Some(it.implicit_message()?.full_name().to_owned()));
        Self { messages, implicit: implicit.collect() }
    }
}

impl Field {
    fn implicit_message(&self) -> Option<&MessageDescriptor> {
        self.kind.as_message().filter(|_| self.is_map || self.proto.r#type() == Type::Group)
    }
}

impl From<&FieldDescriptor> for Field {
    fn from(field: &FieldDescriptor) -> Self {
        let proto = field.field_descriptor_proto().clone();
        Self { proto, kind: field.kind(), path: field.path().to_vec(), is_map: field.is_map() }
    }
}

impl From<ExtensionDescriptor> for Field {
    fn from(field: ExtensionDescriptor) -> Self {
        let proto = field.field_descriptor_proto().clone();
        Self { proto, kind: field.kind(), path: field.path().to_vec(), is_map: field.is_map() }
    }
}

pub(super) fn type_name(field: &FieldDescriptorProto) -> String {
    match &field.type_name {
        Some(name) if !name.is_empty() => name.clone(),
        _ => field.r#type().as_str_name().trim_start_matches("TYPE_").to_lowercase(),
    }
}

/// The parts of a field that are written as options.
fn pseudo_options(field: &FieldDescriptorProto) -> Vec<String> {
    let default = field.default_value.as_ref().map(|value| match field.r#type() {
        Type::String => format!("default = {}", quoted(value.as_bytes())),
        // It is stored with its escapes.
        Type::Bytes => format!("default = \"{value}\""),
        _ => format!("default = {}", if value == "NaN" { "nan" } else { value }),
    });
    let json_name = field.json_name.as_ref().filter(|name| **name != camel_case(field.name()));
    default
        .into_iter()
        .chain(json_name.map(|it| format!("json_name = {}", quoted(it.as_bytes()))))
        .collect()
}

/// The JSON name of a field that declares none.
pub(super) fn camel_case(name: &str) -> String {
    let mut parts = name.split('_');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let mut letters = part.chars();
        text.extend(letters.next().map(|it| it.to_ascii_uppercase()).into_iter().chain(letters));
    }
    text
}

fn bracketed(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
}

fn number_range(first: i32, last: i32) -> String {
    if first == last { first.to_string() } else { format!("{first} to {last}") }
}
