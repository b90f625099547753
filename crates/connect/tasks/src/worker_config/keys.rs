//! The keys of a worker, with Kafka's types and defaults.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType as Type, ConfigValue};

use super::WorkerMode;

/// Prefixes of the keys that are passed on to clients, plugins and topics.
pub(super) const PREFIXES: &[&str] = &[
    "admin.",
    "config.providers.",
    "config.storage.",
    "connector.client.config.override.",
    "consumer.",
    "header.converter.",
    "key.converter.",
    "listeners.https.",
    "metrics.context.",
    "offset.storage.",
    "producer.",
    "status.storage.",
    "value.converter.",
];

/// Keys that the worker's clients parse and check themselves.
pub(super) const CLIENT_KEYS: &str = "
    client.dns.lookup client.rack compression.type connections.max.idle.ms default.api.timeout.ms
    isolation.level max.request.size metadata.max.age.ms metadata.recovery.rebootstrap.trigger.ms
    metadata.recovery.strategy receive.buffer.bytes reconnect.backoff.max.ms reconnect.backoff.ms
    sasl.client.callback.handler.class sasl.jaas.config sasl.kerberos.kinit.cmd
    sasl.kerberos.min.time.before.relogin sasl.kerberos.service.name
    sasl.kerberos.ticket.renew.jitter sasl.kerberos.ticket.renew.window.factor
    sasl.login.callback.handler.class sasl.login.class sasl.login.connect.timeout.ms
    sasl.login.read.timeout.ms sasl.login.refresh.buffer.seconds
    sasl.login.refresh.min.period.seconds sasl.login.refresh.window.factor
    sasl.login.refresh.window.jitter sasl.login.retry.backoff.max.ms sasl.login.retry.backoff.ms
    sasl.mechanism sasl.oauthbearer.allow.unverified.audience
    sasl.oauthbearer.allow.unverified.issuer sasl.oauthbearer.assertion.algorithm
    sasl.oauthbearer.assertion.claim.aud sasl.oauthbearer.assertion.claim.exp.seconds
    sasl.oauthbearer.assertion.claim.iss sasl.oauthbearer.assertion.claim.jti.include
    sasl.oauthbearer.assertion.claim.nbf.seconds sasl.oauthbearer.assertion.claim.sub
    sasl.oauthbearer.assertion.file sasl.oauthbearer.assertion.private.key.file
    sasl.oauthbearer.assertion.private.key.passphrase sasl.oauthbearer.assertion.template.file
    sasl.oauthbearer.client.credentials.client.id sasl.oauthbearer.client.credentials.client.secret
    sasl.oauthbearer.clock.skew.seconds sasl.oauthbearer.expected.audience
    sasl.oauthbearer.expected.issuer sasl.oauthbearer.header.urlencode
    sasl.oauthbearer.jwks.endpoint.refresh.ms sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms
    sasl.oauthbearer.jwks.endpoint.retry.backoff.ms sasl.oauthbearer.jwks.endpoint.url
    sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.jwt.validator.class sasl.oauthbearer.scope
    sasl.oauthbearer.scope.claim.name sasl.oauthbearer.sub.claim.name
    sasl.oauthbearer.token.endpoint.url security.protocol send.buffer.bytes
    socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms ssl.cipher.suites
    ssl.enabled.protocols ssl.endpoint.identification.algorithm ssl.engine.factory.class
    ssl.key.password ssl.keymanager.algorithm ssl.keystore.certificate.chain ssl.keystore.key
    ssl.keystore.location ssl.keystore.password ssl.keystore.type ssl.protocol ssl.provider
    ssl.secure.random.implementation ssl.trustmanager.algorithm ssl.truststore.certificates
    ssl.truststore.location ssl.truststore.password ssl.truststore.type";

pub(super) fn definition(mode: WorkerMode) -> ConfigDef {
    let keys = [tasks_keys(), storage_keys(), group_keys(), rest_keys(), host_keys(), klamm_keys()];
    ConfigDef::new(keys.into_iter().flatten().map(|key| {
        let is_required = match &*key.name {
            "bootstrap.servers" | "key.converter" | "value.converter" => true,
            "offset.storage.file.filename" => mode == WorkerMode::Standalone,
            "group.id"
            | "config.storage.topic"
            | "status.storage.topic"
            | "offset.storage.topic" => mode == WorkerMode::Distributed,
            _ => false,
        };
        if is_required { key.required().validator(not_empty) } else { key }
    }))
}

fn tasks_keys() -> Vec<ConfigKey> {
    vec![
        ConfigKey::new("bootstrap.servers", Type::List, "Addresses of the Kafka cluster."),
        ConfigKey::new("key.converter", Type::Class, "Default converter for keys."),
        ConfigKey::new("value.converter", Type::Class, "Default converter for values."),
        ConfigKey::new("header.converter", Type::Class, "Default converter for headers.")
            .default("org.apache.kafka.connect.storage.SimpleHeaderConverter"),
        ConfigKey::new("key.converter.plugin.version", Type::String, "Key converter version."),
        ConfigKey::new("value.converter.plugin.version", Type::String, "Value converter version."),
        ConfigKey::new(
            "header.converter.plugin.version",
            Type::String,
            "Version of the header converter.",
        ),
        ConfigKey::new("config.providers", Type::List, "Names of the config providers.")
            .default(""),
        ConfigKey::new(
            "connector.client.config.override.policy",
            Type::String,
            "Allowed client overrides.",
        )
        .default("All"),
        ConfigKey::new(
            "exactly.once.source.support",
            Type::String,
            "Whether sources use transactions.",
        )
        .default("disabled")
        .one_of(&["disabled", "preparing", "enabled"]),
        ConfigKey::new("offset.flush.interval.ms", Type::Long, "Interval of offset commits.")
            .default("60000"),
        ConfigKey::new("offset.flush.timeout.ms", Type::Long, "Timeout of an offset commit.")
            .default("5000"),
        ConfigKey::new("plugin.discovery", Type::String, "How a JVM finds plugins.")
            .default("hybrid_warn")
            .one_of(&["only_scan", "service_load", "hybrid_warn", "hybrid_fail"]),
        ConfigKey::new("plugin.path", Type::List, "Directories of Java plugins."),
        ConfigKey::new("task.shutdown.graceful.timeout.ms", Type::Long, "Time for a task to stop.")
            .default("5000"),
        ConfigKey::new("topic.creation.enable", Type::Boolean, "Whether sources create topics.")
            .default("true"),
        ConfigKey::new("topic.tracking.enable", Type::Boolean, "Whether used topics are recorded.")
            .default("true"),
        ConfigKey::new("topic.tracking.allow.reset", Type::Boolean, "Whether they can be reset.")
            .default("true"),
        ConfigKey::new("metric.reporters", Type::List, "Metrics reporters of a JVM.")
            .default("org.apache.kafka.common.metrics.JmxReporter"),
        ConfigKey::new("metrics.num.samples", Type::Int, "Number of windows in a rate.")
            .default("2")
            .at_least(1),
        ConfigKey::new("metrics.recording.level", Type::String, "Detail of a JVM's metrics.")
            .default("INFO")
            .one_of(&["INFO", "DEBUG"]),
        ConfigKey::new("metrics.sample.window.ms", Type::Long, "Length of a window of a rate.")
            .default("30000")
            .at_least(0),
    ]
}

fn storage_keys() -> Vec<ConfigKey> {
    let replicas = |name: &'static str, documentation| {
        ConfigKey::new(name, Type::Short, documentation).default("3").validator(positive_or_default)
    };
    vec![
        ConfigKey::new("config.storage.topic", Type::String, "Topic of configurations."),
        replicas("config.storage.replication.factor", "Replicas of the config topic."),
        ConfigKey::new("status.storage.topic", Type::String, "Topic of statuses."),
        ConfigKey::new("status.storage.partitions", Type::Int, "Partitions of the status topic.")
            .default("5")
            .validator(positive_or_default),
        replicas("status.storage.replication.factor", "Replicas of the status topic."),
        ConfigKey::new("offset.storage.topic", Type::String, "Topic of source offsets."),
        ConfigKey::new("offset.storage.partitions", Type::Int, "Partitions of an offsets topic.")
            .default("25")
            .validator(positive_or_default),
        replicas("offset.storage.replication.factor", "Replicas of an offsets topic."),
        ConfigKey::new(
            "offset.storage.file.filename",
            Type::String,
            "Offsets file of a standalone worker.",
        ),
    ]
}

fn group_keys() -> Vec<ConfigKey> {
    vec![
        ConfigKey::new("group.id", Type::String, "Name of the Connect cluster."),
        ConfigKey::new("client.id", Type::String, "Part of the worker's client ids.").default(""),
        ConfigKey::new("connect.protocol", Type::String, "Newest rebalance protocol to offer.")
            .default("sessioned")
            .one_of(&["eager", "compatible", "sessioned"]),
        ConfigKey::new("session.timeout.ms", Type::Int, "Time until a silent worker is removed.")
            .default("10000"),
        ConfigKey::new("heartbeat.interval.ms", Type::Int, "Interval of heartbeats.")
            .default("3000"),
        ConfigKey::new("rebalance.timeout.ms", Type::Int, "Time for workers to rejoin.")
            .default("60000"),
        ConfigKey::new("request.timeout.ms", Type::Int, "Timeout of a request to Kafka.")
            .default("40000")
            .at_least(0),
        ConfigKey::new("retry.backoff.ms", Type::Long, "First backoff of a request.")
            .default("100")
            .at_least(0),
        ConfigKey::new("retry.backoff.max.ms", Type::Long, "Longest backoff of a request.")
            .default("1000")
            .at_least(0),
        ConfigKey::new(
            "scheduled.rebalance.max.delay.ms",
            Type::Int,
            "Time for a lost worker to return.",
        )
        .default("300000")
        .at_least(0),
        ConfigKey::new(
            "worker.sync.timeout.ms",
            Type::Int,
            "Timeout for reading the config topic.",
        )
        .default("3000"),
        ConfigKey::new("worker.unsync.backoff.ms", Type::Int, "Backoff after that timeout.")
            .default("300000"),
        ConfigKey::new(
            "inter.worker.key.generation.algorithm",
            Type::String,
            "Algorithm of session keys.",
        )
        .default("HmacSHA256"),
        ConfigKey::new("inter.worker.key.size", Type::Int, "Size of a session key in bits."),
        ConfigKey::new("inter.worker.key.ttl.ms", Type::Int, "Lifetime of a session key.")
            .default("3600000")
            .at_least(0),
        ConfigKey::new(
            "inter.worker.signature.algorithm",
            Type::String,
            "Algorithm for signing requests.",
        )
        .default("HmacSHA256"),
        ConfigKey::new(
            "inter.worker.verification.algorithms",
            Type::List,
            "Accepted signature algorithms.",
        )
        .default("HmacSHA256"),
    ]
}

fn rest_keys() -> Vec<ConfigKey> {
    vec![
        ConfigKey::new("listeners", Type::List, "URLs of the REST API.").default("http://:8083"),
        ConfigKey::new("admin.listeners", Type::List, "URLs of the admin endpoints."),
        ConfigKey::new("klamm.rest.allowed.hosts", Type::List, "Names in the Host header."),
        ConfigKey::new("klamm.rest.password.file", Type::String, "Users of the REST API."),
        ConfigKey::new("klamm.rest.peer.credentials", Type::Password, "Login at Java workers."),
        ConfigKey::new("klamm.metrics.listener", Type::String, "Address of the metrics."),
        ConfigKey::new(
            "access.control.allow.methods",
            Type::String,
            "Methods of cross-origin requests.",
        )
        .default(""),
        ConfigKey::new("access.control.allow.origin", Type::String, "Allowed origins of requests.")
            .default(""),
        ConfigKey::new("response.http.headers.config", Type::String, "Rules for response headers.")
            .default(""),
        ConfigKey::new("rest.advertised.host.name", Type::String, "Host that other workers use."),
        ConfigKey::new(
            "rest.advertised.listener",
            Type::String,
            "Protocol that other workers use.",
        ),
        ConfigKey::new("rest.advertised.port", Type::Int, "Port that other workers use."),
        ConfigKey::new("rest.extension.classes", Type::List, "REST extensions.").default(""),
        ConfigKey::new("ssl.client.auth", Type::String, "Whether REST clients need a certificate.")
            .default("none")
            .one_of(&["required", "requested", "none"]),
    ]
}

/// Klamm's keys for child processes.
fn host_keys() -> Vec<ConfigKey> {
    vec![
        ConfigKey::new("klamm.host.isolation", Type::String, "What has its own child process.")
            .default("plugin")
            .one_of(&["plugin", "connector"]),
        ConfigKey::new("klamm.host.idle.timeout.ms", Type::Long, "Lifetime of an unused child.")
            .default("30000")
            .at_least(0),
        ConfigKey::new("klamm.java.home", Type::String, "Installation of Java."),
        ConfigKey::new("klamm.java.kafka.home", Type::String, "Installation of Apache Kafka."),
        ConfigKey::new("klamm.java.heap.opts", Type::String, "Heap options of each JVM."),
    ]
}

/// Keys that Kafka does not have.
fn klamm_keys() -> Vec<ConfigKey> {
    vec![
        ConfigKey::new("klamm.auto.restart.enable", Type::Boolean, "Whether failed tasks restart.")
            .default("true"),
        ConfigKey::new("klamm.auto.restart.backoff.ms", Type::Long, "First restart backoff.")
            .default("1000")
            .at_least(1),
        ConfigKey::new("klamm.auto.restart.backoff.max.ms", Type::Long, "Longest restart backoff.")
            .default("300000")
            .at_least(1),
        ConfigKey::new("klamm.file.allowed.paths", Type::List, "Paths of the file connectors.")
            .validator(absolute_paths_or_none),
        ConfigKey::new("klamm.worker.file", Type::String, "The file of this configuration."),
    ]
}

fn absolute_paths_or_none(value: &ConfigValue) -> Result<(), String> {
    let is_absolute = |path: &String| path.starts_with('/');
    match value {
        ConfigValue::List(items) if *items == ["none"] => Ok(()),
        ConfigValue::List(items) if !items.is_empty() && items.iter().all(is_absolute) => Ok(()),
        _ => Err("Expected absolute paths, or none".into()),
    }
}

fn not_empty(value: &ConfigValue) -> Result<(), String> {
    match value {
        ConfigValue::String(text) if text.is_empty() => Err("String must be non-empty".into()),
        ConfigValue::List(items) if items.is_empty() => Err("List must be non-empty".into()),
        _ => Ok(()),
    }
}

pub(crate) fn positive_or_default(value: &ConfigValue) -> Result<(), String> {
    match value {
        ConfigValue::Integer(-1 | 1..) => Ok(()),
        _ => Err("Value must be positive, or -1 to use the broker's default".into()),
    }
}
