//! A server and its leader. The test decides when proposals are submitted and committed.

use std::collections::VecDeque;
use std::sync::Arc;

use protocol::time::Now;
use znode::wire::{
    ConnectRequest, ConnectResponse, ConnectionId, ErrorCode, EventType, Jute, Request, Stat,
};
use znode::{CloseReason, Leader, Server, Settings};

use crate::packets::{Reply, encode, new_session};

pub(crate) struct Fixture {
    pub(crate) server: Server,
    pub(crate) leader: Leader,
    /// The committed records.
    pub(crate) log: Vec<Vec<u8>>,
    pub(crate) now: Now,
    settings: Arc<Settings>,
    last_xid: i32,
}

impl Fixture {
    pub(crate) fn new() -> Self {
        Self::with(|_| {})
    }

    pub(crate) fn with(change: impl FnOnce(&mut Settings)) -> Self {
        let mut settings = Settings::default();
        change(&mut settings);
        let (settings, now) = (Arc::new(settings), Now { monotonic_ms: 0, wall_ms: 1 << 40 });
        let server = Server::new(Arc::clone(&settings), 0x400);
        let leader = Leader::new(Arc::clone(&settings), server.state(), 0x800, now);
        Self { server, leader, log: Vec::new(), now, settings, last_xid: 0 }
    }

    /// Opens a connection with a new session.
    pub(crate) fn connect(&mut self) -> ConnectionId {
        self.handshake(&new_session()).0
    }

    pub(crate) fn handshake(
        &mut self,
        request: &ConnectRequest,
    ) -> (ConnectionId, ConnectResponse) {
        let id = self.begin_handshake(request);
        self.commit();
        (id, Jute::decode(&mut &self.packets(id)[0][..]).unwrap())
    }

    pub(crate) fn begin_handshake(&mut self, request: &ConnectRequest) -> ConnectionId {
        let id = self.server.connect("192.0.2.1:1".parse().unwrap(), self.now);
        assert!(self.server.receive(id, &request.to_bytes(), self.now));
        id
    }

    /// Calls each request, which must succeed.
    #[track_caller]
    pub(crate) fn run(&mut self, id: ConnectionId, requests: impl IntoIterator<Item = Request>) {
        for request in requests {
            assert_eq!(self.error(id, &request), ErrorCode::OK, "{request:?}");
        }
    }

    #[track_caller]
    pub(crate) fn error(&mut self, id: ConnectionId, request: &Request) -> ErrorCode {
        self.call(id, request).header.error
    }

    /// Sends a request and commits. The response must be the only reply.
    #[track_caller]
    pub(crate) fn call(&mut self, id: ConnectionId, request: &Request) -> Reply {
        self.send(id, request);
        self.commit();
        let [response] = self.replies(id).try_into().unwrap();
        response
    }

    /// Returns the xid.
    #[track_caller]
    pub(crate) fn send(&mut self, id: ConnectionId, request: &Request) -> i32 {
        self.last_xid += 1;
        assert!(self.server.receive(id, &encode(self.last_xid, request), self.now));
        self.last_xid
    }

    /// Advances the clocks, and commits what is due.
    pub(crate) fn pass(&mut self, duration_ms: u64) {
        self.now.monotonic_ms += duration_ms;
        self.now.wall_ms += duration_ms as i64;
        self.commit();
    }

    /// Replaces the leader. Its queue and its deadlines are lost.
    pub(crate) fn fail_over(&mut self) {
        self.leader = Leader::new(Arc::clone(&self.settings), self.server.state(), 0xc00, self.now);
        self.server.resubmit();
    }

    pub(crate) fn commit(&mut self) {
        while let Some(records) = Some(self.prepare()).filter(|records| !records.is_empty()) {
            self.apply(records);
        }
    }

    /// Submits, and returns the leader's next batch without committing it.
    pub(crate) fn prepare(&mut self) -> Vec<Vec<u8>> {
        self.leader.submit(self.server.take_submission(), self.now);
        self.leader.next_batch(self.server.state().clone(), self.now).records
    }

    pub(crate) fn apply(&mut self, records: Vec<Vec<u8>>) {
        records.iter().for_each(|record| self.server.apply(record, self.now).unwrap());
        self.log.extend(records);
    }

    /// Takes the replies, and returns the events among them, such as `created /a`.
    pub(crate) fn events(&mut self, id: ConnectionId) -> Vec<String> {
        let describe = |(kind, path)| match kind {
            EventType::NODE_CREATED => format!("created {path}"),
            EventType::NODE_DELETED => format!("deleted {path}"),
            EventType::NODE_DATA_CHANGED => format!("changed {path}"),
            EventType::NODE_CHILDREN_CHANGED => format!("children {path}"),
            _ => panic!("{kind:?}"),
        };
        self.replies(id).iter().filter_map(Reply::event).map(describe).collect()
    }

    pub(crate) fn replies(&mut self, id: ConnectionId) -> Vec<Reply> {
        self.packets(id).iter().map(|packet| Reply::decode(packet)).collect()
    }

    /// Takes the replies as packets without their lengths.
    pub(crate) fn packets(&mut self, id: ConnectionId) -> Vec<Vec<u8>> {
        let mut replies = VecDeque::new();
        self.server.take_replies(id, &mut replies);
        let encode = |reply: znode::Reply| {
            let mut out = Vec::new();
            reply.encode(&mut out);
            Jute::decode(&mut &out[..]).unwrap()
        };
        replies.into_iter().map(encode).collect()
    }

    pub(crate) fn has(&self, path: &str) -> bool {
        self.server.state().tree().get(path).is_ok()
    }

    #[track_caller]
    pub(crate) fn stat(&self, path: &str) -> Stat {
        self.server.state().tree().get(path).unwrap().stat()
    }

    pub(crate) fn close_reason(&self, id: ConnectionId) -> Option<CloseReason> {
        self.server.connections()[&id].close_reason()
    }
}
