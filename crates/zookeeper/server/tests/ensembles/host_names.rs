//! A server whose own host name does not have its address, as at the start of a pod.

use std::future::pending;
use std::sync::Arc;

use net::transport::memory::{MemoryFaults, MemoryNetwork, MemoryTransport};
use net::transport::{Address, Transport};
use storage::disk::simulated::SimulatedDisk;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use zookeeper::{Config, Environment, Error, Sources, ZooKeeper};

use crate::runner::{clock, has_logged, pass, simulate};

const OWN: [u8; 4] = [192, 0, 2, 1];
const STALE: [u8; 4] = [192, 0, 2, 2];

struct Pod {
    network: MemoryNetwork,
    transport: Arc<MemoryTransport>,
    disk: Arc<SimulatedDisk>,
    server: JoinHandle<Result<(), Error>>,
}

impl Pod {
    /// Starts server 1 on the host `pod`. The keys are separated by spaces.
    fn start(seed: u64, ip: [u8; 4], keys: &str) -> Self {
        let keys = format!(
            "dataDir=/data standaloneEnabled=false admin.enableServer=false \
             4lw.commands.whitelist=* {keys}"
        );
        let variables = &[("ZOO_CFG_EXTRA".to_owned(), keys)];
        let sources = Sources { file: None, overrides: &[], variables, read: &|_| Ok("1".into()) };
        let (config, _) = Config::load(&sources).unwrap();
        let network = MemoryNetwork::new(seed, MemoryFaults::default());
        let transport = Arc::new(network.node("pod", ip.into()));
        let disk = Arc::new(SimulatedDisk::new(seed));
        let environment = Environment {
            transport: transport.clone(),
            disk: disk.clone(),
            clock: clock(),
            seed,
            password_secret: security::Secret::new("simulated"),
            background: Handle::current(),
        };
        let server = async { ZooKeeper::bind(config, environment).await?.run(pending()).await };
        Self { network, transport, disk, server: net::spawn(server) }
    }

    /// The response to a four-letter word, ten seconds from now.
    async fn probe(&self, word: &str) -> String {
        pass(10_000).await;
        let mut connection = self.transport.connect(&Address::new("pod", 2181)).await.unwrap();
        connection.writer.write_all(word.as_bytes()).await.unwrap();
        let mut response = String::new();
        connection.reader.read_to_string(&mut response).await.unwrap();
        response
    }
}

#[test]
fn a_server_responds_to_probes_until_its_name_has_its_address() {
    simulate(1, async |seed| {
        let pod = Pod::start(seed, OWN, "server.1=zk:1:2");
        for ip in [STALE, OWN] {
            assert_eq!(pod.probe("ruok").await, "imok");
            assert!(pod.probe("srvr").await.contains("not currently serving"));
            pod.network.node("zk", ip.into());
        }
        assert!(pod.probe("srvr").await.contains("Mode: leader"));
        assert!(has_logged("listen on zk:1"));
    });
}

#[test]
fn a_loading_server_opens_its_second_port_once_its_name_has_its_address() {
    simulate(1, async |seed| {
        let pod = Pod::start(seed, OWN, "server.1=zk:1:2");
        pod.disk.stall();
        pass(2000).await;
        pod.network.node("zk", OWN.into());
        pass(2000).await;
        pod.transport.connect(&Address::new("zk", 2)).await.unwrap();
    });
}

#[test]
fn a_client_port_waits_for_the_same_name_and_zero_retries_are_unlimited() {
    simulate(1, async |seed| {
        let pod = Pod::start(seed, OWN, "server.1=zk:1:2;zk:2181 electionPortBindRetry=0");
        pass(200_000).await;
        pod.network.node("zk", OWN.into());
        assert!(pod.probe("srvr").await.contains("Mode: leader"));
    });
}

#[test]
fn a_wrong_address_ends_the_server() {
    simulate(1, async |seed| {
        for (keys, is_retried) in [
            ("server.1=192.0.2.2:1:2", false),
            ("server.1=pod:1:2181", false),
            ("server.1=pod:1:2;typo:3", false),
            ("server.1=typo:1:2", true),
        ] {
            let error = Pod::start(seed, OWN, keys).server.await.unwrap().unwrap_err();
            assert!(error.to_string().starts_with("listen on "), "{error}");
            assert_eq!(has_logged("retrying"), is_retried, "{keys}");
        }
    });
}

#[test]
fn a_name_with_a_loopback_address_causes_a_warning_if_a_peer_has_another_host() {
    simulate(1, async |seed| {
        for (peer, warns) in [("pod", false), ("other", true)] {
            let keys = format!("server.1=pod:1:2 server.2={peer}:3:4");
            Pod::start(seed, [127, 0, 1, 1], &keys).probe("ruok").await;
            assert_eq!(has_logged("pod resolves to 127.0.1.1"), warns);
        }
    });
}
