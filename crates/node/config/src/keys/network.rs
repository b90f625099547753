//! Listeners, sockets, requests and fetches.

use super::*;

pub(super) const NETWORK_KEYS: &[ConfigKey] = keys! {
    "advertised.listeners", List, Null, ListNotEmpty, ReadOnly, Used,
        "Addresses that clients and other brokers use to connect to this node. Defaults to \
         listeners.";
    "connection.failed.authentication.delay.ms", Int, Is("100"), AtLeast(0), ReadOnly, Used,
        "Delay before a connection is closed after a failed authentication.";
    "connections.max.idle.ms", Long, Is("600000"), Any, ReadOnly, Used,
        "Idle time after which a connection is closed. A negative value disables the timeout.";
    "controller.listener.names", List, Required, ListNotEmpty, ReadOnly, Used,
        "Names of the controller's listeners. A broker connects to the first.";
    "controller.socket.timeout.ms", Int, Is("30000"), Any, ReadOnly, WithoutMeaning(Removed),
        "Socket timeout for connections from the controller to brokers.";
    "delete.records.purgatory.purge.interval.requests", Int, Is("1"), Any, ReadOnly,
        WithoutMeaning(Internals),
        "Number of requests between purges of the DeleteRecords purgatory.";
    "fetch.max.bytes", Int, Is("57671680"), AtLeast(1024), ReadOnly, Used,
        "Maximum size of a fetch response. The first batch is returned even if it is larger.";
    "fetch.purgatory.purge.interval.requests", Int, Is("1000"), Any, ReadOnly,
        WithoutMeaning(Internals),
        "Number of requests between purges of the Fetch purgatory.";
    "inter.broker.listener.name", Text, Null, Any, ReadOnly, Used,
        "Listener for traffic between brokers. Defaults to the listener named by \
         security.inter.broker.protocol.";
    "klamm.listeners.bind.all", Boolean, Is("false"), Any, ReadOnly, Used,
        "Whether a node without listeners binds all interfaces even if it advertises only \
         localhost, as Kafka does. The container image sets it, so that published ports work.";
    "listener.security.protocol.map", Text,
        Is("SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT"), Any,
        PerBroker, Used,
        "Security protocol of each listener, as NAME:PROTOCOL pairs.";
    "listeners", List, Is("PLAINTEXT://:9092"), ListNotEmpty, PerBroker, Used,
        "Addresses that the node listens on, each as NAME://host:port. An empty host binds all \
         interfaces. If it is not set, a node that advertises only localhost binds only loopback.";
    "max.connection.creation.rate", Int, Is("2147483647"), AtLeast(0), ClusterWide, Used,
        "Maximum number of new connections per second.";
    "max.connections", Int, Is("2147483647"), AtLeast(0), ClusterWide, Used,
        "Maximum number of open connections.";
    "max.connections.per.ip", Int, Is("2147483647"), AtLeast(0), ClusterWide, Used,
        "Maximum number of open connections from one IP address.";
    "max.connections.per.ip.overrides", Text, Is(""), Any, ClusterWide, Used,
        "Overrides of max.connections.per.ip, as address:count pairs.";
    "max.incremental.fetch.session.cache.slots", Int, Is("1000"), AtLeast(0), ReadOnly, Used,
        "Maximum number of incremental fetch sessions.";
    "max.request.partition.size.limit", Int, Is("2000"), AtLeast(1), ReadOnly, Used,
        "Maximum number of partitions in one page of a paginated response.";
    "num.io.threads", Int, Is("8"), AtLeast(1), ClusterWide, WithoutMeaning(Internals),
        "Number of request handler threads.";
    "num.network.threads", Int, Is("3"), AtLeast(1), ClusterWide, WithoutMeaning(Internals),
        "Number of network threads per listener.";
    "producer.purgatory.purge.interval.requests", Int, Is("1000"), Any, ReadOnly,
        WithoutMeaning(Internals),
        "Number of requests between purges of the Produce purgatory.";
    "queued.max.request.bytes", Long, Is("-1"), Any, ReadOnly, Used,
        "Total size of queued requests at which the node stops reading from sockets; -1 means a \
         quarter of the memory.";
    "queued.max.requests", Int, Is("500"), AtLeast(1), ReadOnly, WithoutMeaning(Internals),
        "Number of queued requests at which the node stops reading from sockets.";
    "request.timeout.ms", Int, Is("30000"), Any, ReadOnly, Used,
        "Timeout for requests to other nodes.";
    "socket.connection.setup.timeout.max.ms", Long, Is("30000"), Any, ReadOnly, NotYet,
        "Upper bound of the connection timeout, which grows after repeated failures.";
    "socket.connection.setup.timeout.ms", Long, Is("10000"), Any, ReadOnly, NotYet,
        "Timeout for connecting to another node.";
    "socket.listen.backlog.size", Int, Is("50"), AtLeast(1), ReadOnly, Used,
        "Maximum number of connections waiting to be accepted. If unset, the operating system's \
         limit applies.";
    "socket.receive.buffer.bytes", Int, Is("-1"), Any, ReadOnly, Used,
        "Size of the socket receive buffer. If -1, the operating system chooses it. Kafka's \
         default is 102400.";
    "socket.request.max.bytes", Int, Is("104857600"), AtLeast(1), ReadOnly, Used,
        "Maximum size of a request.";
    "socket.send.buffer.bytes", Int, Is("-1"), Any, ReadOnly, Used,
        "Size of the socket send buffer. If -1, the operating system chooses it. Kafka's default \
         is 102400.";
};
