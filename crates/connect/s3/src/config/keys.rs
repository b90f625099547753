//! The definitions of the connector's keys.

use connect_api::config::ConfigType::{Boolean, Class, Int, List, Long, Password, String};
use connect_api::config::{ConfigDef, ConfigKey as Key, ConfigValue, Importance};

const FORMATS: &[&str] = &[
    "io.confluent.connect.s3.format.json.JsonFormat",
    "io.confluent.connect.s3.format.bytearray.ByteArrayFormat",
];
const PARTITIONERS: &[&str] = &[
    "io.confluent.connect.storage.partitioner.DefaultPartitioner",
    "io.confluent.connect.storage.partitioner.FieldPartitioner",
    "io.confluent.connect.storage.partitioner.TimeBasedPartitioner",
    "io.confluent.connect.storage.partitioner.DailyPartitioner",
    "io.confluent.connect.storage.partitioner.HourlyPartitioner",
];
const ACLS: &[&str] = &[
    "private",
    "public-read",
    "public-read-write",
    "authenticated-read",
    "aws-exec-read",
    "bucket-owner-read",
    "bucket-owner-full-control",
    "log-delivery-write",
];

/// Keys that only tune Java's connector, that apply to other formats, or that it ignores too.
const IGNORED: &[&str] = &[
    "allow.optional.map.keys",
    "avro.codec",
    "basic.auth.credentials.source",
    "basic.auth.user.info",
    "behavior.on.malformed.documents",
    "connect.meta.data",
    "enable.conditional.writes",
    "enhanced.avro.schema.support",
    "max.files.scan.limit",
    "max.write.duration.ms",
    "parquet.codec",
    "s3.elastic.buffer.enable",
    "s3.elastic.buffer.init.capacity",
    "s3.http.send.expect.continue",
    "s3.object.behavior.on.tagging.error",
    "s3.object.tagging.key.value.pairs",
    "schema.cache.size",
    "schema.generator.class",
    "schemas.cache.config",
    "schemas.enable",
    "shutdown.timeout.ms",
];

/// Keys of unsupported features, with the value that turns the feature off.
const FIXED: &[(&str, &[&str])] = &[
    ("storage.class", &["io.confluent.connect.s3.storage.S3Storage"]),
    ("schema.compatibility", &["NONE"]),
    ("s3.schema.partition.affix.type", &["NONE"]),
    ("s3.object.tagging", &["false"]),
    ("s3.wan.mode", &["false"]),
    ("report.null.values.to.dlq", &["false"]),
];

pub(crate) fn config_def() -> ConfigDef {
    let fixed = FIXED.iter().map(|(name, values)| {
        let key = Key::new(*name, String, "Only one value is supported.");
        built_in(key, values).importance(Importance::Low)
    });
    let groups = [
        ("Bucket", bucket()),
        ("Credentials", credentials()),
        ("Format", format()),
        ("Names", names()),
        ("Rotation", rotation()),
    ];
    let keys =
        groups.into_iter().flat_map(|(name, keys)| keys.into_iter().map(move |it| it.group(name)));
    ConfigDef::new(keys.chain(fixed))
}

pub(crate) fn is_known(key: &str) -> bool {
    IGNORED.contains(&key) || key.starts_with("schema.registry.")
}

/// Whether Java's connector has a feature for a key that is not defined here.
pub(crate) fn is_unsupported(key: &str) -> bool {
    key == "partitioner.max.open.files" || key.starts_with("s3.credentials.provider.")
}

fn bucket() -> Vec<Key> {
    vec![
        Key::new("s3.bucket.name", String, "The bucket, which must exist.").required(),
        Key::new("s3.region", String, "The bucket's region.").default("us-west-2"),
        Key::new("store.url", String, "The endpoint of a store other than Amazon's."),
        Key::new("s3.proxy.url", String, "The HTTP proxy for the store and STS."),
        Key::new("s3.proxy.user", String, "The user for the proxy."),
        Key::new("s3.proxy.password", Password, "The password for the proxy."),
        Key::new("s3.path.style.access.enabled", Boolean, "Whether the bucket is in the path.")
            .default("true"),
        Key::new("s3.ssea.name", String, "The server-side encryption.").one_of(&[
            "",
            "AES256",
            "aws:kms",
            "aws:kms:dsse",
        ]),
        Key::new("s3.sse.kms.key.id", String, "The key for aws:kms."),
        Key::new("s3.sse.customer.key", Password, "Your own key for AES256, in Base64."),
        Key::new("s3.acl.canned", String, "The ACL of new objects.").one_of(ACLS),
        Key::new("s3.send.digest", Boolean, "Whether uploads have a checksum, for Object Lock.")
            .default("false"),
        Key::new("s3.part.size", Int, "The size of the parts of a multipart upload.")
            .default("26214400")
            .at_least(5 << 20),
        Key::new("s3.part.retries", Int, "Retries of a request.").default("3").at_least(0),
        Key::new("s3.retry.backoff.ms", Long, "The first backoff of those retries.")
            .default("200")
            .at_least(0),
        Key::new("retry.backoff.ms", Long, "The backoff after those retries are exhausted.")
            .default("5000")
            .at_least(0),
    ]
}

fn credentials() -> Vec<Key> {
    let provider = |name, kind, documentation| {
        Key::new(format!("s3.credentials.provider.{name}"), kind, documentation)
    };
    vec![
        Key::new("aws.access.key.id", String, "The id of an access key."),
        Key::new("aws.secret.access.key", Password, "The secret of that access key."),
        provider("class", Class, "The source of credentials; by default the first that has any."),
        provider("sts.role.arn", String, "A role to assume."),
        provider("sts.role.session.name", String, "The session's name.").default("klamm-connect"),
        provider("sts.role.external.id", Password, "The external id that the role requires."),
    ]
}

fn format() -> Vec<Key> {
    vec![
        built_in(Key::new("format.class", Class, "The format of values."), FORMATS).required(),
        Key::new("store.kafka.keys", Boolean, "Whether keys get objects too.").default("false"),
        Key::new("keys.format.class", Class, "The format of keys."),
        Key::new("store.kafka.headers", Boolean, "Whether headers get objects too.")
            .default("false"),
        Key::new("headers.format.class", Class, "The format of headers, which must be JSON."),
        Key::new("format.bytearray.extension", String, "The extension of byte arrays.")
            .default(".bin"),
        Key::new("format.bytearray.separator", String, "Ends each record; a line feed if unset."),
        Key::new("json.decimal.format", String, "The JSON for a decimal.")
            .default("BASE64")
            .one_of(&["BASE64", "NUMERIC"]),
        Key::new("s3.compression.type", String, "The compression of objects.")
            .default("none")
            .one_of(&["none", "gzip"]),
        Key::new("s3.compression.level", Int, "The level of gzip; -1 for its default.")
            .default("-1")
            .validator(between(-1, 9)),
        Key::new("behavior.on.null.values", String, "The handling of tombstones.")
            .default("fail")
            .one_of(&["fail", "ignore", "write"]),
    ]
}

fn names() -> Vec<Key> {
    vec![
        Key::new("topics.dir", String, "The prefix of all objects.").default("topics"),
        Key::new("directory.delim", String, "Separates directories.").default("/"),
        Key::new("file.delim", String, "Separates the topic, partition and offset.").default("+"),
        Key::new("filename.offset.zero.pad.width", Int, "The least digits of the offset.")
            .default("10")
            .validator(between(0, 100)),
        built_in(Key::new("partitioner.class", Class, "Chooses the directory."), PARTITIONERS)
            .default(PARTITIONERS[0]),
        Key::new("partition.field.name", List, "The fields for FieldPartitioner."),
        Key::new("partition.duration.ms", Long, "The period of TimeBasedPartitioner.")
            .default("-1"),
        Key::new("path.format", String, "The Joda-Time pattern of TimeBasedPartitioner."),
        Key::new("locale", String, "Must be English if path.format has names.").default(""),
        Key::new("timezone", String, "The time zone of directories and schedules; UTC if unset."),
        Key::new("timestamp.extractor", String, "The source of a record's time.")
            .default("Wallclock")
            .one_of(&["Wallclock", "Record", "RecordField"]),
        Key::new("timestamp.field", String, "The field for RecordField.").default("timestamp"),
        Key::new("tombstone.encoded.partition", String, "The directory of tombstones.")
            .default("tombstone"),
    ]
}

fn rotation() -> Vec<Key> {
    vec![
        Key::new("flush.size", Int, "The records of a partition after which it rotates.")
            .required()
            .at_least(1),
        Key::new("rotate.interval.ms", Long, "The most record time in an object.").default("-1"),
        Key::new("rotate.file.on.partition.change", Boolean, "Whether a new period rotates too.")
            .default("true"),
        Key::new("rotate.schedule.interval.ms", Long, "Rotates by the clock, from midnight.")
            .default("-1"),
        Key::new("klamm.buffer.bytes", Long, "The memory of a task for all open objects.")
            .default("268435456")
            .at_least(1),
    ]
}

/// Accepts `values`, which are fewer than Java's connector accepts.
fn built_in(key: Key, values: &'static [&'static str]) -> Key {
    key.one_of(values).validator(move |value| match value {
        ConfigValue::String(text) if values.contains(&text.as_str()) => Ok(()),
        _ => Err(format!("use one of {values:?}, or install the Java plugin in plugin.path")),
    })
}

fn between(minimum: i64, maximum: i64) -> impl Fn(&ConfigValue) -> Result<(), std::string::String> {
    move |value| match value {
        ConfigValue::Integer(number) if (minimum..=maximum).contains(number) => Ok(()),
        _ => Err(format!("Value must be between {minimum} and {maximum}")),
    }
}
