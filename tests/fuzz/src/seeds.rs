//! The seeds of the fuzz targets, most of them from golden files. Without seeds, a fuzzer would
//! need days to find its first valid message.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use protocol::ApiKey;

const GOLDEN_MESSAGES: &str = "crates/base/protocol/tests/golden";
const GOLDEN_BATCHES: &str = "crates/base/protocol/tests/golden_batches";
const GOLDEN_ZNODES: &str = "crates/zookeeper/znode/tests/znodes/golden";
const STORES: &str = "tests/certificates/stores";
const OAUTH: &str = "tests/oauth";
const JAAS_SEEDS: [&str; 2] = [
    r#"a.Module required user="a\101" /* b */ password='c';"#,
    "KafkaServer { // a\n a.Module optional user_a=\"${name}\"; };",
];
const RULE_SEEDS: [&str; 2] = [
    "RULE:^CN=(?<n>.*?),OU=(.*)$/${n}_$2\\//L,DEFAULT\nCN=ü,OU=a\\,b",
    "RULE:[2:$1@$0](.*@\\QA.B\\E)s/(.)@.*/$1/g/L,DEFAULT\nü/host@A.B",
];
const SASL_SEEDS: [&str; 4] = [
    "n,a=user,\x01auth=Bearer a.b.c\x01name=value\x01\x01\n\x01",
    "user\0user\0password",
    "n,a=a=2C,n=a=2C,r=client,x=y\nc=biws,r=clientserver,p=AAAA",
    "r=clientserver,s=c2FsdA==,i=4096\nv=AAAA",
];
/// A schema and a payload, in the order of `Format::ALL`.
const SCHEMA_SEEDS: [(&str, &[u8]); 3] = [
    (
        r##"{"properties":{"a":{"$ref":"#/$defs/d"},"b":{"items":{"$ref":"#"},"maxItems":2}},
        "patternProperties":{"^a+":{"multipleOf":0.5,"maximum":1e30}},"required":["a"],
        "additionalProperties":false,"$defs":{"d":{"oneOf":[{"enum":[1]},{"type":"string"}]}}}"##,
        br#"{"a":1,"b":[{"a":"x"}]}"#,
    ),
    (
        r#"syntax = "proto2"; package p; import "google/protobuf/timestamp.proto";
        message M { required bytes a = 1 [default = "x"]; repeated group G = 2 { optional M m = 3; }
        map<int32, E> c = 4; oneof o { google.protobuf.Timestamp t = 5; double d = 6; }
        enum E { A = 0; B = -1; } reserved 7 to 9; extensions 100 to max; }"#,
        b"\0\x0a\x01x\x13\x14\x22\x02\x08\x01\x2a\x02\x08\x01",
    ),
    (
        r#"{"type":"record","name":"n.R","aliases":["S"],"fields":[
        {"name":"a","type":["null","R",{"type":"map","values":"long"}],"default":null},
        {"name":"b","type":{"type":"fixed","name":"F","size":2,"logicalType":"decimal",
        "precision":4,"scale":1}},{"name":"c","type":{"type":"array","items":
        {"type":"enum","name":"E","symbols":["A","B"],"default":"A"}}}]}"#,
        b"\x04\x02\x02k\x06\0\0\x01\x02\x02\0",
    ),
];
/// Longer samples would slow every run down and show nothing more.
const SEED_BYTES_MAX: usize = 4096;

/// Returns the seeds of a target.
///
/// # Errors
/// When the target is unknown, or a golden file cannot be read.
pub fn of_target(target: &str) -> Result<Vec<Vec<u8>>> {
    let root = &Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut seeds = match target {
        "request" => message_seeds(root, "Request", request_header)?,
        "response" => message_seeds(root, "Response", response_header)?,
        "record_batches" => batch_seeds(root)?,
        "jaas" => JAAS_SEEDS.map(Vec::from).into(),
        "oauth" => oauth_seeds(root)?,
        "principal_rules" => RULE_SEEDS.map(Vec::from).into(),
        "sasl" => SASL_SEEDS.map(Vec::from).into(),
        "schemas" => (0..).zip(SCHEMA_SEEDS).map(schema_seed).collect(),
        "stores" => store_seeds(root)?,
        "jute" => hex_lines(root, &format!("{GOLDEN_ZNODES}/log-1.txt"))?,
        "zookeeper_packets" => hex_lines(root, "tests/fuzz/zookeeper_packets.txt")?,
        _ => Vec::new(),
    };
    seeds.retain(|seed| seed.len() <= SEED_BYTES_MAX);
    ensure!(!seeds.is_empty(), "find seeds: `{target}` is not a target that has any");
    Ok(seeds)
}

/// The schema as the writer's and the reader's, and a record with the id 1.
fn schema_seed((format, (schema, payload)): (u8, (&str, &[u8]))) -> Vec<u8> {
    let terminated = [schema.as_bytes(), &[0xff]].concat();
    [&[format][..], &terminated, &terminated, &[0, 0, 0, 0, 1], payload].concat()
}

/// The key set, followed by a token of each kind of key.
fn oauth_seeds(root: &Path) -> Result<Vec<Vec<u8>>> {
    let read = |name| fs::read(root.join(OAUTH).join(name)).with_context(|| format!("read {name}"));
    let tokens = ["alice.jwt", "PS256.jwt", "ES512.jwt", "EdDSA.jwt", "unsigned.jwt"].into_iter();
    tokens.map(|token| Ok([read("jwks.json")?, read(token)?].concat())).collect()
}

fn store_seeds(root: &Path) -> Result<Vec<Vec<u8>>> {
    let entries = fs::read_dir(root.join(STORES)).with_context(|| format!("list {STORES}"))?;
    entries.map(|entry| fs::read(entry?.path()).with_context(|| format!("read {STORES}"))).collect()
}

fn hex_lines(root: &Path, path: &str) -> Result<Vec<Vec<u8>>> {
    read(root, path)?.lines().filter(|line| !line.starts_with('#')).map(from_hex).collect()
}

/// Returns each golden message of a kind, after its API key, its version and its header.
fn message_seeds(
    root: &Path,
    kind: &str,
    header: fn(ApiKey, i16) -> &'static [u8],
) -> Result<Vec<Vec<u8>>> {
    let mut seeds = Vec::new();
    for key in ApiKey::ALL {
        let text = read(root, &format!("{GOLDEN_MESSAGES}/{}{kind}.txt", key.name()))?;
        for (version, body) in samples(&text)? {
            let (id, header) = (key.id().to_be_bytes(), header(key, version));
            seeds.push([&id, &version.to_be_bytes(), header, &body].concat());
        }
    }
    Ok(seeds)
}

/// A correlation id and a null client id. Flexible headers end with a count of tagged fields.
fn request_header(key: ApiKey, version: i16) -> &'static [u8] {
    match key.request_header_version(version) {
        2 => &[0, 0, 0, 1, 0xff, 0xff, 0],
        _ => &[0, 0, 0, 1, 0xff, 0xff],
    }
}

/// A correlation id. Flexible headers end with a count of tagged fields.
fn response_header(key: ApiKey, version: i16) -> &'static [u8] {
    match key.response_header_version(version) {
        1 => &[0, 0, 0, 1, 0],
        _ => &[0, 0, 0, 1],
    }
}

fn batch_seeds(root: &Path) -> Result<Vec<Vec<u8>>> {
    let folder = root.join(GOLDEN_BATCHES);
    let mut seeds = Vec::new();
    for entry in fs::read_dir(&folder).with_context(|| format!("list {GOLDEN_BATCHES}"))? {
        let name = entry.with_context(|| format!("list {GOLDEN_BATCHES}"))?.file_name();
        let text = read(root, &format!("{GOLDEN_BATCHES}/{}", name.to_string_lossy()))?;
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let bytes = line.split([' ', '\t']).nth(1).context("a batch has no bytes")?;
            seeds.push(from_hex(bytes)?);
        }
    }
    Ok(seeds)
}

/// Parses the lines of a golden file: the version, the name of the case, and the body in hex.
///
/// # Errors
/// When a line has another form.
pub fn samples(text: &str) -> Result<Vec<(i16, Vec<u8>)>> {
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    lines
        .map(|line| {
            let mut words = line.split(' ');
            let version = words.next().context("a sample has no version")?.parse()?;
            let body = words.nth(1).unwrap_or_default();
            Ok((version, from_hex(body)?))
        })
        .collect()
}

fn from_hex(text: &str) -> Result<Vec<u8>> {
    hex::decode(text).with_context(|| format!("read hex: `{text}`"))
}

fn read(root: &Path, path: &str) -> Result<String> {
    fs::read_to_string(root.join(path)).with_context(|| format!("read {path}"))
}
