//! The keys of the converters, besides those of the registry's client.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance};
use connect_api::data::Nulls;
use connect_api::{ConfigMap, Error, Result};
use schema::Format;

/// Each key with its format if it has only one, its default and its description.
const FLAGS: [(&str, Option<Format>, &str, &str); 7] = [
    (
        "ignore.default.for.nullables",
        None,
        "true",
        "Whether null stays null in a field with a default.",
    ),
    (
        "scrub.invalid.names",
        None,
        "false",
        "Whether invalid characters in names become underscores.",
    ),
    (
        "connect.meta.data",
        Some(Format::Avro),
        "true",
        "Whether schemas get the connect.* properties.",
    ),
    (
        "enhanced.avro.schema.support",
        Some(Format::Avro),
        "false",
        "Whether enums and namespaces are kept.",
    ),
    (
        "object.additional.properties",
        Some(Format::Json),
        "true",
        "Whether objects allow other properties.",
    ),
    (
        "use.optional.for.nonrequired",
        Some(Format::Json),
        "true",
        "Whether a property is optional unless it is required.",
    ),
    (
        "optional.for.nullables",
        Some(Format::Protobuf),
        "true",
        "Whether optional scalars can be null.",
    ),
];
/// Listed so that the worker does not report them as unknown.
const OTHER_KEYS: [&str; 13] = [
    "basic.auth.credentials.source",
    "basic.auth.user.info",
    "bearer.auth.credentials.source",
    "bearer.auth.token",
    "decimal.format",
    "replace.null.with.default",
    "schema.registry.ssl.key.password",
    "schema.registry.ssl.keystore.location",
    "schema.registry.ssl.keystore.password",
    "schema.registry.ssl.keystore.type",
    "schema.registry.ssl.truststore.location",
    "schema.registry.ssl.truststore.password",
    "schema.registry.ssl.truststore.type",
];
/// Confluent's keys that change schemas in ways that are not implemented.
const UNSUPPORTED: [&str; 6] = [
    "allow.optional.map.keys",
    "discard.type.doc.default",
    "flatten.singleton.unions",
    "generalized.sum.type.support",
    "int.for.enums",
    "wrapper.for.nullables",
];

#[derive(Debug, Clone, Copy)]
pub(crate) struct Options {
    pub(crate) nulls: Nulls,
    pub(crate) scrubs_names: bool,
    pub(crate) has_metadata: bool,
    pub(crate) is_enhanced: bool,
    pub(crate) is_open: bool,
    pub(crate) is_optional_by_default: bool,
    /// Whether that also holds for a property with a default or a `connect.index`.
    pub(crate) is_always_optional: bool,
    pub(crate) has_presence: bool,
    pub(crate) has_numeric_decimals: bool,
}

pub(crate) fn config_def(format: Format) -> ConfigDef {
    let url = ConfigKey::new("schema.registry.url", ConfigType::List, "The URLs of the registry.");
    let flags = FLAGS.into_iter().filter(|it| it.1.is_none_or(|own| own == format));
    let flags = flags.map(|(key, _, default, text)| {
        ConfigKey::new(key, ConfigType::Boolean, text).default(default)
    });
    let others = schema::KEYS.into_iter().chain(OTHER_KEYS).map(|key| {
        let is_secret = ["password", "token", "info"].iter().any(|end| key.ends_with(end));
        let kind = if is_secret { ConfigType::Password } else { ConfigType::String };
        ConfigKey::new(key, kind, "As in Confluent's converter.")
    });
    ConfigDef::new(
        [url.required().importance(Importance::High)].into_iter().chain(flags).chain(others),
    )
}

impl Options {
    pub(crate) fn read(config: &ConfigMap, format: Format) -> Result<Self> {
        let is = |key, value: &str| {
            config.get(key).is_some_and(|it| it.trim().eq_ignore_ascii_case(value))
        };
        if let Some(key) = UNSUPPORTED.into_iter().find(|key| is(*key, "true")) {
            return Err(Error::config(format!("{key}=true is not supported")));
        }
        let values = config_def(format).parse(config)?;
        let [
            keeps_null,
            scrubs_names,
            has_metadata,
            is_enhanced,
            is_open,
            is_optional_by_default,
            has_presence,
        ] = FLAGS.map(|(key, own, ..)| own.is_none_or(|own| own == format) && values.boolean(key));
        Ok(Self {
            nulls: match (values.is_set("ignore.default.for.nullables"), keeps_null) {
                _ if is("replace.null.with.default", "false") => Nulls::Kept,
                (true, true) => Nulls::Kept,
                (false, _) if !is("replace.null.with.default", "true") => Nulls::KeptIfOptional,
                _ => Nulls::Replaced,
            },
            scrubs_names,
            has_metadata,
            is_enhanced,
            is_open,
            is_optional_by_default,
            is_always_optional: is("use.optional.for.nonrequired", "true"),
            has_presence,
            has_numeric_decimals: is("decimal.format", "numeric"),
        })
    }

    /// The name of a field, or one part of a type's name. As in Confluent's converters, an invalid
    /// character becomes the bytes of its URL encoding.
    pub(crate) fn name(self, name: &str) -> String {
        if !self.scrubs_names {
            return name.to_owned();
        }
        let starts_with_letter = name.starts_with(|it: char| it.is_ascii_alphabetic() || it == '_');
        let bytes = name.bytes().map(|byte| match byte {
            b' ' | b'-' | b'.' | b'*' | b'_' => "_".to_owned(),
            _ if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
            _ => format!("_{byte:02X}"),
        });
        let scrubbed = String::from_iter(bytes);
        if starts_with_letter || scrubbed.starts_with('_') {
            scrubbed
        } else {
            format!("x{scrubbed}")
        }
    }

    /// The name of a type, with dots between its parts.
    pub(crate) fn full_name(self, name: &str) -> String {
        Vec::from_iter(name.split('.').map(|part| self.name(part))).join(".")
    }
}
