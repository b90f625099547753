//! The requests of clients.

use security::Secret;

use super::codes::OpCode;
use super::jute::{DecodeError, Jute, by_opcode};
use super::records::{
    AuthPacket, CreateRequest, CreateTtlRequest, MultiHeader, PathAndVersion, ReadRequest,
    ReconfigRequest, SetAcl, SetData, SetWatches, SetWatches2, WatchRequest,
};

by_opcode! {
    /// The body of a request. A string is a path.
    Request {
        CREATE => Create(CreateRequest),
        CREATE2 => Create2(CreateRequest),
        CREATE_CONTAINER => CreateContainer(CreateRequest),
        CREATE_TTL => CreateTtl(CreateTtlRequest),
        DELETE => Delete(PathAndVersion),
        SET_DATA => SetData(SetData),
        SET_ACL => SetAcl(SetAcl),
        /// Valid only in a `multi`.
        CHECK => Check(PathAndVersion),
        MULTI => Multi(Operations),
        RECONFIG => Reconfig(ReconfigRequest),
        SYNC => Sync(String),
        CLOSE_SESSION => CloseSession(()),
        EXISTS => Exists(ReadRequest),
        GET_DATA => GetData(ReadRequest),
        GET_ACL => GetAcl(String),
        GET_CHILDREN => GetChildren(ReadRequest),
        GET_CHILDREN2 => GetChildren2(ReadRequest),
        GET_ALL_CHILDREN_NUMBER => GetAllChildrenNumber(String),
        GET_EPHEMERALS => GetEphemerals(String),
        MULTI_READ => MultiRead(Operations),
        ADD_WATCH => AddWatch(WatchRequest),
        CHECK_WATCHES => CheckWatches(WatchRequest),
        REMOVE_WATCHES => RemoveWatches(WatchRequest),
        SET_WATCHES => SetWatches(SetWatches),
        SET_WATCHES2 => SetWatches2(SetWatches2),
        PING => Ping(()),
        AUTH => Auth(AuthPacket),
        SASL => Sasl(Secret<Vec<u8>>),
        WHO_AM_I => WhoAmI(()),
    }
}

/// The operations of a `multi` or a `multiRead`, which do not nest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Operations(pub Vec<Request>);

impl Jute for Operations {
    fn encode(&self, out: &mut Vec<u8>) {
        for request in &self.0 {
            MultiHeader { opcode: request.opcode(), is_done: false, ..MultiHeader::END }
                .encode(out);
            request.encode(out);
        }
        MultiHeader::END.encode(out);
    }

    fn decode(input: &mut &[u8]) -> Result<Self, DecodeError> {
        let mut requests = Vec::new();
        while let MultiHeader { opcode, is_done: false, .. } = MultiHeader::decode(input)? {
            if matches!(opcode, OpCode::MULTI | OpCode::MULTI_READ) {
                return Err(DecodeError::NestedMulti);
            }
            requests.push(Request::decode(opcode, input)?);
        }
        Ok(Self(requests))
    }
}
