//! The metrics of clients under the names that Kafka's clients give them.

/// A metric with its value.
#[derive(Debug, Clone, PartialEq)]
pub struct Metric {
    /// Such as `producer-metrics`.
    pub group: &'static str,
    /// Such as `record-send-total`.
    pub name: &'static str,
    /// The topic that it is about, if it is about one.
    pub topic: Option<String>,
    /// Not a number where there is nothing to measure yet.
    pub value: f64,
}

/// The counts of a cluster's connections.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ConnectionMetrics {
    /// The connections that were opened so far.
    pub connections_created: u64,
    /// The connections that have closed so far.
    pub connections_closed: u64,
    /// The connections that are open.
    pub active_connections: u64,
}

impl Metric {
    pub(crate) const fn new(group: &'static str, name: &'static str, value: f64) -> Self {
        Self { group, name, topic: None, value }
    }

    /// Whether it counts from the start of the client on, so that it never sinks.
    pub fn is_total(&self) -> bool {
        self.name.ends_with("-total")
    }
}

/// The metrics of a client's connections, as metrics of `group`.
pub(crate) fn of_connections(group: &'static str, connections: ConnectionMetrics) -> Vec<Metric> {
    vec![
        Metric::new(group, "connection-count", connections.active_connections as f64),
        Metric::new(group, "connection-creation-total", connections.connections_created as f64),
        Metric::new(group, "connection-close-total", connections.connections_closed as f64),
    ]
}
