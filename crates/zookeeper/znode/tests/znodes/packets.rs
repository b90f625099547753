//! Builds requests and decodes replies. The simulation of the crate `zookeeper` shares this file.

use znode::acl;
use znode::wire::{
    Acl, ConnectRequest, ConnectResponse, CreateMode, CreateRequest, ErrorCode, EventType, Jute,
    Operations, PathAndVersion, ReadRequest, ReplyHeader, Request, RequestHeader, SetAcl, SetData,
    Stat, WatchRequest, WatcherEvent,
};

pub(crate) const TIMEOUT_MS: u64 = 6000;
/// The kinds of [`add_watch`].
pub(crate) const PERSISTENT: i32 = 0;
pub(crate) const RECURSIVE: i32 = 1;

/// A response or an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reply {
    pub(crate) header: ReplyHeader,
    pub(crate) body: Vec<u8>,
}

impl Reply {
    pub(crate) fn decode(mut packet: &[u8]) -> Self {
        Self { header: Jute::decode(&mut packet).unwrap(), body: packet.to_vec() }
    }

    /// The first field of a successful response.
    #[track_caller]
    pub(crate) fn value<T: Jute>(&self) -> T {
        self.pair::<T, ()>().0
    }

    #[track_caller]
    pub(crate) fn with_stat<T: Jute>(&self) -> (T, Stat) {
        self.pair()
    }

    pub(crate) fn event(&self) -> Option<(EventType, String)> {
        let is_event = self.header.xid == ReplyHeader::EVENT_XID;
        is_event.then(|| self.value()).map(|event: WatcherEvent| (event.kind, event.path))
    }

    #[track_caller]
    fn pair<A: Jute, B: Jute>(&self) -> (A, B) {
        assert_eq!(self.header.error, ErrorCode::OK);
        let input = &mut &self.body[..];
        (A::decode(input).unwrap(), B::decode(input).unwrap())
    }
}

/// The packet of a request, without its length.
pub(crate) fn encode(xid: i32, request: &Request) -> Vec<u8> {
    let mut packet = RequestHeader { xid, opcode: request.opcode() }.to_bytes();
    request.encode(&mut packet);
    packet
}

pub(crate) fn new_session() -> ConnectRequest {
    ConnectRequest { timeout_ms: TIMEOUT_MS as i32, ..ConnectRequest::default() }
}

pub(crate) fn resume(granted: &ConnectResponse) -> ConnectRequest {
    let ConnectResponse { timeout_ms, session, password, .. } = granted.clone();
    ConnectRequest { timeout_ms, session, password, ..ConnectRequest::default() }
}

pub(crate) fn new_znode(path: &str, mode: CreateMode) -> CreateRequest {
    CreateRequest { path: path.into(), data: None, acl: acl::world(acl::ALL), mode }
}

pub(crate) fn create(path: &str) -> Request {
    create_as(path, CreateMode::PERSISTENT)
}

pub(crate) fn create_as(path: &str, mode: CreateMode) -> Request {
    match mode {
        CreateMode::CONTAINER => Request::CreateContainer(new_znode(path, mode)),
        _ => Request::Create(new_znode(path, mode)),
    }
}

pub(crate) fn delete(path: &str) -> Request {
    Request::Delete(PathAndVersion { path: path.into(), version: -1 })
}

pub(crate) fn set(path: &str, data: &str) -> Request {
    Request::SetData(SetData { path: path.into(), data: Some(data.into()), version: -1 })
}

pub(crate) fn set_acl(path: &str, acl: Vec<Acl>) -> Request {
    Request::SetAcl(SetAcl { path: path.into(), acl, version: -1 })
}

pub(crate) fn check(path: &str, version: i32) -> Request {
    Request::Check(PathAndVersion { path: path.into(), version })
}

pub(crate) fn multi(operations: impl Into<Vec<Request>>) -> Request {
    Request::Multi(Operations(operations.into()))
}

pub(crate) fn sync() -> Request {
    Request::Sync("/".into())
}

pub(crate) fn get(path: &str) -> Request {
    Request::GetData(ReadRequest { path: path.into(), watch: false })
}

pub(crate) fn exists(path: &str) -> Request {
    Request::Exists(ReadRequest { path: path.into(), watch: false })
}

pub(crate) fn children(path: &str) -> Request {
    Request::GetChildren2(ReadRequest { path: path.into(), watch: false })
}

/// The same read with a watch.
pub(crate) fn watching(mut read: Request) -> Request {
    match &mut read {
        Request::GetData(it) | Request::Exists(it) | Request::GetChildren2(it) => it.watch = true,
        other => panic!("{other:?} sets no watch"),
    }
    read
}

pub(crate) fn add_watch(path: &str, kind: i32) -> Request {
    Request::AddWatch(WatchRequest { path: path.into(), kind })
}
