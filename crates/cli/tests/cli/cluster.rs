//! A node, and the tools that talk to it.

use crate::node::process::Node;
use crate::program::{Ran, TestDirectory};

pub(crate) struct Cluster {
    pub(crate) directory: TestDirectory,
    pub(crate) node: Node,
}

/// Starts the node of a file.
pub(crate) fn start_node(directory: &TestDirectory, file: &str) -> Node {
    Node::start_as(directory.command(&format!("server start {file}")))
}

pub(crate) fn tool(directory: &TestDirectory, node: &Node, tool: &str, arguments: &str) -> String {
    let ran = directory.klamm(&format!("{tool} --bootstrap-server {} {arguments}", node.address));
    assert_eq!(ran.code, Some(0), "{ran:?}");
    ran.out
}

/// Starts another broker in the cluster of a node that has its data in `klamm-data`.
pub(crate) fn start_broker(
    directory: &TestDirectory,
    first: &Node,
    id: i32,
    properties: &str,
) -> Node {
    let file = format!("{id}.properties");
    let controller = first.controller_address;
    directory.write(
        &file,
        &format!(
            "{properties}process.roles=broker\nnode.id={id}\nlog.dirs=data-{id}\n\
             listeners=PLAINTEXT://127.0.0.1:0\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.bootstrap.servers={controller}\n"
        ),
    );
    let meta = directory.read("klamm-data/meta.properties");
    let cluster_id = meta.lines().find_map(|line| line.strip_prefix("cluster.id=")).unwrap();
    let format = "storage format --no-initial-controllers";
    directory.klamm(&format!("{format} --cluster-id {cluster_id} --config {file}")).succeeded();
    start_node(directory, &file)
}

impl Cluster {
    pub(crate) fn start(name: &str) -> Self {
        let directory = TestDirectory::new(name, "unused");
        let node = Node::start(&directory, &[]);
        Self { directory, node }
    }

    /// Runs a tool by the name that Kafka's has, with these further arguments.
    pub(crate) fn run(&self, tool: &str, arguments: &str) -> Ran {
        let arguments = self.with_address(arguments);
        self.directory.linked(&format!("kafka-{tool}.sh"), &arguments)
    }

    /// The tool prints this.
    pub(crate) fn expect(&self, tool: &str, arguments: &str, expected: &str) {
        assert_eq!(self.run(tool, arguments).succeeded(), expected);
    }

    /// Creates a topic; the arguments say more about it.
    pub(crate) fn create(&self, topic: &str, arguments: &str) {
        let create = format!("--create --topic {topic} {arguments}");
        self.expect("topics", &create, &format!("Created topic {topic}.\n"));
    }

    /// Creates a topic with this many partitions, and as many records in the first of them.
    pub(crate) fn fill(&self, topic: &str, partition_count: usize, record_count: usize) {
        self.create(topic, &format!("--partitions {partition_count}"));
        if record_count > 0 {
            let test = format!(
                "--topic {topic} --num-records {record_count} --payload-monotonic --throughput -1"
            );
            let sent = format!("{record_count} records sent, ");
            let out = self.run("producer-perf-test", &test).succeeded();
            assert!(out.starts_with(&sent), "{out}");
        }
    }

    /// The arguments behind those that say where the node is.
    pub(crate) fn with_address(&self, arguments: &str) -> String {
        format!("--bootstrap-server {} {arguments}", self.node.address)
    }
}
