//! Transcripts of the REST API. After each change, the store must equal the replay of its compacted
//! topic.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::*;
use crate::store::RawRecord;

#[derive(Default)]
struct Harness {
    store: Store,
    log: Vec<RawRecord>,
}

/// A record with these fields of type `int`. A field in upper case has a default.
fn avro(fields: &str) -> Value {
    let field = |name: char| match name.is_uppercase() {
        true => json!({"name": name.to_ascii_lowercase(), "type": "int", "default": 0}),
        false => json!({"name": name, "type": "int"}),
    };
    let fields = Value::from_iter(fields.chars().map(field));
    json!({"schema": json!({"type": "record", "name": "R", "fields": fields}).to_string()})
}

fn with(mut body: Value, fields: Value) -> Value {
    body.as_object_mut().unwrap().extend(fields.as_object().cloned().unwrap());
    body
}

fn call(store: &Store, line: &str, body: &Value) -> ApiResult<Outcome> {
    let (method, path) = line.split_once(' ').unwrap();
    let policy = Policy {
        default_level: Level::Backward,
        is_mode_mutable: true,
        cluster_id: String::new(),
        group_id: String::new(),
    };
    handle(store, &policy, &Request::new(method, path, body.to_string().into_bytes())?)
}

impl Harness {
    /// The body of the response, or its error code.
    fn send(&mut self, line: &str, body: Value) -> Value {
        let Ok(outcome) = call(&self.store, line, &body) else {
            return call(&self.store, line, &body).unwrap_err().code.into();
        };
        for record in self.store.encode(&outcome.changes) {
            self.append(record).unwrap();
        }
        let compacted = self.compacted();
        for line in ["GET /schemas?deleted=true", "GET /contexts", "GET /config", "GET /mode"] {
            let [own, other] =
                [&self.store, &compacted].map(|it| call(it, line, &Value::Null).unwrap().body);
            assert_eq!(own, other);
        }
        serde_json::from_str(&outcome.body).unwrap_or_else(|_| outcome.body.into())
    }

    #[track_caller]
    fn expect(&mut self, line: &str, expected: impl Into<Value>) {
        assert_eq!(self.send(line, Value::Null), expected.into(), "{line}");
    }

    /// The id and the version, or the error code.
    fn register(&mut self, subject: &str, body: Value) -> Value {
        let (subject, query) = subject.split_once('?').unwrap_or((subject, ""));
        let response = self.send(&format!("POST /subjects/{subject}/versions?{query}"), body);
        if response.is_number() { response } else { json!([response["id"], response["version"]]) }
    }

    fn append(&mut self, record: RawRecord) -> Result<(), String> {
        self.log.push(record.clone());
        self.store.replay(&record.key, record.value.as_deref(), record.is_own)
    }

    fn append_foreign(&mut self, key: &str, value: Value) -> Result<(), String> {
        let value = (!value.is_null()).then(|| value.to_string().into_bytes());
        self.append(RawRecord { key: key.into(), value, is_own: false })
    }

    /// Keeps the last record of each key, unless it is a tombstone.
    fn compacted(&self) -> Store {
        let last: BTreeMap<_, _> =
            self.log.iter().enumerate().map(|(at, it)| (&it.key, at)).collect();
        let mut store = Store::default();
        for (_, record) in self
            .log
            .iter()
            .enumerate()
            .filter(|(at, it)| last[&it.key] == *at && it.value.is_some())
        {
            let _ = store.replay(&record.key, record.value.as_deref(), record.is_own);
        }
        store
    }
}

#[test]
fn a_schema_has_one_id_and_a_known_version_needs_no_check() {
    let mut it = Harness::default();
    assert_eq!(it.register("s", avro("a")), json!([1, 1]));
    assert_eq!(it.register("t%2F%20%C3%BC", avro("a")), json!([1, 1]));
    assert_eq!(it.register("s", avro("")), json!([2, 2]));
    assert_eq!(it.register("s", avro("a")), json!([1, 1]));
    assert_eq!(it.register("s", avro("b")), 409);
    assert_eq!(it.register("s", json!({"schemaType": "JSON", "schema": "{}"})), 409);
    assert_eq!(it.register("s", json!({"schema": "{"})), 42201);
    assert_eq!(it.register("s", json!({"schema": "{}", "schemaType": "XML"})), 42201);
    assert_eq!(it.register("a%00b", avro("")), 42208);
    it.expect("GET /subjects", json!(["s", "t/ ü"]));
    it.expect("GET /subjects?offset=1&limit=1", json!(["t/ ü"]));
    it.expect(
        "GET /schemas/ids/1/versions",
        json!([{"subject": "s", "version": 1}, {"subject": "t/ ü", "version": 1}]),
    );
    let version = it.send("POST /subjects/s", avro("a"));
    assert_eq!(it.send("GET /subjects/s/versions/1", Value::Null), version);
    it.expect(
        &format!("GET /schemas/guids/{}/ids", version["guid"].as_str().unwrap()),
        json!([{"context": ".", "id": 1}]),
    );
    for (line, code) in [
        ("GET /subjects/x/versions", 40401),
        ("GET /subjects/s/versions/3", 40402),
        ("GET /subjects/s/versions/0", 42202),
        ("GET /subjects/s/versions/2147483648", 42202),
        ("GET /schemas/ids/3", 40403),
        ("GET /associations/resources/-/t", 404),
        ("PUT /subjects", 405),
        ("POST /subjects/s", 400),
        ("GET /subjects/%FF/versions", 400),
    ] {
        it.expect(line, code);
    }
}

#[test]
fn each_level_checks_its_versions_in_its_direction() {
    // The latest version has only `a`, with a default, and the one before it only `b`.
    for (level, expected) in [
        ("NONE", [true, true, true]),
        ("BACKWARD", [true, true, false]),
        ("BACKWARD_TRANSITIVE", [false, true, false]),
        ("FORWARD", [true, true, true]),
        ("FORWARD_TRANSITIVE", [false, false, true]),
        ("FULL", [true, true, false]),
        ("FULL_TRANSITIVE", [false, false, false]),
    ] {
        let mut it = Harness::default();
        it.register("s", avro("b"));
        it.register("s", avro("A"));
        assert_eq!(
            it.send("PUT /config/s", json!({"compatibility": level.to_lowercase()})),
            json!({"compatibility": level})
        );
        let verdicts = [avro("a"), avro(""), avro("bc")].map(|body| {
            it.send("POST /compatibility/subjects/s/versions", body)["is_compatible"] == true
        });
        assert_eq!(verdicts, expected, "{level}");
    }
}

#[test]
fn a_soft_deleted_version_keeps_its_id_and_number_and_an_id_is_never_reused() {
    let mut it = Harness::default();
    it.register("s", avro("a"));
    it.expect("DELETE /subjects/s/versions/1?permanent=true", 40407);
    it.expect("DELETE /subjects/s?permanent=true", 40405);
    it.expect("DELETE /subjects/s/versions/latest", 1);
    it.expect("DELETE /subjects/s/versions/1", 40406);
    it.expect("DELETE /subjects/s", 40404);
    it.expect("GET /subjects", json!([]));
    it.expect("GET /subjects?deleted=true", json!(["s"]));
    assert!(it.send("GET /schemas/ids/1", Value::Null).is_object());
    assert_eq!(it.register("s", avro("b")), json!([2, 2]));
    assert_eq!(it.register("t", avro("a")), json!([1, 1]));
    it.expect("GET /subjects/s/versions?deleted=true&deletedAsNegative=true", json!([-1, 2]));
    it.expect("DELETE /subjects/s", json!([2]));
    it.expect("DELETE /subjects/s?permanent=true", json!([1, 2]));
    it.expect("GET /schemas/ids/2", 40403);
    it.expect("GET /schemas/ids/1/subjects", json!(["t"]));
    it.store = it.compacted();
    assert_eq!(it.register("s", avro("b")), json!([3, 1]));
}

#[test]
fn a_reference_protects_its_target_while_the_referrer_can_be_read() {
    let mut it = Harness::default();
    let referring = |version| {
        let reference = json!({"name": "R", "subject": "r", "version": version});
        json!({"schema": "[\"R\"]", "references": [reference]})
    };
    assert_eq!(it.register("s", referring(1)), 42201);
    it.register("r", avro("a"));
    assert_eq!(it.register("s", referring(-1)), json!([2, 1]));
    assert_eq!(it.register("s", referring(1)), json!([2, 1]));
    it.expect("GET /subjects/r/versions/1/referencedby", json!([2]));
    assert_eq!(it.send("GET /schemas/ids/2/schema?format=resolved", Value::Null)[0]["name"], "R");
    it.expect("DELETE /subjects/r", 42206);
    it.expect("DELETE /subjects/s", json!([1]));
    it.expect("DELETE /subjects/r", json!([1]));
    assert_eq!(it.register("t", referring(1)), 42201);
    it.expect("DELETE /subjects/r?permanent=true", 42206);
    it.expect("DELETE /subjects/s?permanent=true", json!([1]));
    it.expect("DELETE /subjects/r?permanent=true", json!([1]));
}

#[test]
fn an_import_keeps_ids_and_overwrites_nothing() {
    let mut it = Harness::default();
    let at =
        |fields, id: i32, version: i32| with(avro(fields), json!({"id": id, "version": version}));
    assert_eq!(it.register("s", at("a", 7, 1)), 42205);
    it.register("s", avro("a"));
    assert_eq!(it.send("PUT /mode", json!({"mode": "IMPORT"})), 42205);
    assert_eq!(it.send("PUT /mode", json!({"mode": "FAST"})), 42204);
    it.send("PUT /mode/s?force=true", json!({"mode": "IMPORT"}));
    assert_eq!(it.register("s", at("b", 70, 5)), json!([70, 5]));
    assert_eq!(it.register("s", at("c", 70, 6)), 42205);
    assert_eq!(it.register("s", at("c", 71, 5)), 42207);
    assert_eq!(it.register("s", avro("c")), 42205);
    it.expect("DELETE /mode/s", json!({"mode": "IMPORT"}));
    it.expect("GET /mode/s", 40409);
    assert_eq!(it.register("s", avro("")), json!([71, 6]));

    it.send("PUT /mode/s", json!({"mode": "READWRITE"}));
    it.send("PUT /mode", json!({"mode": "READONLY"}));
    assert_eq!(
        (it.register("t", avro("A")), it.register("s", avro("A"))),
        (json!(42205), json!([72, 7]))
    );
    it.send("PUT /mode", json!({"mode": "READONLY_OVERRIDE"}));
    it.expect("DELETE /subjects/s", 42205);
    assert_eq!(it.register("s", avro("A")), json!([72, 7]));
}

#[test]
fn a_context_has_its_own_ids_and_settings() {
    let mut it = Harness::default();
    it.register("s", avro("a"));
    assert_eq!(it.register(":.c:t", avro("b")), json!([1, 1]));
    it.expect("GET /subjects", json!(["s", ":.c:t"]));
    it.expect("GET /contexts/.c/subjects", json!([":.c:t"]));
    it.expect("GET /subjects?subjectPrefix=", json!(["s"]));
    it.expect("GET /contexts", json!([".", ".c"]));
    for line in ["GET /contexts/.c/schemas/ids/1/subjects", "GET /schemas/ids/1/subjects?subject=t"]
    {
        it.expect(line, json!([":.c:t"]));
    }
    it.send("PUT /contexts/.c/config", json!({"compatibility": "NONE"}));
    it.expect("GET /config/:.c:t", 40408);
    it.expect("GET /config/:.c:t?defaultToGlobal=true", json!({"compatibilityLevel": "NONE"}));
    it.expect("GET /config", json!({"compatibilityLevel": "BACKWARD"}));
    it.send("PUT /config/u", json!({"alias": ":.c:t"}));
    it.expect("DELETE /contexts/.c", 42211);
    it.expect("DELETE /subjects/u", json!([1]));
    it.expect("DELETE /subjects/:.c:t?permanent=true", json!([1]));
    it.expect("DELETE /contexts/.c", "");
    it.expect("GET /contexts", json!(["."]));
}

#[test]
fn metadata_is_inherited_and_divides_compatibility_groups() {
    let mut it = Harness::default();
    let major = |value: &str| json!({"metadata": {"properties": {"major": value}}});
    it.send(
        "PUT /config/s",
        json!({"compatibilityGroup": "major", "overrideMetadata": {"sensitive": ["x"]}}),
    );
    assert_eq!(it.register("s", with(avro("a"), major("1"))), json!([1, 1]));
    assert_eq!(it.register("s", with(avro("a"), major("1"))), json!([1, 1]));
    assert_eq!(it.register("s", avro("b")), 409);
    assert_eq!(it.register("s", avro("")), json!([2, 2]));
    assert_eq!(it.register("s", with(avro("b"), major("2"))), json!([3, 3]));
    assert_eq!(it.register("s", major("3")), json!([4, 4]));
    let found = it.send("GET /subjects/s/metadata?key=major&value=1", Value::Null);
    assert_eq!((&found["id"], &found["metadata"]["sensitive"]), (&json!(2), &json!(["x"])));
}

#[test]
fn schemas_are_listed_by_rule_and_with_aliases_and_validation_can_be_relaxed() {
    let mut it = Harness::default();
    let old = json!({"schema": r#"{"type":"fixed","name":"my-db.F","size":1}"#});
    assert_eq!(it.register("s", old.clone()), 42201);
    it.send("PUT /config", json!({"validateNewSchemas": false}));
    it.register("s", with(old, json!({"ruleSet": {"domainRules": [{"type": "CEL"}]}})));
    it.send("PUT /config/t", json!({"alias": "s"}));
    it.expect("GET /schemas?ruleType=ENCRYPT", json!([]));
    let listed = it.send("GET /schemas?ruleType=CEL&aliases=true", Value::Null);
    assert_eq!(listed[0]["aliases"], json!(["t"]));
}

#[test]
fn normalizing_finds_a_schema_in_another_order() {
    let mut it = Harness::default();
    let schema = |text| json!({"schemaType": "JSON", "schema": text});
    it.register("s", schema(r#"{"type": "string", "title": "a"}"#));
    assert_eq!(
        it.register("s?normalize=true", schema(r#"{"title":"a","type":"string"}"#)),
        json!([1, 1])
    );
    assert_eq!(it.register("s", schema(r#"{"title":"a","type":"string"}"#)), json!([2, 2]));
}

#[test]
fn a_guid_depends_on_the_targets_of_references() {
    let mut it = Harness::default();
    let guids = [("a", "a"), ("b", "b")].map(|(context, fields)| {
        it.register(&format!(":.{context}:r"), avro(fields));
        let reference = json!({"name": "R", "subject": "r", "version": 1});
        let body = json!({"schema": "[\"R\"]", "references": [reference]});
        it.send(&format!("POST /subjects/:.{context}:s/versions"), body)["guid"].clone()
    });
    assert_ne!(guids[0], guids[1]);
}

#[test]
fn inherited_schemas_are_found_in_their_clients_form_and_get_new_versions() {
    let mut it = Harness::default();
    let proto = |body| format!("syntax = 'proto3'; message M {{ {body} }}");
    let faulty =
        r#"{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":null}]}"#;
    let entries = proto("repeated AEntry a = 1; message AEntry { string key = 1; M value = 2; }");
    for (id, subject, kind, schema) in [(1, "p", "PROTOBUF", &*entries), (2, "a", "AVRO", faulty)] {
        let key = json!({"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1});
        let value = json!({"subject": subject, "version": 1, "id": id, "schemaType": kind});
        let value = with(value, json!({"schema": schema}));
        it.append_foreign(&key.to_string(), value).unwrap();
    }
    let map = json!({"schemaType": "PROTOBUF", "schema": proto("map<string, M> a = 1;")});
    assert_eq!(it.send("POST /subjects/p", map)["id"], 1);
    let next =
        json!({"schema": faulty.replace("}]", r#"},{"name":"b","type":"int","default":0}]"#)});
    assert_eq!(it.register("a", next.clone()), json!([3, 2]));
    assert_eq!(it.register("new", next), 42201);
}

#[test]
fn keys_are_confluents() {
    let mut it = Harness::default();
    it.register(":.c:ü\"", avro(""));
    it.send("PUT /config", json!({"compatibility": "FULL"}));
    it.send("PUT /mode/s", json!({"mode": "READONLY"}));
    assert_eq!(
        Vec::from_iter(it.log.iter().map(|record| str::from_utf8(&record.key).unwrap())),
        [
            r#"{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}"#,
            r#"{"keytype":"SCHEMA","subject":":.c:ü\"","version":1,"magic":1}"#,
            r#"{"keytype":"CONFIG","subject":null,"magic":0}"#,
            r#"{"keytype":"MODE","subject":"s","magic":0}"#,
        ]
    );
}

#[test]
fn records_of_other_registries_are_loaded_and_replaced_under_their_own_keys() {
    let mut it = Harness::default();
    let key = |subject: &str| {
        format!(r#"{{"subject":"{subject}","version":1,"magic":1,"keytype":"SCHEMA"}}"#)
    };
    let value =
        |id: i32, fields| with(avro(fields), json!({"id": id, "guid": format!("g{id}"), "ts": 5}));
    it.append_foreign(&key("s"), value(7, "a")).unwrap();
    it.append_foreign(&key("t"), value(8, "b")).unwrap();
    it.append_foreign(
        r#"{"keytype":"DELETE_SUBJECT","subject":"t","magic":0}"#,
        json!({"version": 1}),
    )
    .unwrap();
    it.append_foreign(r#"{"keytype":"NOOP","magic":0}"#, Value::Null).unwrap();
    it.append_foreign(r#"{"keytype":"FUTURE"}"#, json!("anything")).unwrap();
    for (key, value) in [("garbage", json!({})), ("{}", json!({})), (&key("u"), json!({"id": 9}))] {
        assert!(it.append_foreign(key, value).unwrap_err().ends_with("the record is skipped"));
    }
    it.expect("GET /subjects", json!(["s"]));
    assert_eq!(it.register("u", avro("z")), json!([10, 2]), "the unreadable version is kept");
    assert_eq!(it.register("s", avro("a")), json!([7, 1]));
    it.store.index_digests();
    assert_eq!(it.send("POST /subjects/v/versions", avro("b"))["guid"], "g8");
    it.expect("DELETE /subjects/s", json!([1]));
    assert!(
        str::from_utf8(it.log.last().unwrap().value.as_ref().unwrap())
            .unwrap()
            .contains(r#""ts":5"#)
    );
    it.expect("DELETE /subjects/s?permanent=true", json!([1]));

    assert!(it.append_foreign(&key("w"), value(8, "c")).unwrap_err().contains("another schema"));
    it.expect("DELETE /subjects/v", json!([1]));
    let meaning = |store: &Store| call(store, "GET /schemas/ids/8", &Value::Null).unwrap().body;
    assert_eq!(meaning(&it.store), meaning(&it.compacted()));
    let reference = json!({"name": "X", "subject": "x", "version": 1});
    let cyclic = json!({"id": 20, "schema": "\"int\"", "references": [reference]});
    it.append_foreign(&key("x"), cyclic.clone()).unwrap();
    assert!(
        call(&it.store, "POST /subjects/y/versions", &cyclic)
            .unwrap_err()
            .message
            .contains("cyclic")
    );
}
