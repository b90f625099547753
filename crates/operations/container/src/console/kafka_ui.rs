//! Translates the variables of Kafka UI, by Provectus or Kafbat, to the console's options.
//!
//! Invariant: a setting that restricts access is applied, or replaced by a stricter one, or the
//! plan fails. That includes every spelling that Spring Boot accepts.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Result, bail, ensure};
use protocol::Collect;
use security::Secret;

use super::{ConsolePlan, boolean, port};
use crate::environment::{Environment, mentions_security};

/// The advice for a setting that may restrict access, and that the console cannot apply.
const REMOVAL: &str = "move what you need to variables, such as KAFKA_CLUSTERS_0_READONLY or \
    KAFKA_CLUSTERS_0_PROPERTIES_SSL_KEYSTORE_LOCATION, and then remove it";
const DEFAULT_PORT: u16 = 8080;
const DYNAMIC_FILE: &str = "/etc/kafkaui/dynamic_config.yaml";
const CLUSTER: &str = "KAFKA_CLUSTERS_0_";
const PROPERTIES: &str = "KAFKA_CLUSTERS_0_PROPERTIES_";
/// Settings that only Kafka UI has.
const MARKERS: [&str; 3] = ["KAFKA_CLUSTERS_", "DYNAMIC_CONFIG_ENABLED", "SPRING_CONFIG_"];
/// The other settings that the console applies or refuses.
const OTHERS: [&str; 4] = ["AUTH_", "RBAC_", "SERVER_", "SPRING_"];
/// Settings that restrict access, or that name further sources of settings.
const RESTRICTIONS: [&str; 8] = [
    "AUTH_",
    "RBAC_",
    "SERVER_SSL_",
    "SPRING_APPLICATION_JSON",
    "SPRING_CONFIG_",
    "SPRING_LDAP_",
    "SPRING_PROFILES_",
    "SPRING_SECURITY_",
];
/// The parts of a cluster whose unused credentials cannot restrict access to the console.
const UNUSED_PARTS: [&str; 6] =
    ["JMX", "KSQLDB", "METRICS", "SCHEMAREGISTRY", "SERDE", "ZOOKEEPER"];
/// Variables with their keys.
const TRUST_STORE: [(&str, &str); 2] = [
    ("KAFKA_CLUSTERS_0_SSL_TRUSTSTORELOCATION", "ssl.truststore.location"),
    ("KAFKA_CLUSTERS_0_SSL_TRUSTSTOREPASSWORD", "ssl.truststore.password"),
];
const CONNECT_KEY_STORE: [(&str, &str); 2] = [
    ("KAFKA_CLUSTERS_0_KAFKACONNECT_0_KEYSTORELOCATION", "ssl.keystore.location"),
    ("KAFKA_CLUSTERS_0_KAFKACONNECT_0_KEYSTOREPASSWORD", "ssl.keystore.password"),
];
const SERVER_STORES: [(&str, &str); 7] = [
    ("SERVER_SSL_KEY_PASSWORD", "ssl.key.password"),
    ("SERVER_SSL_KEY_STORE", "ssl.keystore.location"),
    ("SERVER_SSL_KEY_STORE_PASSWORD", "ssl.keystore.password"),
    ("SERVER_SSL_KEY_STORE_TYPE", "ssl.keystore.type"),
    ("SERVER_SSL_TRUST_STORE", "ssl.truststore.location"),
    ("SERVER_SSL_TRUST_STORE_PASSWORD", "ssl.truststore.password"),
    ("SERVER_SSL_TRUST_STORE_TYPE", "ssl.truststore.type"),
];

type Properties = BTreeMap<String, String>;

/// The settings that are not applied yet: [`canonical`] names and values, by [`letters`].
struct Settings(BTreeMap<String, (String, String)>);

pub(crate) fn is_configured(environment: &Environment<'_>) -> bool {
    let names = environment.names_with_prefix("");
    names.iter().any(|name| starts_with_any(&canonical(name), &MARKERS))
        || environment.machine.may_exist(Path::new(DYNAMIC_FILE))
}

pub(super) fn apply(plan: &mut ConsolePlan, environment: &mut Environment<'_>) -> Result<()> {
    if !is_configured(environment) {
        return Ok(());
    }
    refuse_other_sources(environment)?;
    let mut settings = Settings::read(environment)?;
    let trust_store = settings.take_properties(&TRUST_STORE);
    apply_cluster(plan, &mut settings, trust_store.clone())?;
    apply_registry(plan, &mut settings, &trust_store, environment);
    apply_connect(plan, &mut settings, trust_store, environment);
    apply_listener(plan, &mut settings)?;
    apply_access(plan, &mut settings, &mut environment.warnings)?;
    report_unused(&settings, &mut environment.warnings)
}

fn refuse_other_sources(environment: &Environment<'_>) -> Result<()> {
    ensure!(
        !environment.machine.may_exist(Path::new(DYNAMIC_FILE)),
        "{DYNAMIC_FILE} would be ignored; move its settings to variables, and remove it"
    );
    for name in ["JAVA_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"] {
        let options = environment.get(name).unwrap_or_default().split("-D").skip(1);
        let mut keys = options.filter_map(|option| option.split(['=', ' ']).next());
        if let Some(key) = keys.find(|key| is_setting(&canonical(key))) {
            let variable = canonical(key);
            ensure!(
                !starts_with_any(&variable, &RESTRICTIONS),
                "the console cannot apply -D{key} in {name}, which may restrict access; {REMOVAL}"
            );
            bail!("-D{key} in {name} would be ignored; remove it, and set {variable} instead");
        }
    }
    Ok(())
}

fn apply_cluster(
    plan: &mut ConsolePlan,
    settings: &mut Settings,
    mut properties: Properties,
) -> Result<()> {
    settings.take("KAFKA_CLUSTERS_0_NAME");
    let servers = settings.take("KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS");
    plan.values.extend(servers.map(|servers| ("bootstrap-server", servers)));
    for name in ["KAFKA_CLUSTERS_0_SSL_VERIFY", "KAFKA_CLUSTERS_0_SSL_VERIFYSSL"] {
        if settings.take_boolean(name)? == Some(false) {
            properties.insert("ssl.endpoint.identification.algorithm".to_owned(), String::new());
        }
    }
    for (name, value) in settings.take_all(PROPERTIES) {
        properties.insert(config::decode_variable_name(&name[PROPERTIES.len()..]), value);
    }
    // Kafka UI has one login for all its users.
    if properties.get("security.protocol").is_some_and(|it| canonical(it).starts_with("SASL")) {
        plan.flags.insert("shared-login");
    }
    add_file(plan, "command-config", &properties);
    Ok(())
}

fn apply_registry(
    plan: &mut ConsolePlan,
    settings: &mut Settings,
    trust_store: &Properties,
    environment: &mut Environment<'_>,
) {
    let Some(url) = settings.take(&format!("{CLUSTER}SCHEMAREGISTRY")) else { return };
    plan.values.insert("schema-registry", url);
    let take = |name: &str| settings.take(&format!("{CLUSTER}SCHEMAREGISTRYAUTH_{name}"));
    if let [Some(user), password] = ["USERNAME", "PASSWORD"].map(take) {
        let credentials = format!("{user}:{}", password.unwrap_or_default());
        environment.set("KLAMM_SCHEMA_REGISTRY_USER", credentials);
    }
    add_file(plan, "schema-registry-config", trust_store);
}

fn apply_connect(
    plan: &mut ConsolePlan,
    settings: &mut Settings,
    mut properties: Properties,
    environment: &mut Environment<'_>,
) {
    let take = |name: &str| settings.take(&format!("{CLUSTER}KAFKACONNECT_0_{name}"));
    let [_, address, user, password] = ["NAME", "ADDRESS", "USERNAME", "PASSWORD"].map(take);
    properties.extend(settings.take_properties(&CONNECT_KEY_STORE));
    let Some(address) = address else { return };
    // Any worker accepts any request.
    plan.values.insert("connect", address.split(',').next().unwrap_or_default().to_owned());
    if let Some(user) = user {
        environment.set("KLAMM_CONNECT_USER", format!("{user}:{}", password.unwrap_or_default()));
    }
    add_file(plan, "connect-config", &properties);
}

fn apply_listener(plan: &mut ConsolePlan, settings: &mut Settings) -> Result<()> {
    let given = settings.take("SERVER_PORT").map(|text| port("SERVER_PORT", &text));
    plan.listen.port = given.transpose()?.unwrap_or(DEFAULT_PORT);
    if let Some(host) = settings.take("SERVER_ADDRESS") {
        plan.listen.host = host;
    }
    plan.path = settings.take("SERVER_SERVLET_CONTEXT_PATH").unwrap_or_default();
    let is_enabled = settings.take_boolean("SERVER_SSL_ENABLED")?;
    if is_enabled == Some(false) {
        settings.take_all("SERVER_SSL_");
    }
    let mut properties = settings.take_properties(&SERVER_STORES);
    for path in properties.iter_mut().filter(|(key, _)| key.ends_with(".location")).map(|it| it.1) {
        *path = path.trim_start_matches("file:").to_owned();
    }
    if let Some(text) = settings.take("SERVER_SSL_CLIENT_AUTH") {
        let mode = match canonical(&text).as_str() {
            "NEED" => "required",
            "WANT" => "requested",
            "NONE" => "none",
            _ => bail!("SERVER_SSL_CLIENT_AUTH is need, want or none, not `{text}`"),
        };
        // This is the default, so it does not ask for HTTPS.
        if mode != "none" {
            properties.insert("ssl.client.auth".to_owned(), mode.to_owned());
        }
    }
    let uses_tls = is_enabled == Some(true) || !properties.is_empty();
    ensure!(
        !uses_tls || properties.contains_key("ssl.keystore.location"),
        "HTTPS needs SERVER_SSL_KEY_STORE"
    );
    add_file(plan, "tls-config", &properties);
    Ok(())
}

fn apply_access(
    plan: &mut ConsolePlan,
    settings: &mut Settings,
    warnings: &mut Vec<String>,
) -> Result<()> {
    if settings.take_boolean("KAFKA_CLUSTERS_0_READONLY")? == Some(true) {
        plan.flags.insert("read-only");
    }
    if !settings.take_all("KAFKA_CLUSTERS_0_MASKING").is_empty() {
        plan.flags.insert("no-records");
        warnings.push("the console cannot mask fields, so it shows no records".to_owned());
    }
    settings.take_all("SPRING_SECURITY_USER_");
    match settings.take("AUTH_TYPE").map(|text| letters(&text)).as_deref() {
        None | Some("DISABLED") => {}
        Some("LOGINFORM") => warnings.push(
            "the console's access token replaces the password of AUTH_TYPE=LOGIN_FORM".to_owned(),
        ),
        Some(other) => bail!(
            "the console has no AUTH_TYPE={other}; remove all variables AUTH_* and RBAC_*. People \
             then sign in with an access token, and with their Kafka credentials if \
             KLAMM_CONSOLE_SHARED_LOGIN=false"
        ),
    }
    Ok(())
}

fn report_unused(settings: &Settings, warnings: &mut Vec<String>) -> Result<()> {
    let mut ignored = Vec::new();
    for (name, _) in settings.0.values() {
        let part = name.strip_prefix(CLUSTER).filter(|part| {
            let part = letters(part);
            !starts_with_any(&part, &UNUSED_PARTS) && !part.starts_with("KAFKACONNECT")
        });
        ensure!(
            !starts_with_any(name, &RESTRICTIONS) && !part.is_some_and(mentions_security),
            "the console cannot apply {name}, which may restrict access; {REMOVAL}"
        );
        ignored.extend(name.starts_with("KAFKA_").then_some(name.as_str()));
    }
    if !ignored.is_empty() {
        let names = ignored.join(", ");
        warnings
            .push(format!("the console shows one cluster and its Connect, and ignores {names}"));
    }
    Ok(())
}

fn add_file(plan: &mut ConsolePlan, option: &'static str, properties: &Properties) {
    let mut text = String::new();
    for (key, value) in properties {
        java::properties::append(&mut text, key, value);
    }
    if !text.is_empty() {
        plan.files.insert(option, Secret::new(text));
    }
}

impl Settings {
    fn read(environment: &Environment<'_>) -> Result<Self> {
        let mut settings = BTreeMap::new();
        for variable in environment.names_with_prefix("") {
            let (name, value) = (canonical(&variable), environment.get(&variable).unwrap_or(""));
            if is_setting(&name) && (!value.is_empty() || name.starts_with(PROPERTIES)) {
                let other = settings.insert(letters(&name), (name, value.to_owned()));
                ensure!(
                    other.is_none_or(|(_, other)| other == value),
                    "{variable} contradicts another spelling of its name"
                );
            }
        }
        Ok(Self(settings))
    }

    fn take(&mut self, name: &str) -> Option<String> {
        self.0.remove(&letters(name)).map(|(_, value)| value)
    }

    fn take_boolean(&mut self, name: &str) -> Result<Option<bool>> {
        self.take(name).map(|value| boolean(name, &value)).transpose()
    }

    fn take_all(&mut self, prefix: &str) -> Vec<(String, String)> {
        let found = Vec::from_iter(self.0.values().filter(|it| it.0.starts_with(prefix)).cloned());
        self.0.retain(|_, (name, _)| !name.starts_with(prefix));
        found
    }

    fn take_properties(&mut self, keys: &[(&str, &str)]) -> Properties {
        keys.iter()
            .filter_map(|&(name, key)| Some((key.to_owned(), self.take(name)?)))
            .collect_map()
    }
}

fn is_setting(name: &str) -> bool {
    starts_with_any(name, &MARKERS) || starts_with_any(name, &OTHERS)
}

fn starts_with_any(name: &str, prefixes: &[&str]) -> bool {
    prefixes.iter().any(|prefix| name.starts_with(prefix))
}

/// `kafka.clusters[0].read-only` becomes `KAFKA_CLUSTERS_0_READ_ONLY`.
fn canonical(name: &str) -> String {
    name.to_ascii_uppercase().replace(']', "").replace(['.', '-', '['], "_")
}

/// Spring Boot takes both `READ_ONLY` and `READONLY`.
fn letters(name: &str) -> String {
    canonical(name).replace('_', "")
}
