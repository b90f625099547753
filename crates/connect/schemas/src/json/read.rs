//! JSON Schema in Connect's data model.
//!
//! Invariant: every schema has a result. The parts of a composed object become one struct, and a
//! recursive type, or any other that Connect cannot express, becomes JSON text.

use std::collections::{HashMap, HashSet};

use connect_api::data::{Field, Schema, SchemaBuilder, Type, Value};
use schema::formats::{Json, JsonReferences};

use super::composition::{Part, flatten};
use super::{CONSTANT, FREE_FORM, ONE_OF, free_form, values, with_parameters};
use crate::extra::Extra;
use crate::logical::integer_type;
use crate::nesting::Nesting;
use crate::options::Options;

/// The nesting of subschemas from which a value is JSON text.
const DEPTH_MAX: usize = 100;
/// Bounds the work for one schema, since its parts can combine in exponentially many ways.
const MERGED_PARTS_MAX: usize = 1_000_000;

/// The subschemas that a type consists of.
type Key = Vec<(*const Json, bool)>;

struct Reader<'a> {
    options: Options,
    references: &'a JsonReferences<'a>,
    /// A type is converted once, however often it is used.
    converted: HashMap<Key, SchemaBuilder>,
    named: Nesting<Key>,
    depth: usize,
    /// The number of structs around the current subschema.
    struct_depth: usize,
    merged_part_count: usize,
}

/// None for a schema that gives its values no shape.
pub(super) fn schema<'a>(
    options: Options,
    references: &'a JsonReferences<'a>,
    root: &'a Json,
) -> Option<Schema> {
    let mut reader = Reader {
        options,
        references,
        converted: HashMap::new(),
        named: Nesting::new(),
        depth: 0,
        struct_depth: 0,
        merged_part_count: 0,
    };
    let schema = reader.follow(root).build();
    schema.parameter_value(FREE_FORM).is_none().then_some(schema)
}

impl<'a> Reader<'a> {
    /// Converts the target of a reference.
    fn follow(&mut self, target: &'a Json) -> SchemaBuilder {
        self.once(vec![Part::certain(target).key()], |reader| reader.convert(target))
    }

    fn once(
        &mut self,
        key: Key,
        convert: impl FnOnce(&mut Self) -> SchemaBuilder,
    ) -> SchemaBuilder {
        if let Some(builder) = self.converted.get(&key) {
            return builder.clone();
        } else if !self.named.enter(key.clone()) {
            return anything();
        }
        let builder = convert(self);
        // The outermost struct keeps its fields, since most sinks need one.
        let builder =
            if self.named.leave() && self.struct_depth > 0 { anything() } else { builder };
        self.converted.entry(key).or_insert(builder).clone()
    }

    fn convert(&mut self, json: &'a Json) -> SchemaBuilder {
        if self.depth == DEPTH_MAX {
            return anything();
        }
        self.depth += 1;
        let mut builder = self.convert_kind(json);
        self.depth -= 1;
        let text = |name| json.get(name).and_then(Json::as_str).map(Into::into);
        builder.name = builder.name.or(text("title"));
        builder.doc = text("description").or(builder.doc);
        builder.version =
            json.get("connect.version").and_then(Json::as_integer).or(builder.version);
        builder = with_parameters(builder, json.get("connect.parameters"));
        let symbols = json.get("enum").and_then(Json::as_array).unwrap_or_default();
        builder.is_optional |= symbols.contains(&Json::Null);
        if let Some(only) = json.get("const").or(symbols.first().filter(|_| symbols.len() == 1)) {
            builder = builder.parameter(CONSTANT, only.to_string());
        }
        if let Some(default) = json.get("default").filter(|it| **it != Json::Null) {
            // JSON Schema does not require a default to be valid.
            let (schema, mut extra) = (builder.clone().build(), Extra::default());
            let default = values::Reader::strict(&mut extra, true).value(&schema, default);
            builder.default = default.unwrap_or_default();
        }
        builder
    }

    fn convert_kind(&mut self, json: &'a Json) -> SchemaBuilder {
        let list = |name| json.get(name).and_then(Json::as_array);
        let declares = |it: &Json| it.get("properties").or(it.get("$ref")).is_some();
        let alternatives = list("oneOf").or(list("anyOf"));
        let has_variants = alternatives.is_some_and(|all| all.iter().any(declares));
        let (has_properties, has_reference) =
            (json.get("properties").is_some(), json.get("$ref").is_some());
        let is_typed = has_properties || json.get("type").is_some();
        match (alternatives, list("allOf"), list("type")) {
            _ if has_properties && (has_variants || has_reference) => {
                self.merge(&[Part::certain(json)])
            }
            _ if has_reference => {
                self.references.target(json).map_or_else(anything, |it| self.follow(it))
            }
            (Some(alternatives), ..) if has_variants || !is_typed => {
                let is_null = |it: &Json| it.get("type").and_then(Json::as_str) == Some("null");
                let others = alternatives.iter().filter(|it| !is_null(it));
                one_of(
                    others.map(|it| self.convert(it)).collect(),
                    alternatives.iter().any(is_null),
                )
            }
            (_, Some([only]), _) if !is_typed => self.convert(only),
            (_, Some(_), _) => self.merge(&[Part::certain(json)]),
            _ => self.of_types(json),
        }
    }

    /// Converts a subschema by its keyword `type`, without the parts that it includes.
    fn of_types(&mut self, json: &'a Json) -> SchemaBuilder {
        let Some(names) = json.get("type").and_then(Json::as_array) else {
            return self.of_type(json, json.get("type").and_then(Json::as_str));
        };
        let names = names.iter().filter_map(Json::as_str);
        let others =
            names.clone().filter(|it| *it != "null").map(|it| self.of_type(json, Some(it)));
        one_of(others.collect(), names.clone().any(|it| it == "null"))
    }

    fn of_type(&mut self, json: &'a Json, name: Option<&str>) -> SchemaBuilder {
        let connect_type = json.get("connect.type").and_then(Json::as_str);
        let constant = json
            .get("const")
            .or_else(|| json.get("enum")?.as_array()?.iter().find(|it| **it != Json::Null));
        let values = json.get("additionalProperties").filter(|it| !it.members().is_empty());
        let mut part =
            |json: Option<&'a Json>| json.map_or_else(anything, |it| self.convert(it)).build();
        Schema::builder(match (name, connect_type) {
            (Some("string" | "number"), Some("bytes")) => Type::Bytes,
            (Some("string"), _) => Type::String,
            (Some("boolean"), _) => Type::Boolean,
            (Some("integer"), _) => integer_type(connect_type, Type::Int64),
            (Some("number"), Some("float32")) => Type::Float32,
            (Some("number"), _) => Type::Float64,
            (Some("array"), Some("map")) => {
                let entry = |name| json.get("items")?.get("properties")?.get(name);
                Type::Map { keys: part(entry("key")), values: part(entry("value")) }
            }
            (Some("array"), _) if json.get("items").is_none() => return free_form("array"),
            (Some("array"), _) => Type::Array(part(json.get("items"))),
            (Some("object"), _) if json.get("properties").is_none() && values.is_some() => {
                Type::Map { keys: Schema::required(Type::String), values: part(values) }
            }
            (Some("object") | None, _) if json.get("properties").is_some() => {
                self.fields(&[Part::certain(json)])
            }
            (Some("object"), _) => return free_form("object"),
            (None, _) if constant.and_then(Json::as_str).is_some() => Type::String,
            _ => return anything(),
        })
    }

    /// The type of a value to which several subschemas apply.
    fn merge(&mut self, roots: &[Part<'a>]) -> SchemaBuilder {
        if self.merged_part_count > MERGED_PARTS_MAX {
            return anything();
        }
        let parts = flatten(self.references, roots);
        self.merged_part_count += parts.len();
        // A key of one part would be that of a reference to the part.
        let key = parts.iter().map(|part| part.key()).chain([(std::ptr::null(), false)]);
        self.once(key.collect(), |reader| reader.merge_all(&parts))
    }

    fn merge_all(&mut self, parts: &[Part<'a>]) -> SchemaBuilder {
        let certain = || parts.iter().filter(|part| part.is_certain);
        let verdicts = |name| certain().filter_map(move |part| part.allows(name));
        let typed = || parts.iter().filter(|part| part.json.get("type").is_some());
        let is_object = match verdicts("object").next() {
            Some(_) => verdicts("object").all(|it| it),
            None => typed().all(|part| part.allows("object") == Some(true)),
        };
        if is_object && parts.iter().any(|part| !part.properties().is_empty()) {
            let is_optional = verdicts("null").all(|it| it);
            let builder = Schema::builder(self.fields(parts));
            return SchemaBuilder { is_optional: is_optional && self.struct_depth > 0, ..builder };
        }
        // Any part that applies for certain describes all values, so take the most specific.
        let mut types = Vec::from_iter(certain().map(|part| self.of_types(part.json)));
        types.sort_by_key(|it| {
            it.parameters.iter().find(|it| it.0 == FREE_FORM).map(|it| it.1 == "any")
        });
        match types.into_iter().next().filter(|it| *it != anything()) {
            Some(builder) => builder,
            None => {
                let mut types = typed().map(|part| self.of_types(part.json));
                let first = types.next().filter(|first| types.all(|it| it.kind == first.kind));
                first.map_or_else(anything, SchemaBuilder::optional)
            }
        }
    }

    /// The struct with the properties of all parts.
    fn fields(&mut self, parts: &[Part<'a>]) -> Type {
        let (mut properties, mut positions) = (Vec::<(&str, Vec<Part<'a>>)>::new(), HashMap::new());
        for (part, (name, json)) in
            parts.iter().flat_map(|it| it.properties().iter().map(move |p| (it, p)))
        {
            let position = *positions.entry(name).or_insert(properties.len());
            properties.extend((position == properties.len()).then(|| (name.as_str(), Vec::new())));
            properties[position].1.push(Part { json, ..*part });
        }
        let index = |it: &Json| it.get("connect.index").and_then(Json::as_integer::<usize>);
        properties.sort_by_key(|(_, all)| index(all[0].json).unwrap_or(usize::MAX));
        let required = parts.iter().filter(|it| it.is_certain).flat_map(|it| it.list("required"));
        let required = HashSet::<&str>::from_iter(required.filter_map(Json::as_str));
        self.struct_depth += 1;
        let fields = properties.into_iter().map(|(name, definitions)| {
            let mut builder = match definitions[..] {
                [only] => self.convert(only.json),
                _ => self.merge(&definitions),
            };
            if !definitions[0].is_certain {
                // The default of one variant says nothing about the others.
                builder.default = Value::Null;
                builder.parameters.retain(|it| it.0 != CONSTANT);
            }
            // A converter's own schemas list nothing as required, and a default fills a gap.
            let needs_value = index(definitions[0].json).is_some() || !builder.default.is_null();
            let Options { is_optional_by_default, is_always_optional, .. } = self.options;
            let may_be_omitted = is_always_optional || is_optional_by_default && !needs_value;
            builder.is_optional |=
                !required.contains(name) && (may_be_omitted || !definitions[0].is_certain);
            Field::new(name, builder.build())
        });
        let fields = fields.collect();
        self.struct_depth -= 1;
        Type::Struct(fields)
    }
}

fn anything() -> SchemaBuilder {
    free_form("any").optional()
}

fn one_of(mut alternatives: Vec<SchemaBuilder>, is_optional: bool) -> SchemaBuilder {
    let builder = if alternatives.len() == 1 {
        alternatives.remove(0)
    } else {
        let field = |(index, it): (usize, SchemaBuilder)| {
            Field::new(format!("{ONE_OF}.field.{index}"), it.optional().build())
        };
        Schema::builder(Type::Struct(alternatives.into_iter().enumerate().map(field).collect()))
            .name(ONE_OF)
    };
    SchemaBuilder { is_optional: is_optional || builder.is_optional, ..builder }
}
