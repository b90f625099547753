//! Copies of records through `klamm consume | klamm produce`, within a cluster and between two.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use super::Machine;

/// Returns random bytes. Some are text with characters that JSON or a line must escape.
fn bytes(random: &mut fastrand::Rng) -> Value {
    const TEXTS: [&str; 8] = ["", "null", "12.50", "\"a\"", "a\r\nb\n", "\u{feff}é\0", "{", " "];
    let bytes = match random.u8(..4) {
        0 => return Value::Null,
        1 => Vec::from_iter((0..random.usize(..40)).map(|_| random.u8(..))),
        _ => TEXTS[random.usize(..TEXTS.len())].into(),
    };
    BASE64_STANDARD.encode(bytes).into()
}

/// Returns the records of a topic by partition and offset, without the topic's name.
fn content(machine: &Machine, topic: &str, options: &str) -> Vec<Value> {
    let mut records =
        machine.run(&format!("consume {topic} --all --format json {options}")).objects();
    records.iter_mut().for_each(|record| record["topic"] = Value::Null);
    records.sort_by_key(|record| (record["partition"].as_i64(), record["offset"].as_i64()));
    records
}

#[test]
fn a_copy_of_generated_records_is_equal_to_its_source() {
    let machine = Machine::start("copy-generated", "");
    let mut random = fastrand::Rng::with_seed(7);
    let mut field = |name: &str, object: &mut Value| match bytes(&mut random) {
        Value::Null => object[name] = Value::Null,
        encoded => object[format!("{name}Base64")] = encoded,
    };
    let lines = (0..2000_i64).map(|number| {
        let timestamp = net::clock::wall_ms() - number * 37 % 1000;
        let mut line = json!({"partition": number * number % 5, "timestamp": timestamp});
        field("key", &mut line);
        field("value", &mut line);
        line["headers"] = Value::from_iter((0..number % 3).map(|_| {
            let mut header = json!({"key": "repeated"});
            field("value", &mut header);
            header
        }));
        format!("{line}\n")
    });
    let lines = String::from_iter(lines);
    for topic in ["source -p 5", "copy -p 5", "wider -p 6"] {
        machine.out(&format!("topics create {topic}"));
    }
    machine.refuses(&lines, "produce source --format json", "--keep-partitions");
    machine.pipe(&lines, "produce source --format json --keep-partitions").succeeded();
    let saved = machine.out("consume source --all --format json");
    machine.pipe(&saved, "produce copy --format json").succeeded();
    let source = content(&machine, "source", "");
    assert_eq!(source.len(), 2000);
    assert!(content(&machine, "copy", "") == source, "the copy differs");

    machine.refuses(&saved, "produce wider --format json", "5 partitions, but this topic has 6");
    assert_eq!(machine.out("consume wider --all --format json"), "");
    machine.pipe(&saved, "produce wider --format json --repartition").succeeded();
}

/// Both clusters have the same id, and their registries give the schemas different ids.
#[cfg(feature = "schemas")]
#[test]
fn a_copy_to_another_registry_replaces_only_the_schema_id() {
    let [source, target] = ["copy-from", "copy-to"]
        .map(|name| Machine::start(name, "--schema-registry-port REGISTRY"));
    let fields = |names: [&str; 2]| names.map(|name| json!({"name": name, "type": "long"}));
    let avro = |names| json!({"type": "record", "name": "R", "fields": fields(names)}).to_string();
    let schemas = [
        ("avsc", avro(["a", "b"])),
        ("proto", "syntax = \"proto3\"; message R { int32 a = 1; int32 b = 2; }".to_owned()),
        ("json", json!({"type": "object", "required": ["a", "b"]}).to_string()),
    ];
    target.stage.directory.write("swapped.avsc", &avro(["b", "a"]));
    target.out("schemas register unrelated swapped.avsc");
    let mut random = fastrand::Rng::with_seed(7);
    for (topic, schema) in schemas {
        let register = |machine: &Machine| {
            machine.stage.directory.write(&format!("schema.{topic}"), &schema);
            machine.out(&format!("schemas register {topic}-value schema.{topic}"));
        };
        for machine in [&source, &target] {
            machine.out(&format!("topics create {topic} -p 2"));
        }
        register(&source);
        let lines =
            (0..200).map(|_| format!("{}\n", json!({"a": random.i32(..), "b": random.u8(..)})));
        source.pipe(String::from_iter(lines), &format!("produce {topic}")).succeeded();
        let saved = source.out(&format!("consume {topic} --all --format json"));
        let copy = format!("produce {topic} --format json");
        target.refuses(&saved, &copy, "schemas import");
        register(&target);
        target.pipe(&saved, &copy).succeeded();
        let [original, copied] = [&source, &target].map(|machine| {
            let mut records = content(machine, topic, "");
            let ids = Vec::from_iter(records.iter_mut().map(|it| it["valueSchemaId"].take()));
            (records, ids)
        });
        assert_eq!(original.0.len(), 200);
        assert!(original.0 == copied.0 && original.1 != copied.1, "{topic}");
    }

    // The target would decode the source's id 1 with its schema that has the fields swapped.
    target.out("topics create plain -p 2");
    let raw = source.out("consume avsc --all --format json --raw");
    target.refuses(&raw, "produce plain --format json", "does not say of which schema");
    // A line of 0.5.0 has no hash, so the data must fit a version exactly.
    let old = |value: &str| format!(r#"{{"offset":0,"value":{value},"valueSchemaId":1}}"#);
    target.pipe(old(r#"{"a":1,"b":2}"#), "produce avsc --format json").succeeded();
    target.refuses(&old(r#"{"a":1,"c":2}"#), "produce avsc --format json", "no version");

    let registry = &source.run("cluster status --output json").objects()[1]["url"];
    let mut command = target.command(&format!("produce avsc -b {}", target.address));
    command.env("KLAMM_SCHEMA_REGISTRY_URL", registry.as_str().unwrap());
    let ran = crate::program::Ran::from(command.output().unwrap());
    assert!(ran.errors.contains("unset the variable"), "{ran:?}");
}

#[cfg(feature = "schemas")]
#[test]
fn a_copy_keeps_the_order_of_the_entries_of_maps() {
    let machine = Machine::start("copy-maps", "--schema-registry-port REGISTRY");
    let field = json!({"name": "m", "type": {"type": "map", "values": "int"}});
    for (kind, schema) in [
        ("proto", "syntax = \"proto3\"; message M { map<string, int32> m = 1; }".to_owned()),
        ("avsc", json!({"type": "record", "name": "M", "fields": [field]}).to_string()),
    ] {
        machine.stage.directory.write(&format!("m.{kind}"), &schema);
        for topic in [kind.to_owned(), format!("{kind}-copy")] {
            machine.out(&format!("topics create {topic} -p 1"));
            machine.out(&format!("schemas register {topic}-value m.{kind}"));
        }
        let lines = "{\"m\":{\"b\":1,\"a\":2}}\n".repeat(100);
        machine.pipe(lines, &format!("produce {kind}")).succeeded();
        let saved = machine.out(&format!("consume {kind} --all --format json"));
        machine.pipe(saved, &format!("produce {kind}-copy --format json")).succeeded();
        let copy = content(&machine, &format!("{kind}-copy"), "--raw");
        assert!(copy == content(&machine, kind, "--raw"), "{kind}");
    }
    machine.refuses(r#"{"m":{"a":"one"}}"#, "produce proto", "at /m/a");
}

#[test]
fn a_line_is_refused_if_it_is_ambiguous_or_too_long() {
    let machine = Machine::start("copy-lines", "");
    machine.out("topics create lines");
    let disagreeing = r#"{"value":"edited","valueBase64":"b2xk"}"#;
    machine.refuses(disagreeing, "produce lines --format json", "valueBase64");
    let ran = machine.pipe(format!("a\rb\r\n{}\nlast\n", "x".repeat(200 << 20)), "produce lines");
    assert!(ran.code == Some(1) && ran.errors.contains("line 2"), "{ran:?}");
    let values = content(&machine, "lines", "").into_iter().map(|record| record["value"].clone());
    assert_eq!(Vec::from_iter(values), ["a\rb", "last"]);

    machine.out("topics create broken");
    machine.pipe(r#"{"value":"one\ntwo"}"#, "produce broken --format json").succeeded();
    machine.refuses("", "consume broken --all", "--format json");
    assert_eq!(machine.out("consume broken --all --format text"), "one\ntwo\n");
}
