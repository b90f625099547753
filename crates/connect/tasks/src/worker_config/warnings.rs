//! Warnings about a valid worker configuration that probably does not do what its author expects.

use protocol::nearest::nearest;

use super::{WorkerConfig, WorkerMode, keys};

/// Prefixes of the keys that older releases and container images have, and why they have no effect.
const IGNORED: [(&str, &str); 5] = [
    ("rest.port", "Kafka 3.0 has replaced it with listeners"),
    ("rest.host.name", "Kafka 3.0 has replaced it with listeners"),
    ("internal.key.converter", "internal topics always use JSON without schemas"),
    ("internal.value.converter", "internal topics always use JSON without schemas"),
    ("log4j.", "set log levels with KLAMM_LOG"),
];

/// Keys that a client needs, each with the part of `security.protocol` that uses it.
const SECURITY_KEYS: [(&str, &str); 4] = [
    ("security.protocol", ""),
    ("sasl.mechanism", "SASL"),
    ("sasl.jaas.config", "SASL"),
    ("ssl.truststore.location", "SSL"),
];

impl WorkerConfig {
    /// A sentence for each key that has no effect, and for each client without security settings.
    pub fn warnings(&self) -> Vec<String> {
        let definition = keys::definition(self.mode());
        let defined = definition.keys.iter().map(|key| &*key.name);
        let names: Vec<&str> = defined.chain(keys::CLIENT_KEYS.split_whitespace()).collect();
        let of_keys = self.originals().keys().filter_map(|key| key_warning(key, &names));
        let of_clients = ["producer", "consumer"].map(|client| self.security_warning(client));
        of_keys.chain(of_clients.into_iter().flatten()).chain(self.mode_warning()).collect()
    }

    fn security_warning(&self, client: &str) -> Option<String> {
        let protocol = self.originals().get(&format!("{client}.security.protocol"));
        let protocol = protocol.or(self.originals().get("security.protocol"))?.to_uppercase();
        let missing: Vec<_> = SECURITY_KEYS
            .iter()
            .filter(|(key, part)| self.is_set(key) && protocol.contains(part))
            .map(|(key, _)| format!("{client}.{key}"))
            .filter(|key| !self.is_set(key))
            .collect();
        (protocol.trim() != "PLAINTEXT" && !missing.is_empty()).then(|| {
            format!(
                "the {client}s of tasks do not inherit the worker's security settings; set {}, \
                 unless each connector has its own {client}.override.* keys",
                missing.join(", ")
            )
        })
    }

    fn mode_warning(&self) -> Option<String> {
        let key = "exactly.once.source.support";
        (self.mode() == WorkerMode::Standalone && self.string(key) != "disabled")
            .then(|| format!("{key} is ignored: only a distributed worker supports it"))
    }
}

fn key_warning(key: &str, names: &[&str]) -> Option<String> {
    if names.contains(&key) || keys::PREFIXES.iter().any(|prefix| key.starts_with(prefix)) {
        return None;
    }
    if let Some((_, reason)) = IGNORED.iter().find(|(prefix, _)| key.starts_with(prefix)) {
        return Some(format!("{key} is ignored: {reason}"));
    }
    let hint = nearest(key, names.iter()).map(|name| format!("; did you mean {name}?"));
    Some(format!("unknown worker configuration {key}{}", hint.unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::super::tests::distributed;

    #[test]
    fn a_key_without_effect_is_reported_with_its_replacement() {
        let config = distributed(&[("listener", ""), ("producer.acks", "1"), ("rest.port", "1")]);
        let expected = [
            "unknown worker configuration listener; did you mean listeners?",
            "rest.port is ignored: Kafka 3.0 has replaced it with listeners",
        ];
        assert_eq!(config.unwrap().warnings(), expected);
    }

    #[test]
    fn each_security_key_that_a_client_lacks_is_named() {
        let keys = [
            ("security.protocol", "SASL_SSL"),
            ("sasl.jaas.config", "a"),
            ("producer.security.protocol", "SSL"),
        ];
        let [warning] = &distributed(&keys).unwrap().warnings()[..] else { panic!("one warning") };
        let expected = "set consumer.security.protocol, consumer.sasl.jaas.config, unless";
        assert!(warning.contains(expected), "{warning}");
    }
}
