//! A node behind a DNS name: slow lookups, several addresses, and addresses of other nodes.

use super::*;
use net::connector::Connector;
use net::peer::{CurrentPeer, ExpectedNode};
use net::request_connection::RequestConnection;
use net::transport::memory::{MemoryFaults, MemoryNetwork};
use net::transport::{Binding, Connection};
use std::io::{self, ErrorKind};
use std::net::IpAddr;

const CLIENT: u8 = 100;

/// A client's transport on which every name resolves to the same machines.
#[derive(Debug)]
struct Dns {
    transport: MemoryTransport,
    machines: Mutex<Vec<u8>>,
    delay: Duration,
    timers: Timers,
}

struct Setup {
    network: MemoryNetwork,
    timers: Timers,
    dns: Arc<Dns>,
    peer: CurrentPeer,
}

impl Transport for Dns {
    fn bind<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Box<dyn Binding>>> {
        self.transport.bind(address)
    }

    fn connect<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Connection>> {
        self.transport.connect(address)
    }

    fn resolve<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>> {
        Box::pin(async move {
            self.timers.sleep(self.delay).await;
            Ok(self.machines.lock().unwrap().iter().copied().map(ip).collect())
        })
    }

    fn host_name(&self) -> String {
        self.transport.host_name()
    }
}

impl Setup {
    fn new(machines: &[u8], delay: Duration) -> Self {
        let (network, timers) = (MemoryNetwork::new(1, MemoryFaults::default()), Timers::start());
        let transport = network.node("client", ip(CLIENT));
        let dns = Arc::new(Dns {
            transport,
            machines: Mutex::new(machines.to_vec()),
            delay,
            timers: timers.clone(),
        });
        let peer = CurrentPeer::new(Connector::new(Arc::clone(&dns) as _, &timers), options());
        Self { network, timers, dns, peer }
    }

    async fn start(&self, machine: u8, node_id: Option<i32>) -> Node {
        let voter = Voter { vote_count: 1.into(), node_id, ..Voter::default() };
        serve(&self.network.node("node", ip(machine)), &self.timers, voter).await
    }

    async fn vote_at(&self, node_id: i32) -> Result<ErrorCode, PeerError> {
        let expected = ExpectedNode { cluster_id: "c".into(), node_id };
        vote(&self.peer.node_at(&name(), Some(expected))).await
    }

    async fn connect(&self) -> Result<RequestConnection, RequestError> {
        RequestConnection::open(&*self.dns, &name(), options().connection, &self.timers).await
    }
}

fn ip(machine: u8) -> IpAddr {
    [10, 0, 0, machine].into()
}

fn name() -> Address {
    Address::new("kafka.test", ADDRESS.1)
}

fn received_votes(node: &Node) -> usize {
    node.voter.vote_count.load(Ordering::Relaxed) - 1
}

#[tokio::test(start_paused = true)]
async fn a_lookup_may_take_longer_than_the_connect_timeout() {
    let setup = Setup::new(&[1], 5 * SECOND);
    let _node = setup.start(1, Some(1)).await;
    setup.connect().await.unwrap();
    setup.vote_at(1).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn every_address_is_tried_without_waiting_for_unresponsive_ones() {
    let setup = Setup::new(&[1, 2, 3], Duration::ZERO);
    setup.network.hold(ip(CLIENT), ip(1));
    let _node = setup.start(3, Some(1)).await;
    let connect_timeout = options().connection.connect_timeout;
    tokio::time::timeout(connect_timeout / 2, setup.connect()).await.unwrap().unwrap();
    tokio::time::timeout(connect_timeout / 2, setup.vote_at(1)).await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_node_is_reported_as_down_only_if_every_address_refuses() {
    let setup = Setup::new(&[1, 2], Duration::ZERO);
    let check = async |expected| {
        let Err(RequestError::Connect { address, source }) = setup.connect().await else {
            panic!("connected");
        };
        assert_eq!((address, source.kind()), (name(), expected));
    };
    check(ErrorKind::ConnectionRefused).await;
    setup.network.hold(ip(CLIENT), ip(1));
    check(ErrorKind::TimedOut).await;
}

#[tokio::test(start_paused = true)]
async fn a_stale_name_that_leads_to_another_node_is_rejected_until_it_is_correct() {
    let setup = Setup::new(&[1], Duration::ZERO);
    let nodes = [setup.start(1, Some(1)).await, setup.start(2, Some(2)).await];
    assert_eq!(
        setup.vote_at(2).await.unwrap_err().to_string(),
        "connect to kafka.test:9093: the node at 10.0.0.1 is not node 2 of cluster c; check \
         advertised.listeners and DNS"
    );
    setup.dns.machines.lock().unwrap().push(2);
    tokio::time::advance(PAUSE).await;
    setup.vote_at(2).await.unwrap();
    assert_eq!(nodes.each_ref().map(received_votes), [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_node_without_the_identity_check_is_accepted() {
    let setup = Setup::new(&[1], Duration::ZERO);
    let node = setup.start(1, None).await;
    setup.vote_at(1).await.unwrap();
    assert_eq!(node.voter.greeting_count.load(Ordering::Relaxed), 2);
}

#[tokio::test(start_paused = true)]
async fn disconnecting_rotates_through_the_addresses_of_a_bootstrap_name() {
    let setup = Setup::new(&[1, 2, 3], Duration::ZERO);
    let nodes =
        [setup.start(1, None).await, setup.start(2, None).await, setup.start(3, None).await];
    for _ in 0..6 {
        vote(&setup.peer.at(&name())).await.unwrap();
        setup.peer.disconnect();
    }
    assert_eq!(nodes.each_ref().map(received_votes), [2, 2, 2]);
}
