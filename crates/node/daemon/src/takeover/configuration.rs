//! Checks the configuration file, the JVM options, and the dynamic configuration.
//!
//! Loading a configuration stops at the first error. To list all errors, the check removes the key
//! that caused each error, and loads the remaining keys again.

use std::collections::BTreeMap;

use config::{
    Base, BrokerConfig, ConfigError, ConfigWarning, DynamicConfig, Settings, Sources, layers,
    parse_properties,
};
use metadata::image::MetadataImage;
use security::java_options::{JAAS_FILE, JavaOptions, VARIABLE};

use super::report::{Area, Report};

const AREA: &str = "configuration";

/// Returns the configuration without its refused keys, or `None` if the rest is refused too.
pub(super) fn check(sources: &Sources<'_>, report: &mut Report) -> Option<BrokerConfig> {
    check_jvm_options(sources.environment, &mut report.of("JVM options"));
    let area = &mut report.of(AREA);
    let (config, warnings) = match BrokerConfig::load(sources) {
        Ok((config, warnings)) => {
            area.ok(format_args!("it is accepted for node {}", config.node.id));
            (Some(config), warnings)
        }
        Err(error) => {
            let warnings = Settings::collect(sources).map(|(_, warnings)| warnings);
            (load_remainder(sources, error, area), warnings.unwrap_or_default())
        }
    };
    for warning in warnings {
        note(&warning, area);
    }
    match &config {
        Some(config) => check_socket_buffers(config, area),
        None => area.unchecked("other keys, stores, log directories and metadata depend on it"),
    }
    config
}

/// The configuration with the dynamic values in the cluster metadata.
pub(super) fn with_dynamic(
    config: &BrokerConfig,
    image: &MetadataImage,
    report: &mut Report,
) -> BrokerConfig {
    let mut dynamic = DynamicConfig::new(config.clone());
    let mut warnings = Vec::new();
    for (scope, resource) in layers(config.node.id.0) {
        // The warnings of the last call cover both scopes.
        warnings = dynamic.replace(scope, image.configs().of(&resource).into_iter().flatten());
    }
    let area = &mut report.of(AREA);
    dynamic.start_errors().iter().for_each(|error| area.refused(error));
    warnings.iter().for_each(|warning| note(warning, area));
    dynamic.config().clone()
}

fn note(warning: &ConfigWarning, area: &mut Area<'_>) {
    match warning {
        _ if warning.is_notice() => area.ok(warning),
        ConfigWarning::Unwise(_) | ConfigWarning::LiteralPath(_) => area.warning(warning),
        _ => area.differs(warning),
    }
}

/// Reports `error`, and the errors that it hides.
fn load_remainder(
    sources: &Sources<'_>,
    mut error: ConfigError,
    area: &mut Area<'_>,
) -> Option<BrokerConfig> {
    area.refused(&error);
    let Base::File(content) = sources.base else {
        return None;
    };
    let mut values = parse_properties(content).ok()?;
    for text in sources.overrides {
        let (key, value) = text.split_once('=')?;
        values.insert(key.trim().to_owned(), value.to_owned());
    }
    // After a key has been removed, an error that names no remaining key may be due to the removal.
    let mut may_be_consequence = false;
    loop {
        let count = values.len();
        values.retain(|name, _| !is_about(&error, name));
        let is_left_out = values.len() < count;
        if is_left_out || !may_be_consequence {
            area.refused(&error);
        }
        may_be_consequence |= !matches!(error, ConfigError::NotImplemented { .. });
        let text = properties_text(&values);
        let sources = Sources { base: Base::File(text.as_bytes()), overrides: &[], ..*sources };
        if !is_left_out {
            // Offline loading does not need the JAAS file.
            return BrokerConfig::load_offline(&sources).ok();
        }
        match BrokerConfig::load(&sources) {
            Ok((config, _)) => return Some(config),
            Err(next) => error = next,
        }
    }
}

/// Whether the key `name`, which may have the prefix of a listener, can cause the error.
fn is_about(error: &ConfigError, name: &str) -> bool {
    let (key, prefix) = match error {
        ConfigError::NotImplemented { key } => return key.split('=').next() == Some(name),
        ConfigError::Value { key, .. } | ConfigError::List { key, .. } => {
            (key.as_str(), "listener.name.".to_owned())
        }
        ConfigError::Listener { listener, source } => {
            (source.key, format!("listener.name.{}.", listener.to_ascii_lowercase()))
        }
        _ => return false,
    };
    name == key || name.starts_with(&prefix) && name.ends_with(&format!(".{key}"))
}

/// Escapes every character, so that none has a meaning in the format.
fn properties_text(values: &BTreeMap<String, String>) -> String {
    let escape = |text: &str| -> String {
        text.encode_utf16().map(|unit| format!("\\u{unit:04X}")).collect()
    };
    values.iter().map(|(key, value)| format!("{}={}\n", escape(key), escape(value))).collect()
}

fn check_jvm_options(environment: &[(String, String)], area: &mut Area<'_>) {
    let lookup = |name: &str| process::environment::variable(environment, name).map(str::to_owned);
    match JavaOptions::of_environment(lookup).jaas_file() {
        Some(path) => area.ok(format_args!("the JAAS file is {}", path.display())),
        None => area.ok(format_args!("{VARIABLE} names no JAAS file (-D{JAAS_FILE})")),
    }
    let has_agent = lookup(VARIABLE).is_some_and(|options| options.contains("-javaagent:"));
    if has_agent || lookup("JMX_PORT").is_some() {
        area.differs("there are no Java agents and no JMX; klamm.metrics.listener serves metrics");
    }
}

fn check_socket_buffers(config: &BrokerConfig, area: &mut Area<'_>) {
    for key in ["socket.receive.buffer.bytes", "socket.send.buffer.bytes"] {
        if config.settings().given(key).is_some_and(|size| size.trim() != "-1") {
            area.differs(format_args!(
                "{key} is set, which disables the kernel's autotuning that Klamm uses by default"
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use metadata::image::ResourceKind;
    use protocol::generated::metadata::{ConfigRecord, MetadataRecord};

    use super::*;

    const NODE: &str = "process.roles=broker,controller\nnode.id=1\nlog.dirs=/d\u{e4}ta\n\
        listeners=PLAINTEXT://:9092,CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n\
        controller.quorum.voters=1@localhost:9093\n";

    /// The lines about refusals, and the configuration that remains.
    fn refusals(added: &str) -> (Vec<String>, Option<BrokerConfig>) {
        let (text, mut report) = (format!("{NODE}{added}"), Report::default());
        let base = Base::File(text.as_bytes());
        let config = check(&Sources { base, environment: &[], overrides: &[] }, &mut report);
        let text = report.text();
        (text.lines().filter(|it| it.starts_with("REFUSED")).map(Into::into).collect(), config)
    }

    #[test]
    fn all_refused_keys_are_listed() {
        let keys = ["num.partitions", "create.topic.policy.class.name", "authorizer.class.name"];
        let (lines, config) = refusals(&format!("{}=x\n{}=a.C\n{}=a.B", keys[0], keys[1], keys[2]));
        assert_eq!(lines.len(), keys.len(), "{lines:?}");
        assert!(keys.iter().all(|key| lines.iter().any(|line| line.contains(key))), "{lines:?}");
        assert_eq!(config.unwrap().node.metadata_log_dir.to_str(), Some("/d\u{e4}ta"));
    }

    #[test]
    fn tiered_storage_is_refused_only_without_a_store() {
        let (lines, _) = refusals("remote.log.storage.system.enable=true");
        assert!(matches!(&lines[..], [line] if line.contains("storage needs")), "{lines:?}");
        let (lines, config) = refusals("klamm.remote.storage.url=file:///tier");
        assert!(lines.is_empty(), "{lines:?}");
        assert!(config.unwrap().remote_store.is_some());
    }

    #[test]
    fn a_key_that_was_left_out_is_not_reported_as_missing() {
        let (lines, config) = refusals("node.id=one");
        assert_eq!((lines.len(), config), (1, None), "{lines:?}");
    }

    #[test]
    fn dynamic_placeholders_are_resolved_as_at_a_start() {
        let text = format!(
            "{NODE}listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL\n\
             ssl.keystore.location=/store"
        );
        let environment = [("WORD".to_owned(), "hunter2".to_owned())];
        let base = Base::File(text.as_bytes());
        let sources = Sources { base, environment: &environment, overrides: &[] };
        let (config, _) = BrokerConfig::load(&sources).unwrap();
        let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
        let [password, path] = ["password", "location"]
            .map(|it| format!("listener.name.controller.ssl.keystore.{it}"));
        for (key, is_allowed) in [(password.as_str(), true), (path.as_str(), false)] {
            let (mut image, mut report) = (MetadataImage::default(), Report::default());
            let provider = [("config.providers", "env"), ("config.providers.env.class", class)];
            for (name, value) in provider.into_iter().chain([(key, "${env:WORD}")]) {
                let record = ConfigRecord {
                    resource_type: ResourceKind::BROKER.0,
                    resource_name: "1".to_owned(),
                    name: name.to_owned(),
                    value: Some(value.to_owned()),
                };
                image.replay(&MetadataRecord::Config(record)).unwrap();
            }
            let effective = with_dynamic(&config, &image, &mut report);
            assert_eq!(effective.settings().given(key), is_allowed.then_some("hunter2"));
            assert_eq!(report.would_start(), is_allowed);
            assert_eq!(report.text().contains("param.allowlist.pattern"), !is_allowed);
        }
    }

    #[test]
    fn a_missing_jaas_file_does_not_stop_the_other_checks() {
        let (lines, config) = refusals(
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n\
             inter.broker.listener.name=PLAINTEXT\nsasl.enabled.mechanisms=PLAIN\n\
             sasl.mechanism.inter.broker.protocol=PLAIN",
        );
        assert!(matches!(&lines[..], [line] if line.contains("jaas")), "{lines:?}");
        assert!(config.is_some());
    }
}
