//! Compares the plugins with a recording of Kafka's: `plugin_checker RECORDING`.
//!
//! `tests/compat/connect-plugins` generates recordings, and describes their notation.

mod departures;
mod notation;

use std::process::ExitCode;

use connect_api::config::ConfigKey;
use connect_api::{
    ConfigMap, Converter, ConverterRole, Factory, Parts, Plugin, Predicate, Record, Result,
    Transformation,
};
use departures::KAFKAS_NULLS;
use notation::{items, text};
use serde_json::{Value as Json, json};

enum Instance {
    Converter(Box<dyn Converter>),
    Transformation(Box<dyn Transformation>),
    Predicate(Box<dyn Predicate>),
}

#[derive(Default)]
struct Report {
    result_count: usize,
    error_count: usize,
    departure_count: usize,
    differences: Vec<String>,
}

#[expect(clippy::print_stdout, reason = "the report is the program's output")]
fn main() -> std::io::Result<ExitCode> {
    let path = std::env::args().nth(1).ok_or(std::io::Error::other("expected a recording"))?;
    let Report { result_count, error_count, departure_count, mut differences } =
        compare(&std::fs::read_to_string(path)?);
    differences.sort_by_key(String::len);
    for difference in &differences {
        println!("{difference}\n");
    }
    println!(
        "{} of {result_count} results differ; {error_count} are exceptions, and \
         {departure_count} are known departures",
        differences.len()
    );
    Ok(ExitCode::from(u8::from(!differences.is_empty() || result_count == 0)))
}

fn compare(recording: &str) -> Report {
    let plugins = connect_plugins::plugins();
    let mut report = Report::default();
    for line in recording.lines() {
        let case: Json = serde_json::from_str(line).expect("a recording consists of JSON lines");
        let (java, rust) = (&case["results"], &outcome(run(&plugins, &case)));
        let mut check = |input: &Json, java: &Json, rust: &Json| {
            report.result_count += 1;
            report.error_count += usize::from(java.is_object());
            if java == rust || in_fixed_order(java) == in_fixed_order(rust) {
                return;
            }
            if departures::explains(&case, input, java, rust) {
                report.departure_count += 1;
            } else {
                let (seed, plugins) = (&case["seed"], &case["plugins"]);
                report.differences.push(format!(
                    "seed {seed}: {plugins}\ninput {input}\njava  {java}\nrust  {rust}"
                ));
            }
        };
        if java.is_array() && rust.is_array() && case["inputs"].is_array() {
            for (index, input) in items(&case["inputs"]).enumerate() {
                check(input, &java[index], &rust[index]);
            }
        } else {
            check(&case["definition"], java, rust);
        }
    }
    report
}

/// Sorts the entries of each map whose keys are bytes or structs, because Java's order depends on
/// the JVM.
fn in_fixed_order(json: &Json) -> Json {
    let Json::Array(parts) = json else { return json.clone() };
    let mut parts = Vec::from_iter(parts.iter().map(in_fixed_order));
    if let [kind, Json::Array(entries)] = &mut parts[..]
        && kind == "Map"
        && entries.iter().any(|entry| matches!(text(&entry[0][0]), "Bytes" | "Struct"))
    {
        entries.sort_by_key(Json::to_string);
    }
    parts.into()
}

fn outcome(result: Result<Json>) -> Json {
    result.unwrap_or_else(|error| json!({ "error": error.class }))
}

fn run(plugins: &[Plugin], case: &Json) -> Result<Json> {
    let find = |name| {
        let class = format!("org.apache.kafka.connect.{}", text(name));
        plugins.iter().find(|plugin| plugin.class == class).expect("the class is built in")
    };
    if let Some(name) = case.get("definition") {
        return Ok((find(name).config_def)().keys.iter().map(describe).collect());
    }
    let chain = items(&case["plugins"]).map(|entry| create(find(&entry[0]), &entry[1]));
    let mut chain = chain.collect::<Result<Vec<_>>>()?;
    Ok(items(&case["inputs"]).map(|input| outcome(apply(&mut chain, input))).collect())
}

fn describe(key: &ConfigKey) -> Json {
    let kind = format!("{:?}", key.kind).to_uppercase();
    let importance = format!("{:?}", key.importance).to_uppercase();
    let default =
        if key.name == KAFKAS_NULLS.0 { json!(KAFKAS_NULLS.1) } else { json!(key.default) };
    json!([key.name, kind, importance, key.group, !key.is_required, default])
}

fn create(plugin: &Plugin, config: &Json) -> Result<Instance> {
    let entries = config.as_object().into_iter().flatten();
    let entries = entries.map(|(key, value)| (key.as_str(), text(value)));
    let config = &ConfigMap::from_iter([KAFKAS_NULLS].into_iter().chain(entries));
    match plugin.factory {
        Factory::Converter(new) => new(config, ConverterRole::Value).map(Instance::Converter),
        Factory::HeaderConverter(new) => new(config).map(Instance::Converter),
        Factory::Transformation(new) => new(config).map(Instance::Transformation),
        Factory::Predicate(new) => new(config).map(Instance::Predicate),
        Factory::Source(_) | Factory::Sink(_) => panic!("{} is a connector", plugin.class),
    }
}

fn apply(chain: &mut [Instance], input: &Json) -> Result<Json> {
    let (mut record, origin) = notation::read_record(input);
    let mut hidden = Record::new("", Default::default());
    for instance in chain {
        match instance {
            Instance::Converter(converter) => return convert(&mut **converter, input),
            Instance::Predicate(predicate) => {
                swap_uninspected(predicate.inspects(), &mut record, &mut hidden);
                return predicate.test(&record).map(Json::from);
            }
            Instance::Transformation(transform) => {
                swap_uninspected(transform.inspects(), &mut record, &mut hidden);
                let Some(result) = transform.apply(record, origin.as_ref())? else {
                    return Ok(Json::Null);
                };
                record = result;
                swap_uninspected(transform.inspects(), &mut record, &mut hidden);
            }
        }
    }
    Ok(notation::write_record(&record))
}

fn convert(converter: &mut dyn Converter, input: &Json) -> Result<Json> {
    if input.is_object() {
        let bytes = converter.encode("t", &notation::read_data(input))?;
        return Ok(bytes.as_deref().map(notation::write_bytes).into());
    }
    let bytes = input.as_str().map(notation::read_bytes);
    Ok(notation::write_data(&converter.decode("t", bytes.as_ref())?))
}

/// Hides or restores the parts that a plugin claims not to inspect, so that a wrong claim shows.
fn swap_uninspected(inspected: Parts, record: &mut Record, hidden: &mut Record) {
    if !inspected.contains(Parts::KEY) {
        std::mem::swap(&mut record.key, &mut hidden.key);
    }
    if !inspected.contains(Parts::VALUE) {
        std::mem::swap(&mut record.value, &mut hidden.value);
    }
    if !inspected.contains(Parts::HEADERS) {
        std::mem::swap(&mut record.headers, &mut hidden.headers);
    }
}

#[test]
fn plugins_produce_the_recorded_results_of_kafka() {
    let report =
        compare(include_str!("../../../../../tests/compat/connect-plugins/recording.jsonl"));
    assert!(report.differences.is_empty(), "{}", report.differences.join("\n\n"));
    assert!(report.result_count > 1000);
    assert_eq!(
        report.departure_count, 88,
        "the rules for departures are broad, so count their uses"
    );
}
