//! The changes that a transaction makes to the tree, and the events that they cause.

use std::iter::repeat_n;
use std::sync::Arc;

use protocol::mutant;

use crate::path;
use crate::response::{Body, Response};
use crate::tree::{Attributes, Lifetime, Tree};
use crate::wire::{
    Acl, EncodedTxn, ErrorCode, EventType, NewZnode, OpCode, SetAcl, SetData, Stat, StatPersisted,
    Txn, TxnHeader,
};

/// A change that can trigger watches.
#[derive(Debug, Clone)]
pub(crate) struct Event {
    pub(crate) kind: EventType,
    pub(crate) path: String,
    /// A watcher needs READ in this ACL.
    pub(crate) acl: Arc<Vec<Acl>>,
}

pub(super) struct Changes<'a> {
    pub(super) tree: &'a mut Tree,
    pub(super) header: &'a TxnHeader,
    pub(super) events: &'a mut Vec<Event>,
}

impl Changes<'_> {
    pub(super) fn apply(&mut self, txn: &Txn) -> Result<Response, ErrorCode> {
        let session = self.header.session;
        let mut create = |znode: &NewZnode, creation_count, lifetime| {
            let stat = self.create(znode, creation_count, lifetime)?;
            let stat = Some(stat).filter(|_| txn.opcode() != OpCode::CREATE);
            Ok(Body::Path(znode.path.clone(), stat))
        };
        let body = match txn {
            Txn::Create(it) | Txn::Create2(it) if it.is_ephemeral => {
                create(&it.znode, it.creation_count, Lifetime::Ephemeral(session))
            }
            Txn::Create(it) | Txn::Create2(it) => {
                create(&it.znode, it.creation_count, Lifetime::Persistent)
            }
            Txn::CreateContainer(it) => create(&it.znode, it.creation_count, Lifetime::Container),
            Txn::CreateTtl(it) => create(&it.znode, it.creation_count, Lifetime::Ttl(it.ttl_ms)),
            Txn::Delete(path) | Txn::DeleteContainer(path) => {
                self.delete(&[path]).map(|()| Body::Empty)
            }
            Txn::SetData(txn) => self.set_data(txn).map(Body::Stat),
            Txn::Reconfig(txn) => {
                self.set_data(txn)?;
                Ok(Body::Data(self.tree.get(&txn.path)?.clone()))
            }
            Txn::SetAcl(txn) => self.set_acl(txn).map(Body::Stat),
            Txn::Check(_) => Ok(Body::Empty),
            Txn::Sync(path) => Ok(Body::Path(path.clone(), None)),
            Txn::Multi(operations) => self.multi(operations),
            Txn::Error(error) => return Ok(Err(*error)),
            Txn::CreateSession(_) | Txn::ResumeSession(_) | Txn::CloseSession(()) => {
                Err(ErrorCode::BAD_ARGUMENTS)
            }
        };
        body.map(Ok)
    }

    pub(super) fn delete_ephemerals(&mut self) -> Result<(), ErrorCode> {
        let paths = Vec::from_iter(self.tree.ephemerals(self.header.session).cloned());
        paths
            .chunk_by(|one, other| path::parent(one) == path::parent(other))
            .try_for_each(|siblings| self.delete(siblings))
    }

    fn multi(&mut self, operations: &[EncodedTxn]) -> Result<Body, ErrorCode> {
        let results =
            operations.iter().map(|it| match Txn::decode(it.opcode, &mut &it.bytes[..]) {
                Ok(Txn::Multi(_)) | Err(_) => Err(ErrorCode::MARSHALLING_ERROR),
                Ok(txn) => Ok((it.opcode, self.apply(&txn)?)),
            });
        Ok(Body::Multi { results: results.collect::<Result<_, _>>()?, size_max: i32::MAX as usize })
    }

    fn create(
        &mut self,
        NewZnode { path, data, acl }: &NewZnode,
        creation_count: i32,
        lifetime: Lifetime,
    ) -> Result<Stat, ErrorCode> {
        let parent_event = self.update_parent(path, |parent| {
            parent.child_count += 1;
            parent.stat.creation_count = creation_count;
        })?;
        // Most znodes have the ACL of their parent.
        let shared = Some(&parent_event.acl).filter(|shared| ***shared == *acl);
        let acl = shared.map_or_else(|| acl.clone().into(), Arc::clone);
        let stat = StatPersisted::created(self.header, lifetime);
        let znode = self.tree.put(path, data.as_deref(), Attributes { stat, child_count: 0, acl });
        self.tree.charge(path, 1, znode.data_size());
        self.events.extend([event(EventType::NODE_CREATED, path, znode.acl()), parent_event]);
        Ok(znode.stat())
    }

    /// Deletes one or more siblings. Their parent is updated once, because that copies its data.
    fn delete(&mut self, siblings: &[impl AsRef<str>]) -> Result<(), ErrorCode> {
        let (first, count) = (siblings[0].as_ref(), siblings.len());
        let parent_event =
            self.update_parent(first, |parent| parent.child_count -= count as i32)?;
        for (path, parent_event) in siblings.iter().zip(repeat_n(parent_event, count)) {
            let path = path.as_ref();
            let znode = self.tree.remove(path)?;
            self.tree.charge(path, -1, -znode.data_size());
            self.events.extend([event(EventType::NODE_DELETED, path, znode.acl()), parent_event]);
        }
        Ok(())
    }

    fn set_data(&mut self, SetData { path, data, version }: &SetData) -> Result<Stat, ErrorCode> {
        let old = self.tree.get(path)?;
        let (mut attributes, old_size) = (old.attributes().clone(), old.data_size());
        let stat = &mut attributes.stat;
        (stat.version, stat.mzxid, stat.mtime) = (*version, self.header.zxid, self.header.time_ms);
        let znode = self.tree.put(path, data.as_deref(), attributes);
        self.tree.charge(path, 0, znode.data_size() - old_size);
        self.events.push(event(EventType::NODE_DATA_CHANGED, path, znode.acl()));
        Ok(znode.stat())
    }

    fn set_acl(&mut self, SetAcl { path, acl, version }: &SetAcl) -> Result<Stat, ErrorCode> {
        let old = self.tree.get(path)?.clone();
        let mut attributes = old.attributes().clone();
        (attributes.acl, attributes.stat.aversion) = (acl.clone().into(), *version);
        Ok(self.tree.put(path, old.data(), attributes).stat())
    }

    /// Records the creation or deletion of `child` in its parent. Returns the parent's event.
    fn update_parent(
        &mut self,
        child: &str,
        update: impl FnOnce(&mut Attributes),
    ) -> Result<Event, ErrorCode> {
        let path = path::parent(child).ok_or(ErrorCode::BAD_ARGUMENTS)?;
        let old = self.tree.get(path)?.clone();
        let mut attributes = old.attributes().clone();
        attributes.stat.pzxid = self.header.zxid;
        update(&mut attributes);
        mutant!(deletions_keep_the_pzxid {
            if attributes.child_count < old.stat().child_count {
                attributes.stat.pzxid = old.stat().pzxid;
            }
        });
        self.tree.put(path, old.data(), attributes);
        Ok(event(EventType::NODE_CHILDREN_CHANGED, path, old.acl()))
    }
}

impl StatPersisted {
    pub(crate) fn created(
        &TxnHeader { zxid, time_ms, .. }: &TxnHeader,
        lifetime: Lifetime,
    ) -> Self {
        Self {
            czxid: zxid,
            mzxid: zxid,
            pzxid: zxid,
            ctime: time_ms,
            mtime: time_ms,
            owner: lifetime.owner(),
            ..Self::default()
        }
    }
}

fn event(kind: EventType, path: &str, acl: &Arc<Vec<Acl>>) -> Event {
    Event { kind, path: path.to_owned(), acl: Arc::clone(acl) }
}
