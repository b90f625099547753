//! Finds the host name for listeners that have no host. As in Kafka, they advertise the machine's
//! canonical name, because other pods of a StatefulSet cannot resolve the short name.
//!
//! Unlike in Kafka, the short name is kept if `/etc/hosts` makes it an alias of `localhost`.

use std::time::Duration;

use config::ListenersConfig;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(30);

/// The name to advertise. `lookup` blocks, and is called only if a listener needs the name.
pub(super) async fn advertised(
    listeners: &ListenersConfig,
    host_name: String,
    lookup: fn(&str) -> Option<String>,
) -> String {
    let mut all = listeners.advertised.iter().chain(&listeners.controller_advertised);
    if all.all(|listener| listener.host.is_some()) {
        return host_name;
    }
    let short = host_name.clone();
    let canonical = timeout(LOOKUP_TIMEOUT, spawn_blocking(move || lookup(&short))).await;
    let canonical = canonical.ok().and_then(Result::ok).flatten();
    canonical.filter(|name| !name.starts_with("localhost")).unwrap_or(host_name)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use config::BrokerConfig;

    use super::*;

    #[tokio::test]
    async fn a_listener_without_a_host_advertises_the_canonical_name() {
        let mut listeners = BrokerConfig::standalone(Path::new("/data")).unwrap().listeners;
        let name = || "kafka-0".to_owned();
        let qualify = |name: &str| Some(format!("{name}.kafka.svc"));
        assert_eq!(advertised(&listeners, name(), qualify).await, name());
        listeners.advertised[0].host = None;
        assert_eq!(advertised(&listeners, name(), qualify).await, "kafka-0.kafka.svc");
        assert_eq!(advertised(&listeners, name(), |_| None).await, name());
        assert_eq!(advertised(&listeners, name(), |_| Some("localhost".to_owned())).await, name());
    }
}
