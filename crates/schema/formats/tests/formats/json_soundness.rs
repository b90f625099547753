//! Whenever two generated schemas are called compatible, `jsonschema` finds no generated value that
//! only the writer accepts.

use fastrand::Rng;
use schema_formats::{Format, Schema};
use serde_json::{Value, json};

const DRAFTS: [&str; 3] = [
    "http://json-schema.org/draft-07/schema#",
    "https://json-schema.org/draft/2019-09/schema",
    "https://json-schema.org/draft/2020-12/schema",
];
const NAMES: [&str; 4] = ["a", "b", "ab", "c"];
const TYPES: [&str; 7] = ["null", "boolean", "integer", "number", "string", "array", "object"];

fn pick<T: Clone>(random: &mut Rng, items: &[T]) -> T {
    items[random.usize(..items.len())].clone()
}

fn value(random: &mut Rng, depth: u32) -> Value {
    let size = random.usize(..4);
    match random.usize(..if depth == 0 { 4 } else { 8 }) {
        0 => pick(random, &[json!(null), json!(true), json!(false)]),
        1 => random.i32(-1..5).into(),
        2 => pick(random, &[-0.5, 0.5, 1.5, 2.25]).into(),
        3 => pick(random, &["", "a", "b", "ab", "abc"]).into(),
        4 | 5 => (0..size).map(|_| value(random, depth - 1)).collect(),
        _ => (0..size).map(|_| (pick(random, &NAMES), value(random, depth - 1))).collect(),
    }
}

/// `draft` is an index into [`DRAFTS`].
fn schema(random: &mut Rng, draft: usize, depth: u32) -> Value {
    match random.usize(..12) {
        0 => random.bool().into(),
        1 => json!({"$ref": pick(random, &["#", "#/definitions/d"])}),
        _ => (0..random.usize(1..4)).map(|_| keyword(random, draft, depth)).collect(),
    }
}

fn keyword(random: &mut Rng, draft: usize, depth: u32) -> (&'static str, Value) {
    let sub = |random: &mut Rng| schema(random, draft, depth - 1);
    let list = |random: &mut Rng| Value::from_iter((0..random.usize(1..4)).map(|_| sub(random)));
    let (name, count) = (pick(random, &NAMES), json!(random.u8(..4)));
    let newer = |old, new| if draft == 0 { old } else { new };
    match random.usize(..if depth == 0 { 9 } else { 22 }) {
        0 | 1 => {
            ("type", json!(std::collections::BTreeSet::from([0; 2].map(|_| pick(random, &TYPES)))))
        }
        2 => ("const", value(random, 1)),
        3 => ("enum", json!([value(random, 0), [value(random, 0)], "c"])),
        4 => (
            pick(random, &["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"]),
            json!(f64::from(random.u8(..6)) / 2.0),
        ),
        5 => (
            pick(
                random,
                &[
                    "minLength",
                    "maxLength",
                    "minItems",
                    "maxItems",
                    "minProperties",
                    "maxProperties",
                ],
            ),
            count,
        ),
        6 => {
            let step = json!(pick(random, &[0.5, 1.0, 2.0]));
            pick(
                random,
                &[("multipleOf", step), ("uniqueItems", json!(true)), ("pattern", json!(name))],
            )
        }
        7 => ("required", json!([name])),
        8 => (newer("dependencies", "dependentRequired"), json!({name: [pick(random, &NAMES)]})),
        9..=11 => ("properties", json!({name: sub(random), pick(random, &NAMES): sub(random)})),
        12 => ("patternProperties", json!({pick(random, &["^a", "b$"]): sub(random)})),
        13 | 14 => (
            pick(
                random,
                &["additionalProperties", newer("propertyNames", "unevaluatedProperties")],
            ),
            sub(random),
        ),
        15 => (
            pick(
                random,
                &[
                    "items",
                    "contains",
                    newer("additionalItems", "unevaluatedItems"),
                    "propertyNames",
                ],
            ),
            sub(random),
        ),
        16 => (if draft == 2 { "prefixItems" } else { "items" }, list(random)),
        17 | 18 => (pick(random, &["allOf", "anyOf", "oneOf"]), list(random)),
        19 => (pick(random, &["not", "if", "then", "else"]), sub(random)),
        20 => (newer("dependencies", "dependentSchemas"), json!({name: sub(random)})),
        _ => (
            pick(random, &[newer("minItems", "minContains"), newer("maxItems", "maxContains")]),
            count,
        ),
    }
}

/// Adds or removes one keyword, at the root or below it.
fn mutate(random: &mut Rng, draft: usize, schema: &mut Value) {
    let Some(object) = schema.as_object_mut() else { return };
    let name = object.keys().nth(random.usize(..object.len().max(1))).cloned().unwrap_or_default();
    match (name.as_str(), random.u8(..3)) {
        ("properties" | "patternProperties" | "definitions", 1..) => {
            object[&name]
                .as_object_mut()
                .unwrap()
                .values_mut()
                .take(1)
                .for_each(|it| mutate(random, draft, it));
        }
        ("allOf" | "anyOf" | "oneOf", 1..) => mutate(random, draft, &mut object[&name][0]),
        ("not" | "if" | "then" | "else" | "items" | "contains", 1..) => {
            mutate(random, draft, &mut object[&name])
        }
        (_, 0) => {
            let (name, value) = keyword(random, draft, 1);
            object.insert(name.into(), value);
        }
        _ => drop(object.remove(&name)),
    }
}

#[test]
fn a_compatible_reader_accepts_all_values_of_the_writer() {
    let count = std::env::var("KLAMM_SCHEMA_PAIRS").map_or(1_500, |it| it.parse().unwrap());
    let mut random = Rng::with_seed(0);
    let values = Vec::from_iter((0..400).map(|_| value(&mut random, 2)));
    let mut proved = 0;
    for seed in 0..count {
        let (random, draft) = (&mut Rng::with_seed(seed), seed as usize % DRAFTS.len());
        let mut first = Value::from_iter((0..4).map(|_| keyword(random, draft, 2)));
        first["definitions"] = json!({"d": schema(random, draft, 1)});
        let mut second = first.clone();
        (0..2).for_each(|_| mutate(random, draft, &mut second));
        let prepare = |mut text: Value| {
            text["$schema"] = DRAFTS[draft].into();
            let schema = Schema::parse(Format::Json, &text.to_string(), &[]).ok()?;
            Some((schema, jsonschema::validator_for(&text).ok()?))
        };
        let (Some(first), Some(second)) = (prepare(first), prepare(second)) else { continue };
        for (reader, writer) in [(&first, &second), (&second, &first)] {
            if reader.0.text() != writer.0.text()
                && reader.0.incompatibilities_with(&writer.0).is_empty()
            {
                let lost = values.iter().find(|it| writer.1.is_valid(it) && !reader.1.is_valid(it));
                assert_eq!(
                    lost,
                    None,
                    "seed {seed}\nreader {}\nwriter {}",
                    reader.0.text(),
                    writer.0.text()
                );
                proved += 1;
            }
        }
    }
    assert!(proved > count / 2, "only {proved} pairs are compatible");
}
