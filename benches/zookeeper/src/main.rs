//! `load-zookeeper SERVERS create|read|write SESSIONS IN_FLIGHT REQUESTS ZNODES`
//!
//! The sessions are spread over the servers and share the requests. Each keeps `IN_FLIGHT` requests
//! pending. The znodes have 100 bytes and are the children of `/p0` to `/p999`, which must exist.
//!
//! Prints two native doubles for each request: its start in seconds since 1970, and its latency in
//! seconds. An error response or a lost connection ends the run.

#![forbid(unsafe_code)]

use std::collections::VecDeque;
use std::io::{Write, stdout};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::UNIX_EPOCH;

use anyhow::{Result, bail, ensure};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::Barrier;
use tokio::task::JoinSet;
use znode::acl;
use znode::wire::{
    ConnectRequest, CreateMode, CreateRequest, ErrorCode, Jute, ReadRequest, ReplyHeader, Request,
    RequestHeader, SetData, frame,
};

const PARENT_COUNT: u64 = 1000;
/// A prime, so that consecutive requests visit all znodes in a scattered order.
const STRIDE: u64 = 2_654_435_761;

struct Workload {
    operation: fn(String) -> Request,
    in_flight: usize,
    request_count: u64,
    znode_count: u64,
    sent_count: AtomicU64,
    /// The sessions start together.
    connected: Barrier,
}

struct Session {
    stream: BufReader<TcpStream>,
    output: Vec<u8>,
    last_xid: i32,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [servers, name, sessions, in_flight, requests, znodes] = &arguments[..] else {
        bail!("usage: load-zookeeper SERVERS create|read|write SESSIONS IN_FLIGHT REQUESTS ZNODES");
    };
    let session_count = sessions.parse()?;
    let workload = Arc::new(Workload {
        operation: operation(name)?,
        in_flight: in_flight.parse()?,
        request_count: requests.parse()?,
        znode_count: znodes.parse()?,
        sent_count: AtomicU64::new(0),
        connected: Barrier::new(session_count),
    });
    let (mut sessions, mut output) = (JoinSet::new(), Vec::new());
    for server in servers.split(',').cycle().take(session_count) {
        sessions.spawn(Session::connect(server).await?.run(Arc::clone(&workload)));
    }
    while let Some(times) = sessions.join_next().await {
        output.extend(times??.into_iter().flat_map(f64::to_ne_bytes));
    }
    Ok(stdout().write_all(&output)?)
}

fn operation(name: &str) -> Result<fn(String) -> Request> {
    const DATA: [u8; 100] = [b'x'; 100];
    Ok(match name {
        "create" => |path| {
            let (acl, mode) = (acl::world(acl::ALL), CreateMode::PERSISTENT);
            Request::Create(CreateRequest { path, data: Some(DATA.into()), acl, mode })
        },
        "read" => |path| Request::GetData(ReadRequest { path, watch: false }),
        "write" => |path| Request::SetData(SetData { path, data: Some(DATA.into()), version: -1 }),
        _ => bail!("unknown operation: {name}"),
    })
}

impl Workload {
    fn next_request(&self) -> Option<Request> {
        let number = self.sent_count.fetch_add(1, Ordering::Relaxed);
        let znode = (number < self.request_count).then(|| number * STRIDE % self.znode_count)?;
        Some((self.operation)(format!("/p{}/znode-{znode:010}", znode % PARENT_COUNT)))
    }
}

impl Session {
    async fn connect(server: &str) -> Result<Self> {
        let stream = TcpStream::connect(server).await?;
        stream.set_nodelay(true)?;
        let mut session = Self { stream: BufReader::new(stream), output: Vec::new(), last_xid: 0 };
        let handshake =
            ConnectRequest { timeout_ms: 40_000, is_read_only: Some(false), ..Default::default() };
        frame(&mut session.output, |out| handshake.encode(out));
        session.receive().await?;
        Ok(session)
    }

    /// Returns the start and the latency of each request.
    async fn run(mut self, workload: Arc<Workload>) -> Result<Vec<f64>> {
        let now = || UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
        let (mut pending, mut times) = (VecDeque::new(), Vec::new());
        workload.connected.wait().await;
        loop {
            while pending.len() < workload.in_flight
                && let Some(request) = workload.next_request()
            {
                self.queue(&request);
                pending.push_back(now());
            }
            let Some(start) = pending.pop_front() else { break };
            let ReplyHeader { error, .. } = Jute::decode(&mut &self.receive().await?[..])?;
            ensure!(error == ErrorCode::OK, "a request has failed with error {}", error.0);
            times.extend([start, now() - start]);
        }
        self.queue(&Request::CloseSession(()));
        // ZooKeeper may close the connection before it responds.
        let _ = self.receive().await;
        Ok(times)
    }

    fn queue(&mut self, request: &Request) {
        self.last_xid += 1;
        frame(&mut self.output, |out| {
            RequestHeader { xid: self.last_xid, opcode: request.opcode() }.encode(out);
            request.encode(out);
        });
    }

    /// The next packet. The queued requests are sent once all buffered responses are consumed.
    async fn receive(&mut self) -> Result<Vec<u8>> {
        if self.stream.buffer().is_empty() {
            self.stream.write_all(&self.output).await?;
            self.output.clear();
        }
        let mut packet = vec![0; self.stream.read_u32().await? as usize];
        self.stream.read_exact(&mut packet).await?;
        Ok(packet)
    }
}
