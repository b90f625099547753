//! The packets that a server sends.
//!
//! A read's response holds its version of the tree and is encoded when the connection can send it.
//! A large response therefore delays no write, and a slow client holds no copies of data.

use std::sync::Arc;

use crate::tree::{Tree, Znode};
use crate::wire::{
    Acl, ConnectResponse, ErrorCode, EventType, Id, Jute, MultiHeader, OpCode, ReplyHeader,
    SessionId, Stat, WatcherEvent, Zxid, encode_buffer, frame,
};

/// The number of znodes whose traversal costs more than a switch of threads.
const EXPENSIVE_COUNT: usize = 2000;
/// The `KeeperState` of all events that a server sends.
const SYNC_CONNECTED: i32 = 3;

/// A response or a watch event.
#[derive(Debug, Clone)]
pub struct Reply {
    /// `None` in the handshake.
    pub(crate) header: Option<ReplyHeader>,
    pub(crate) body: Body,
}

pub(crate) type Response = Result<Body, ErrorCode>;

#[derive(Debug, Clone)]
pub(crate) enum Body {
    Empty,
    Connect(ConnectResponse),
    Event(Arc<WatcherEvent>),
    Number(i32),
    SaslToken(Option<Vec<u8>>),
    Stat(Stat),
    Path(String, Option<Stat>),
    Data(Znode),
    Acl {
        znode: Znode,
        shows_hashes: bool,
    },
    Children(Box<Tree>, Znode, Option<Stat>),
    DescendantCount(Box<Tree>, String),
    /// The ephemerals of a session whose paths have this prefix.
    Ephemerals(Box<Tree>, SessionId, String),
    Identities(Arc<Vec<Id>>),
    Multi {
        results: Vec<(OpCode, Response)>,
        size_max: usize,
    },
}

impl Reply {
    pub(crate) fn response(xid: i32, zxid: Zxid, response: Response) -> Self {
        let error = response.as_ref().err().copied().unwrap_or(ErrorCode::OK);
        Self {
            header: Some(ReplyHeader { xid, zxid, error }),
            body: response.unwrap_or(Body::Empty),
        }
    }

    pub(crate) fn event(zxid: Zxid, kind: EventType, path: String) -> Self {
        let event = WatcherEvent { kind, state: SYNC_CONNECTED, path };
        Self::response(ReplyHeader::EVENT_XID, zxid, Ok(Body::Event(event.into())))
    }

    /// Whether [`Self::encode`] may traverse many znodes.
    pub fn is_expensive(&self) -> bool {
        self.body.traversed_count_max() >= EXPENSIVE_COUNT
    }

    /// Appends the packet with its length.
    pub fn encode(&self, out: &mut Vec<u8>) {
        frame(out, |out| {
            let start = out.len();
            self.header.inspect(|header| header.encode(out));
            if let (Err(error), Some(header)) = (self.body.encode(out), self.header) {
                out.truncate(start);
                ReplyHeader { error, ..header }.encode(out);
            }
        });
    }
}

impl Body {
    fn traversed_count_max(&self) -> usize {
        match self {
            Self::Children(_, parent, _) => parent.stat().child_count as usize,
            Self::DescendantCount(tree, _) => tree.znode_count(),
            Self::Ephemerals(tree, ..) => tree.ephemeral_count(),
            Self::Multi { results, .. } => {
                results.iter().flat_map(|it| &it.1).map(Self::traversed_count_max).sum()
            }
            _ => 0,
        }
    }

    fn encode(&self, out: &mut Vec<u8>) -> Result<(), ErrorCode> {
        match self {
            Self::Empty => {}
            Self::Connect(response) => response.encode(out),
            Self::Event(event) => event.encode(out),
            Self::Number(number) => number.encode(out),
            Self::SaslToken(token) => token.encode(out),
            Self::Stat(stat) => stat.encode(out),
            Self::Path(path, stat) => {
                path.encode(out);
                stat.inspect(|stat| stat.encode(out));
            }
            Self::Data(znode) => {
                encode_buffer(znode.data(), out);
                znode.stat().encode(out);
            }
            Self::Acl { znode, shows_hashes } => {
                let shown = |id: &Id| if *shows_hashes { id.clone() } else { id.masked(":x") };
                let entries = znode.acl().iter().map(|it| Acl { id: shown(&it.id), ..*it });
                Vec::from_iter(entries).encode(out);
                znode.stat().encode(out);
            }
            Self::Children(tree, parent, stat) => {
                parent.attributes().child_count.encode(out);
                tree.children(&parent.path()).for_each(|it| encode_buffer(Some(it.name()), out));
                stat.inspect(|stat| stat.encode(out));
            }
            Self::DescendantCount(tree, path) => {
                (tree.descendants(path).count() as i32).encode(out)
            }
            Self::Ephemerals(tree, session, prefix) => {
                let prefix = if matches!(prefix.trim(), "" | "/") { "" } else { prefix };
                let paths = tree.ephemerals(*session).filter(|path| path.starts_with(prefix));
                Vec::from_iter(paths.map(ToString::to_string)).encode(out);
            }
            Self::Identities(ids) => Vec::from_iter(ids.iter().map(|id| id.masked(""))).encode(out),
            Self::Multi { results, size_max } => encode_multi(results, *size_max, out)?,
        }
        Ok(())
    }
}

fn encode_multi(
    results: &[(OpCode, Response)],
    size_max: usize,
    out: &mut Vec<u8>,
) -> Result<(), ErrorCode> {
    let end_max = out.len() + size_max;
    for (opcode, response) in results {
        let (opcode, error, body) = match response {
            Ok(body @ Body::Path(_, Some(_))) => (OpCode::CREATE2, ErrorCode::OK, body),
            Ok(body) => (*opcode, ErrorCode::OK, body),
            Err(error) => (OpCode::ERROR, *error, &Body::Number(error.0)),
        };
        MultiHeader { opcode, is_done: false, error }.encode(out);
        body.encode(out)?;
        if out.len() > end_max {
            return Err(ErrorCode::MARSHALLING_ERROR);
        }
    }
    MultiHeader::END.encode(out);
    Ok(())
}
