//! One connection of a client. It never reconnects by itself.

use std::io;
use std::time::Duration;

use net::transport::{Connection, Transport};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;
use znode::wire::{ConnectRequest, ConnectResponse, ErrorCode, Jute, Request};

use crate::network::{CLIENT_PORT, CLIENTS, Network, address};
use crate::packets::{Reply, TIMEOUT_MS, encode, exists, sync};
use crate::runner::pass;

const READ_TIMEOUT: Duration = Duration::from_millis(TIMEOUT_MS * 2 / 3);

pub(crate) struct Client {
    pub(crate) granted: ConnectResponse,
    connection: Connection,
    last_xid: i32,
}

impl Client {
    pub(crate) async fn connect(
        network: &Network,
        server: i32,
        request: &ConnectRequest,
    ) -> io::Result<Self> {
        let connection = timeout(READ_TIMEOUT / 4, open(network, server)).await??;
        let mut client = Self { granted: ConnectResponse::default(), connection, last_xid: 0 };
        client.write(request.to_bytes()).await?;
        client.granted = Jute::decode(&mut &client.read().await?[..]).unwrap();
        Ok(client)
    }

    pub(crate) async fn close(mut self) {
        let _ = self.call(&Request::CloseSession(())).await;
    }

    /// Whether a znode exists, by a linearizable read.
    pub(crate) async fn finds(&mut self, path: &str) -> bool {
        self.run(&sync()).await;
        self.call(&exists(path)).await.unwrap().header.error == ErrorCode::OK
    }

    /// Only pings for this time, as ZooKeeper's client does.
    pub(crate) async fn idle(&mut self, duration_ms: u64) -> io::Result<()> {
        let interval_ms = self.granted.timeout_ms as u64 / 3;
        for _ in 0..duration_ms.div_ceil(interval_ms) {
            pass(interval_ms).await;
            self.call(&Request::Ping(())).await?;
        }
        Ok(())
    }

    /// Calls a request that must succeed.
    pub(crate) async fn run(&mut self, request: &Request) -> Reply {
        let reply = self.call(request).await.unwrap_or_else(|error| panic!("{request:?}: {error}"));
        assert_eq!(reply.header.error, ErrorCode::OK, "{request:?}");
        reply
    }

    pub(crate) async fn call(&mut self, request: &Request) -> io::Result<Reply> {
        self.send(request).await?;
        self.receive().await
    }

    /// Returns the xid.
    pub(crate) async fn send(&mut self, request: &Request) -> io::Result<i32> {
        self.last_xid += 1;
        self.write(encode(self.last_xid, request)).await.map(|()| self.last_xid)
    }

    pub(crate) async fn receive(&mut self) -> io::Result<Reply> {
        Ok(Reply::decode(&self.read().await?))
    }

    async fn write(&mut self, packet: Vec<u8>) -> io::Result<()> {
        self.connection.writer.write_all(&packet.to_bytes()).await
    }

    async fn read(&mut self) -> io::Result<Vec<u8>> {
        let reader = &mut self.connection.reader;
        let reading = async {
            let mut packet = vec![0; reader.read_u32().await? as usize];
            reader.read_exact(&mut packet).await.map(|_| packet)
        };
        let granted = Duration::from_millis(self.granted.timeout_ms as u64);
        timeout(READ_TIMEOUT.max(granted * 2 / 3), reading).await?
    }
}

/// Whether `srvr` promptly reports that the server is the leader.
pub(crate) async fn is_leader(network: &Network, server: i32) -> bool {
    srvr(network, server).await.contains("Mode: leader")
}

/// Empty if the server does not respond.
pub(crate) async fn srvr(network: &Network, server: i32) -> String {
    let mut report = String::new();
    let reading = async {
        let mut connection = open(network, server).await?;
        connection.writer.write_all(b"srvr").await?;
        connection.reader.read_to_string(&mut report).await
    };
    let _ = timeout(Duration::from_millis(50), reading).await;
    report
}

async fn open(network: &Network, server: i32) -> io::Result<Connection> {
    network.host(CLIENTS).connect(&address(server, CLIENT_PORT)).await
}
