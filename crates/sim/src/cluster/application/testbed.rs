//! A running simulated cluster with clients and hosts, for the seeded runs and for scripted tests.

use super::host::Host;
use crate::clients::library;
use crate::cluster::machines::Machines;
use crate::cluster::{Cluster, address, recovery, run};
use crate::simulation::Outcome;
use client::admin::{ConfigOp, ConfigResource, NewTopic};
use client::{
    Admin, Consumer, ConsumerRecord, Producer, Properties, ShareConsumer, TopicPartition,
};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;
use streams::{BoxError, Streams};
use tokio::time::{sleep, timeout};

/// Outlasts every fault, and bounds a run that hangs.
const RUN_MAX: Duration = Duration::from_mins(45);
/// Many round trips of a network without faults.
const PROPAGATION: Duration = Duration::from_millis(200);
/// The address of the clients of [`Testbed::client_of`].
pub(super) const READER: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 3, 1));

/// Three brokers, with the ids 1 to 3.
pub struct Testbed<'a> {
    pub(super) cluster: &'a mut Cluster,
    client: client::Cluster,
}

/// Runs a script in virtual time. Its error is a violation of `progress`.
pub fn run_testbed(
    seed: u64,
    script: impl AsyncFnOnce(Testbed<'_>) -> Result<(), BoxError>,
) -> Outcome {
    run_prepared_testbed(seed, |_| {}, script)
}

/// As [`run_testbed`], with machines that are prepared before the nodes start.
pub(super) fn run_prepared_testbed(
    seed: u64,
    prepare: impl FnOnce(&mut Machines),
    script: impl AsyncFnOnce(Testbed<'_>) -> Result<(), BoxError>,
) -> Outcome {
    run(seed, "", async |cluster| {
        prepare(&mut cluster.machines);
        cluster.start_nodes().await?;
        let client = library::cluster(&cluster.parts, "testbed", &cluster.parts.random("testbed"));
        let ended = timeout(RUN_MAX, script(Testbed { cluster, client })).await;
        ended.map_err(|_| "the run does not end")?.map_err(|error| error.to_string())
    })
}

impl Testbed<'_> {
    /// The records that a consumer can read now.
    pub async fn read(consumer: &mut Consumer) -> client::Result<Vec<ConsumerRecord>> {
        let mut records = Vec::new();
        loop {
            let polled = consumer.poll(PROPAGATION).await?;
            if polled.is_empty() {
                return Ok(records);
            }
            records.extend(polled);
        }
    }

    pub fn kill_broker(&mut self, id: i32) {
        self.cluster.machines.kill(id);
    }

    /// Holds the traffic between a broker and the other nodes, or releases it. Clients reach it.
    pub fn set_cut_off(&self, id: i32, is_cut_off: bool) {
        let network = &self.cluster.parts.network;
        for other in self.cluster.layout.nodes().into_iter().filter(|it| *it != id) {
            for (from, to) in [(address(id), address(other)), (address(other), address(id))] {
                if is_cut_off { network.hold(from, to) } else { network.release(from, to) }
            }
        }
    }

    pub fn start_broker(&mut self, id: i32) {
        self.cluster.machines.start(id);
    }

    /// Starts the killed brokers, and waits until all replicas are in sync.
    pub async fn restart_brokers(&mut self) -> Result<(), BoxError> {
        Ok(self.cluster.start_nodes().await?)
    }

    /// A host without a running instance. Each host needs its own number.
    pub fn host(
        &self,
        number: u8,
        properties: &[(&str, &str)],
        application: impl Fn() -> Streams + 'static,
    ) -> Host {
        Host::new(&self.cluster.parts, number, properties, Box::new(application))
    }

    /// Creates topics, and waits until the brokers know them.
    pub async fn create_topics(&self, topics: &[NewTopic]) -> Result<(), BoxError> {
        self.admin()?.create_topics(topics).await.into_values().collect::<client::Result<()>>()?;
        sleep(PROPAGATION).await;
        Ok(recovery::wait_for_replicas(&self.cluster.parts).await?)
    }

    pub(super) async fn configure_group(
        &self,
        id: &str,
        configs: &[(&str, &str)],
    ) -> client::Result<()> {
        let operations = configs.iter().map(|(name, value)| ConfigOp::set(*name, *value));
        let changes = [(ConfigResource::group(id), operations.collect())];
        self.admin()?.incremental_alter_configs(&changes).await.into_values().collect()
    }

    /// A further client, which bootstraps from one broker.
    pub fn client_of(&self, server: &str) -> client::Result<client::Cluster> {
        let parts = self.cluster.parts.clone();
        let transport = Arc::new(parts.network.node("reader", READER));
        client::Cluster::builder(server).environment(transport, move || parts.wall_ms(), 0).build()
    }

    pub fn admin(&self) -> client::Result<Admin> {
        Admin::new(&self.client)
    }

    /// An idempotent producer whose records never time out.
    pub fn producer(&self) -> client::Result<Producer> {
        Producer::builder(&self.client).delivery_timeout(RUN_MAX).max_block(RUN_MAX).build()
    }

    /// A member of a share group that locks at most `limit` records at once.
    pub fn share_consumer(
        &self,
        group: &str,
        topic: &str,
        limit: usize,
    ) -> client::Result<ShareConsumer> {
        ShareConsumer::builder(&self.client).group_id(group).record_limit(limit).subscribe([topic])
    }

    /// A `read_committed` consumer at the start of these topics.
    pub fn consumer(&self, topics: &[&str], partition_count: i32) -> client::Result<Consumer> {
        let properties = [("isolation.level", "read_committed"), ("auto.offset.reset", "earliest")];
        let mut consumer = Consumer::new(&self.client, &Properties::from_iter(properties))?;
        let partitions = |topic| (0..partition_count).map(move |it| TopicPartition::new(topic, it));
        consumer.assign(topics.iter().copied().flat_map(partitions))?;
        Ok(consumer)
    }
}
