//! The properties that all clients have in common, except for security.

use std::time::Duration;

use net::transport::Address;
use net::transport::tcp::TcpOptions;
use protocol::Backoff;
use protocol::address::{Brackets, split_host_port};

use crate::properties::{Properties, PropertyError, invalid};

pub(super) const SERVERS: &str = "bootstrap.servers";
pub(super) const CONTROLLERS: &str = "bootstrap.controllers";

/// The default of `request.timeout.ms`.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Timeouts are cut to this, so that adding one to an instant cannot overflow.
pub(super) const TIMEOUT_MAX: Duration = Duration::from_millis(i32::MAX as u64);

/// Properties of Kafka's clients that are accepted and have no effect on connections: they name
/// Java classes, or tune something that does not exist here.
const WITHOUT_EFFECT: [&str; 13] = [
    "auto.include.jmx.reporter",
    "client.dns.lookup",
    "confluent.monitoring.interceptor.bootstrap.servers",
    "key.deserializer",
    "key.serializer",
    "metadata.recovery.rebootstrap.trigger.ms",
    "metric.reporters",
    "metrics.num.samples",
    "metrics.recording.level",
    "metrics.sample.window.ms",
    "socket.connection.setup.timeout.max.ms",
    "value.deserializer",
    "value.serializer",
];

pub(super) struct Settings {
    /// At least one address.
    pub(super) bootstrap: Vec<Address>,
    pub(super) is_controllers: bool,
    pub(super) client_id: String,
    pub(super) request_timeout: Duration,
    pub(super) connect_timeout: Duration,
    pub(super) reconnect_backoff: Backoff,
    /// None keeps idle connections open.
    pub(super) idle_timeout: Option<Duration>,
    pub(super) metadata_max_age: Duration,
    /// Whether the bootstrap addresses are used again when no known node responds (KIP-899).
    pub(super) rebootstraps: bool,
    pub(super) sockets: TcpOptions,
}

impl Settings {
    /// `bootstrap` replaces the properties `bootstrap.servers` and `bootstrap.controllers`.
    pub(super) fn read(
        bootstrap: &str,
        is_controllers: bool,
        properties: &Properties,
    ) -> Result<Self, PropertyError> {
        for name in WITHOUT_EFFECT.into_iter().chain([SERVERS, CONTROLLERS]) {
            properties.get(name);
        }
        // Only consumers apply it, but tools pass it to all their clients.
        properties.boolean("allow.auto.create.topics")?;
        let addresses = parse(if is_controllers { CONTROLLERS } else { SERVERS }, bootstrap)?;
        if addresses.is_empty() {
            return Err(PropertyError::Unresolvable);
        }
        let timeout = |name, default_ms| {
            properties.milliseconds_or(name, default_ms).map(|given| given.min(TIMEOUT_MAX))
        };
        let request_timeout = timeout("request.timeout.ms", REQUEST_TIMEOUT.as_millis() as u64)?;
        let connect_timeout = timeout("socket.connection.setup.timeout.ms", 10_000)?;
        let idle_ms = properties.number::<i64>("connections.max.idle.ms")?.unwrap_or(540_000);
        let idle_timeout = u64::try_from(idle_ms).ok().map(|ms| Duration::from_millis(ms.max(1)));
        Ok(Self {
            bootstrap: addresses,
            is_controllers,
            client_id: properties.get("client.id").unwrap_or(super::SOFTWARE_NAME).to_owned(),
            request_timeout,
            connect_timeout: connect_timeout.min(request_timeout),
            // As in Kafka, a backoff that is set without a maximum is constant.
            reconnect_backoff: Backoff::new(
                timeout("reconnect.backoff.ms", 50)?,
                match properties.get("reconnect.backoff.max.ms") {
                    Some(_) => timeout("reconnect.backoff.max.ms", 1_000)?,
                    None => timeout("reconnect.backoff.ms", 1_000)?,
                },
            ),
            idle_timeout: idle_timeout.filter(|timeout| *timeout <= TIMEOUT_MAX),
            metadata_max_age: timeout("metadata.max.age.ms", 300_000)?,
            rebootstraps: rebootstraps(properties)?,
            sockets: TcpOptions {
                send_buffer_bytes: buffer_bytes(properties, "send.buffer.bytes")?,
                receive_buffer_bytes: buffer_bytes(properties, "receive.buffer.bytes")?,
                listen_backlog_size: None,
            },
        })
    }
}

/// Parses a list such as `a:9092,[::1]:9092`. A prefix such as `PLAINTEXT://` is ignored, as in
/// Kafka's clients.
///
/// # Errors
/// When an element is not a host and a port.
pub fn parse_addresses(bootstrap_servers: &str) -> Result<Vec<Address>, PropertyError> {
    parse(SERVERS, bootstrap_servers)
}

fn parse(name: &'static str, list: &str) -> Result<Vec<Address>, PropertyError> {
    let elements = list.split(',').map(str::trim);
    let bare = elements.map(|it| it.split_once("://").map_or(it, |(_, address)| address));
    let addresses = bare.filter(|element| !element.is_empty()).map(|element| {
        let reason = "Value must be HOST:PORT, an IPv6 address in brackets";
        parse_address(element).ok_or_else(|| invalid(name, element, reason))
    });
    addresses.collect()
}

fn parse_address(text: &str) -> Option<Address> {
    let (host, port, brackets) = split_host_port(text);
    let is_valid = !host.is_empty() && (brackets == Brackets::Paired || !host.contains(':'));
    is_valid.then_some(Address::new(host, port?.parse().ok()?))
}

fn rebootstraps(properties: &Properties) -> Result<bool, PropertyError> {
    let name = "metadata.recovery.strategy";
    match properties.get(name).map(str::trim) {
        None => Ok(true),
        Some(value) if value.eq_ignore_ascii_case("rebootstrap") => Ok(true),
        Some(value) if value.eq_ignore_ascii_case("none") => Ok(false),
        Some(value) => Err(invalid(name, value, "String must be one of: REBOOTSTRAP, NONE")),
    }
}

/// The size of a socket's buffer; none leaves it to the operating system, as -1 does in Kafka.
fn buffer_bytes(properties: &Properties, name: &'static str) -> Result<Option<u32>, PropertyError> {
    match properties.number::<i32>(name)? {
        Some(bytes @ ..-1) => Err(invalid(name, &bytes.to_string(), "Value must be at least -1")),
        bytes => Ok(bytes.and_then(|bytes| u32::try_from(bytes).ok())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_address_is_rejected() {
        let expected = [Address::new("a", 9092), Address::new("::1", 9092)];
        assert_eq!(parse_addresses(" a:9092 , [::1]:9092,").unwrap(), expected);
        assert_eq!(parse_addresses("PLAINTEXT://a:9092,SASL_SSL://[::1]:9092").unwrap(), expected);
        for bad in ["a", "a:", "SSL://a", ":1", "[]:1", "a:65536", "a:-1", "::1", "a:1,b", "a:x"] {
            assert!(parse_addresses(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_reconnect_backoff_without_a_maximum_is_constant() {
        let max_ms = |pairs: &[(&str, &str)]| {
            let settings = Settings::read("a:1", false, &pairs.iter().copied().collect());
            settings.unwrap().reconnect_backoff.max.as_millis()
        };
        let (initial, max) = (("reconnect.backoff.ms", "10"), ("reconnect.backoff.max.ms", "20"));
        assert_eq!([max_ms(&[]), max_ms(&[initial]), max_ms(&[initial, max])], [1_000, 10, 20]);
    }

    #[test]
    fn an_invalid_value_is_rejected_with_the_name_of_its_property() {
        for (name, value) in [
            ("send.buffer.bytes", "-2"),
            ("request.timeout.ms", "-1"),
            ("metadata.recovery.strategy", "retry"),
            ("allow.auto.create.topics", "yes"),
        ] {
            let error = Settings::read("a:1", false, &Properties::from_iter([(name, value)])).err();
            assert!(error.unwrap().to_string().contains(name), "{name}");
        }
    }
}
