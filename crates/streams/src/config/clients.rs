//! The properties of an application's clients. Keys with the client's prefix override keys without
//! a prefix, which override the defaults of Streams.
//!
//! Difference from Kafka: the clients share their connections, so they cannot have different
//! connection properties, such as credentials.

use client::Properties;
use client::properties::librdkafka_hint;
use protocol::Collect;

use super::compatibility;
use super::values::{Pairs, Values, invalid, refused};
use crate::error::Result;

/// Keys of connections, besides those of [`is_security`].
const CONNECTION: &[&str] = &[
    "client.dns.lookup",
    "connections.max.idle.ms",
    "metadata.recovery.rebootstrap.trigger.ms",
    "metadata.recovery.strategy",
    "receive.buffer.bytes",
    "reconnect.backoff.max.ms",
    "reconnect.backoff.ms",
    "send.buffer.bytes",
    "socket.connection.setup.timeout.max.ms",
    "socket.connection.setup.timeout.ms",
];

/// Keys that every client has.
const EVERY_CLIENT: &[&str] = &[
    "enable.metrics.push",
    "metadata.max.age.ms",
    "request.timeout.ms",
    "retry.backoff.max.ms",
    "retry.backoff.ms",
];

const CONSUMER: &[&str] = &[
    "auto.offset.reset",
    "check.crcs",
    "client.rack",
    "default.api.timeout.ms",
    "exclude.internal.topics",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "group.instance.id",
    "heartbeat.interval.ms",
    "isolation.level",
    "max.partition.fetch.bytes",
    "max.poll.interval.ms",
    "max.poll.records",
    "session.timeout.ms",
];

const PRODUCER: &[&str] = &[
    "acks",
    "batch.size",
    "buffer.memory",
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.type",
    "compression.zstd.level",
    "delivery.timeout.ms",
    "enable.idempotence",
    "linger.ms",
    "max.block.ms",
    "max.in.flight.requests.per.connection",
    "max.request.size",
    "metadata.max.idle.ms",
    "partitioner.adaptive.partitioning.enable",
    "partitioner.availability.timeout.ms",
    "retries",
    "transaction.timeout.ms",
];

const ADMIN: &[&str] = &["default.api.timeout.ms", "retries"];

/// Keys of clients that Streams sets itself.
const CONTROLLED: &[&str] = &[
    "allow.auto.create.topics",
    "auto.commit.interval.ms",
    "client.id",
    "enable.auto.commit",
    "group.id",
    "group.protocol",
    "partition.assignment.strategy",
    "transactional.id",
];

/// Keys of clients that would change records or their partitions.
const UNSUPPORTED: &[&str] = &["interceptor.classes", "partitioner.class"];

/// The prefix of the keys of each layer, and its name in `security.protocol`.
const SECURITY_LAYERS: [(&str, &str); 2] = [("ssl.", "SSL"), ("sasl.", "SASL")];

/// The properties of each client. It has no `Debug`, because the values include secrets.
#[derive(Clone)]
pub(super) struct Clients {
    /// Includes the keys of the connections.
    pub(super) admin: Pairs,
    pub(super) main_consumer: Pairs,
    pub(super) restore_consumer: Pairs,
    pub(super) producer: Pairs,
}

impl Clients {
    pub(super) fn read(values: &mut Values, is_exactly_once: bool) -> Result<Self> {
        let is_client_key = |name: &str| {
            let lists = [EVERY_CLIENT, CONSUMER, PRODUCER, ADMIN, CONTROLLED, UNSUPPORTED];
            is_connection(name) || lists.iter().any(|list| list.contains(&name))
        };
        let mut common = Pairs::new();
        for (name, value) in
            Pairs::from_iter(values.unread.extract_if(.., |it, _| is_client_key(it)))
        {
            if is_configurable(values, "", &name, &value)? {
                common.insert(name, value);
            }
        }
        if common.get("bootstrap.servers").is_none_or(|servers| servers.trim().is_empty()) {
            return Err(refused("bootstrap.servers", "it is required"));
        }
        warn_of_unused_security(values, &common);
        let mut layers = Layers { values, common };
        // A fetch that takes longer than `request.timeout.ms` is repeated forever. With many
        // partitions, the consumer's default of 50 MiB would require almost 2 MB/s for each broker.
        let fetch = ("fetch.max.bytes", "8388608");
        let main = [fetch, ("max.poll.records", "1000"), ("auto.offset.reset", "earliest")];
        // A poll is one write to a store, and large writes restore faster.
        let restore = [fetch, ("max.poll.records", "10000"), ("enable.metrics.push", "false")];
        let mut clients = Self {
            admin: layers.client(ADMIN, "admin.")?,
            main_consumer: pairs(&main),
            restore_consumer: pairs(&restore),
            producer: pairs(&[("linger.ms", "100")]),
        };
        clients.producer.extend(layers.client(PRODUCER, "producer.")?);
        let consumer = layers.client(CONSUMER, "consumer.")?;
        clients.main_consumer.extend(consumer.clone());
        clients.restore_consumer.extend(consumer);
        clients.restore_consumer.extend(layers.prefixed(CONSUMER, "restore.consumer.")?);
        clients.restore_consumer.remove("group.instance.id");
        clients.main_consumer.extend(layers.prefixed(CONSUMER, "main.consumer.")?);
        clients.admin.extend(layers.common.into_iter().filter(|(name, _)| is_connection(name)));
        if is_exactly_once {
            clients.require_exactly_once(values)?;
        }
        Ok(clients)
    }

    fn require_exactly_once(&mut self, values: &mut Values) -> Result<()> {
        for (client, name, required) in [
            (&mut self.main_consumer, "isolation.level", "read_committed"),
            (&mut self.producer, "enable.idempotence", "true"),
        ] {
            let given = client.insert(name.to_owned(), required.to_owned());
            if given.is_some_and(|given| !given.eq_ignore_ascii_case(required)) {
                values.ignore(name, &format!("exactly_once_v2 requires {required}"));
            }
        }
        self.restore_consumer.insert("isolation.level".into(), "read_committed".into());
        // The transaction timeout limits the delivery instead.
        self.producer.entry("delivery.timeout.ms".into()).or_insert_with(|| i32::MAX.to_string());
        self.producer.entry("transaction.timeout.ms".into()).or_insert_with(|| "10000".into());
        let name = "max.in.flight.requests.per.connection";
        match self.producer.get(name) {
            Some(value) if value.parse().is_ok_and(|count: u64| count > 5) => {
                Err(invalid(name, value, "exactly_once_v2 allows at most 5"))
            }
            _ => Ok(()),
        }
    }
}

/// The keys of clients without a prefix, and the keys that are not read yet.
struct Layers<'a> {
    values: &'a mut Values,
    common: Pairs,
}

impl Layers<'_> {
    fn client(&mut self, keys: &[&str], prefix: &str) -> Result<Pairs> {
        let mut client = Pairs::new();
        let common = self.common.iter().filter(|(name, _)| has_key(keys, name));
        client.extend(common.map(|(name, value)| (name.clone(), value.trim().to_owned())));
        client.extend(self.prefixed(keys, prefix)?);
        Ok(client)
    }

    fn prefixed(&mut self, keys: &[&str], prefix: &str) -> Result<Pairs> {
        let mut client = Pairs::new();
        for (name, value) in self.values.prefixed(prefix) {
            let full_name = format!("{prefix}{name}");
            if has_key(keys, &name) {
                client.insert(name, value.trim().to_owned());
            } else if is_connection(&name) {
                let reason = format!("all clients share their connections; set {name}");
                match self.common.get(&name) {
                    Some(common) if *common == value => {}
                    _ if is_security(&name) => return Err(refused(&full_name, reason)),
                    _ => self.values.ignore(&full_name, &reason),
                }
            } else if is_configurable(self.values, prefix, &name, &value)? {
                // It is reported with the other unknown keys.
                self.values.unread.insert(full_name, value);
            }
        }
        Ok(client)
    }
}

pub(super) fn properties(pairs: &Pairs) -> Properties {
    pairs.iter().collect()
}

/// Warns about a key that Streams sets itself, and refuses a key that is not supported.
fn is_configurable(values: &mut Values, prefix: &str, name: &str, value: &str) -> Result<bool> {
    let full_name = format!("{prefix}{name}");
    if UNSUPPORTED.contains(&name) && !value.trim().is_empty() {
        return Err(invalid(&full_name, value, "a Java class cannot be loaded"));
    }
    if CONTROLLED.contains(&name) {
        values.ignore(&full_name, "Streams sets it");
    }
    Ok(!CONTROLLED.contains(&name) && !UNSUPPORTED.contains(&name))
}

/// Credentials and trust stores do not enable SASL or TLS by themselves.
fn warn_of_unused_security(values: &mut Values, common: &Pairs) {
    let protocol = common.get("security.protocol").map(|it| it.to_uppercase()).unwrap_or_default();
    for (prefix, layer) in SECURITY_LAYERS {
        for name in common.keys().filter(|it| it.starts_with(prefix) && !protocol.contains(layer)) {
            values.ignore(name, &format!("security.protocol does not use {layer}"));
        }
    }
}

/// A warning for each key of an enabled security layer that connecting has not read.
pub(crate) fn unread_security_warnings(cluster: &Properties) -> Vec<String> {
    let protocol = cluster.get("security.protocol").unwrap_or_default().to_uppercase();
    let is_enabled = |name: &&str| {
        SECURITY_LAYERS
            .iter()
            .any(|(prefix, layer)| name.starts_with(prefix) && protocol.contains(layer))
    };
    let warnings = cluster.unread().into_iter().filter(is_enabled).map(compatibility::warning);
    warnings.map(|it| format!("{it}, or the other security settings do not use it")).collect()
}

fn has_key(keys: &[&str], name: &str) -> bool {
    keys.contains(&name) || EVERY_CLIENT.contains(&name)
}

fn is_connection(name: &str) -> bool {
    is_security(name) || CONNECTION.contains(&name)
}

/// Whether a key decides which cluster is reached, and as which principal.
fn is_security(name: &str) -> bool {
    let has_prefix = name.starts_with("ssl.") || name.starts_with("sasl.");
    matches!(name, "bootstrap.servers" | "security.protocol" | "security.providers")
        || has_prefix && librdkafka_hint(name).is_none()
}

fn pairs(pairs: &[(&str, &str)]) -> Pairs {
    pairs.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect_map()
}
