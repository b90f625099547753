//! Advice for the tools of Apache Kafka that tutorials use and that Klamm does not have.

/// Tools of older Kafka releases, which scripts call before a broker starts and after it stops.
pub(super) const ZOOKEEPER_TOOLS: [&str; 2] = ["zookeeper-server-start", "zookeeper-server-stop"];

pub(super) const WITHOUT_ZOOKEEPER: &str = "ZooKeeper is not needed: nodes keep the metadata of \
    the cluster themselves. `klamm server start` starts one. If another application needs \
    ZooKeeper, run `klamm zookeeper start`.";

/// Returns the advice for a tool or command of this name, with or without the prefix `kafka-`.
pub(super) fn pointer(name: &str) -> Option<String> {
    let name = name.strip_prefix("kafka-").unwrap_or(name);
    Some(match name.split('-').next()? {
        "zookeeper" if name == "zookeeper-shell" => "Use `klamm zookeeper shell`.".to_owned(),
        "zookeeper" if name != "zookeeper" => {
            format!("{WITHOUT_ZOOKEEPER} To inspect the metadata, use `klamm metadata-shell`.")
        }
        _ if name.contains("mirror") => "MirrorMaker is not part of Klamm. Run Apache Kafka's own \
             bin/connect-mirror-maker.sh with a Klamm broker as the bootstrap server."
            .to_owned(),
        "preferred" => "Use `kafka-leader-election --election-type preferred \
             --all-topic-partitions --bootstrap-server HOST:PORT`."
            .to_owned(),
        "connect" if name == "connect-plugin-path" => "Use Apache Kafka's own \
             bin/connect-plugin-path.sh. A worker lists its plugins at /connector-plugins."
            .to_owned(),
        "streams" if name == "streams" => "Kafka Streams is a library: use Apache Kafka's, or \
             klamm-streams for Rust. To reset an application, use `klamm \
             streams-application-reset`."
            .to_owned(),
        _ => return None,
    })
}
