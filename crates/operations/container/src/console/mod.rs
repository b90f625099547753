//! The options of `klamm console`, from `KLAMM_CONSOLE_*` and from Kafka UI's variables.
//!
//! Invariant: no variable overrides a restriction set by a different variable.

pub(crate) mod kafka_ui;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};
use client::Address;
use security::Secret;

use super::environment::Environment;

pub(super) const BOOTSTRAP_VARIABLE: &str = "KLAMM_CONSOLE_BOOTSTRAP_SERVER";
const PREFIX: &str = "KLAMM_CONSOLE_";
/// Variables after [`PREFIX`], with their options.
const VALUES: [(&str, &str); 9] = [
    ("BOOTSTRAP_SERVER", "bootstrap-server"),
    ("CONFIG", "command-config"),
    ("CONNECT", "connect"),
    ("CONNECT_CONFIG", "connect-config"),
    ("PUBLIC_URL", "public-url"),
    ("SCHEMA_REGISTRY", "schema-registry"),
    ("SCHEMA_REGISTRY_CONFIG", "schema-registry-config"),
    ("TLS_CONFIG", "tls-config"),
    ("TOKEN_FILE", "token-file"),
];

pub struct ConsolePlan {
    pub(super) listen: Address,
    /// The path of the default public URL.
    pub(super) path: String,
    pub(super) values: BTreeMap<&'static str, String>,
    pub(super) flags: BTreeSet<&'static str>,
    /// The options that take a file which is still to be written, with its content.
    pub files: BTreeMap<&'static str, Secret>,
}

impl ConsolePlan {
    pub(super) fn new(environment: &mut Environment<'_>) -> Result<Self> {
        let mut plan = Self {
            listen: Address::new("0.0.0.0", 9080),
            path: String::new(),
            values: BTreeMap::new(),
            flags: BTreeSet::new(),
            files: BTreeMap::new(),
        };
        kafka_ui::apply(&mut plan, environment)?;
        for name in environment.names_with_prefix(PREFIX) {
            plan.apply(&name, environment.get(&name).unwrap_or_default())?;
        }
        if let Some(option) = plan.files.keys().find(|it| plan.values.contains_key(**it)) {
            bail!("both a file and variables are given for the console's --{option}; remove one");
        }
        ensure!(
            plan.values.contains_key("bootstrap-server")
                || plan.values.contains_key("command-config"),
            "the console needs {BOOTSTRAP_VARIABLE} or KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS"
        );
        let uses_tls =
            plan.files.contains_key("tls-config") || plan.values.contains_key("tls-config");
        // Without a public URL, HTTPS works on any published port.
        if !uses_tls || !plan.path.is_empty() {
            let scheme = if uses_tls { "https" } else { "http" };
            let url = format!("{scheme}://localhost:{}{}", plan.listen.port, plan.path);
            plan.values.entry("public-url").or_insert(url);
        }
        Ok(plan)
    }

    /// The options other than those of [`Self::files`].
    pub fn arguments(&self) -> Vec<String> {
        let Address { host, port } = &self.listen;
        let mut arguments = vec![format!("--host={host}"), format!("--port={port}")];
        arguments.extend(self.values.iter().map(|(option, value)| format!("--{option}={value}")));
        arguments.extend(self.flags.iter().map(|option| format!("--{option}")));
        arguments
    }

    /// The address of the listener for a client in the container.
    pub fn local_address(&self) -> String {
        let host = match self.listen.host.trim_matches(['[', ']']) {
            "0.0.0.0" => "127.0.0.1",
            "::" => "::1",
            host => host,
        };
        Address::new(host, self.listen.port).to_string()
    }

    fn apply(&mut self, name: &str, value: &str) -> Result<()> {
        match &name[PREFIX.len()..] {
            "HOST" => self.listen.host = value.to_owned(),
            "PORT" => self.listen.port = port(name, value)?,
            "TOKEN" => _ = self.files.insert("token-file", Secret::new(value)),
            "READ_ONLY" => self.flags.extend(boolean(name, value)?.then_some("read-only")),
            "NO_RECORDS" => self.flags.extend(boolean(name, value)?.then_some("no-records")),
            "SHARED_LOGIN" => {
                self.flags.remove("shared-login");
                self.flags.extend(boolean(name, value)?.then_some("shared-login"));
            }
            rest => match VALUES.into_iter().find(|(variable, _)| *variable == rest) {
                Some((_, option)) => _ = self.values.insert(option, value.to_owned()),
                // It may be a misspelt restriction.
                None => bail!("{name} is not a variable of the console"),
            },
        }
        Ok(())
    }
}

/// Takes the spellings of Spring Boot.
pub(super) fn boolean(name: &str, value: &str) -> Result<bool> {
    match value.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "1" => Ok(true),
        "false" | "no" | "off" | "0" => Ok(false),
        _ => bail!("{name} is true or false, not `{value}`"),
    }
}

pub(super) fn port(name: &str, value: &str) -> Result<u16> {
    match value.parse::<u16>() {
        Ok(port) if port > 0 => Ok(port),
        _ => bail!("{name} is a port from 1 to 65535, not `{value}`"),
    }
}
