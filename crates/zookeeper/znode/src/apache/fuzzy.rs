//! The state of a snapshot that ZooKeeper wrote while transactions continued.
//!
//! Each znode is from another moment. Transactions have absolute values, so replaying all of them
//! since the snapshot began gives the right state. Until then, a transaction may find its znode
//! missing or already changed, and child counts and the usage of quotas are not maintained.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::error::Damage;
use super::log::Entry;
use crate::state::State;
use crate::tree::{Attributes, Lifetime, Tree, USAGE_NAME};
use crate::wire::{
    Acl, DecodeError, EncodedTxn, NewZnode, OpCode, SessionId, StatPersisted, Txn, TxnHeader, Zxid,
};
use crate::{acl, path};

#[derive(Debug, Default)]
pub(super) struct FuzzyState {
    /// An empty ACL is not known yet.
    pub(super) tree: Tree,
    pub(super) timeouts_ms: BTreeMap<SessionId, i32>,
    acls: BTreeSet<Arc<Vec<Acl>>>,
}

impl FuzzyState {
    /// The one copy of an ACL. ZooKeeper treats an empty ACL as open.
    pub(super) fn share(&mut self, acl: Vec<Acl>) -> Arc<Vec<Acl>> {
        let acl = if acl.is_empty() { acl::world(acl::ALL) } else { acl };
        let shared = self.acls.get(&acl).cloned().unwrap_or_else(|| acl.into());
        self.acls.insert(Arc::clone(&shared));
        shared
    }

    pub(super) fn insert(
        &mut self,
        path: &str,
        data: Option<&[u8]>,
        stat: StatPersisted,
        acl: Arc<Vec<Acl>>,
    ) -> Result<(), Damage> {
        self.tree.put(valid(path)?, data, Attributes { stat, child_count: 0, acl });
        Ok(())
    }

    pub(super) fn replay(&mut self, entry: Entry) -> Result<(), Damage> {
        entry.ephemerals.iter().try_for_each(|path| self.delete(path, entry.header.zxid))?;
        self.apply(&entry.header, entry.txn)
    }

    /// Checks the tree, and derives what the files do not have.
    pub(super) fn finish(mut self, zxid: Zxid) -> Result<State, Damage> {
        for znode in Tree::initial().iter() {
            if self.tree.get(&znode.path()).is_err() {
                let Attributes { stat, acl, .. } = znode.attributes().clone();
                self.insert(&znode.path(), znode.data(), stat, acl)?;
            }
        }
        let (mut parents, mut ownerless) = (Vec::<(String, i32)>::new(), Vec::new());
        for znode in self.tree.iter() {
            let path = znode.path();
            if znode.acl().is_empty() {
                return Err(Damage::MissingAcl(path));
            }
            // Siblings are adjacent.
            let Some(parent) = path::ancestry(&path).nth(1) else { continue };
            match parents.last_mut() {
                Some((last, count)) if last == parent => *count += 1,
                _ if self.may_have_children(parent) => parents.push((parent.to_owned(), 1)),
                _ => return Err(Damage::Orphan(path)),
            }
            if let Lifetime::Ephemeral(owner) = znode.lifetime()
                && !self.timeouts_ms.contains_key(&owner)
            {
                ownerless.push((path, owner));
            }
        }
        for (path, count) in parents {
            self.update(&path, |it| it.child_count = count);
        }
        for (path, owner) in ownerless {
            match old_ttl(owner) {
                Some(lifetime) => self.update(&path, |it| it.stat.owner = lifetime.owner()),
                // The first leader expires this session at once.
                None => _ = self.timeouts_ms.insert(owner, 0),
            }
        }
        let quotas = Vec::from_iter(self.tree.descendants(path::QUOTA).map(|it| it.path()));
        // The creation of a usage znode counts its subtree.
        for usage in quotas.iter().filter(|path| path.ends_with(USAGE_NAME)) {
            self.tree.charge(usage, 1, 0);
        }
        Ok(State::imported(self.tree, self.timeouts_ms, zxid))
    }

    fn apply(&mut self, header: &TxnHeader, txn: Txn) -> Result<(), Damage> {
        let TxnHeader { session, zxid, time_ms, .. } = *header;
        match txn {
            Txn::CreateSession(timeout_ms) => _ = self.timeouts_ms.insert(session, timeout_ms),
            Txn::CloseSession(()) => {
                self.timeouts_ms.remove(&session);
                let paths = Vec::from_iter(self.tree.ephemerals(session).cloned());
                paths.iter().try_for_each(|path| self.delete(path, zxid))?;
            }
            Txn::Create(it) | Txn::Create2(it) if it.is_ephemeral => {
                self.create(header, it.znode, it.creation_count, Lifetime::Ephemeral(session))?;
            }
            Txn::Create(it) | Txn::Create2(it) => {
                self.create(header, it.znode, it.creation_count, Lifetime::Persistent)?;
            }
            Txn::CreateContainer(it) => {
                self.create(header, it.znode, it.creation_count, Lifetime::Container)?;
            }
            Txn::CreateTtl(it) => {
                self.create(header, it.znode, it.creation_count, Lifetime::Ttl(it.ttl_ms))?;
            }
            Txn::Delete(path) | Txn::DeleteContainer(path) => self.delete(&path, zxid)?,
            Txn::SetData(it) => {
                let Ok(old) = self.tree.get(&it.path) else { return Ok(()) };
                let Attributes { mut stat, acl, .. } = old.attributes().clone();
                (stat.version, stat.mzxid, stat.mtime) = (it.version, zxid, time_ms);
                self.insert(&it.path, it.data.as_deref(), stat, acl)?;
            }
            Txn::SetAcl(txn) => {
                let acl = self.share(txn.acl);
                self.update(valid(&txn.path)?, |it| {
                    (it.acl, it.stat.aversion) = (acl, txn.version)
                });
            }
            Txn::Multi(operations) => self.multi(header, operations)?,
            Txn::Check(_) | Txn::Error(_) => {}
            Txn::ResumeSession(_) | Txn::Sync(_) | Txn::Reconfig(_) => {
                Err(DecodeError::OpCode(txn.opcode().0))?
            }
        }
        Ok(())
    }

    fn multi(&mut self, header: &TxnHeader, operations: Vec<EncodedTxn>) -> Result<(), Damage> {
        // The log keeps the operations before a failed one, although they had no effect.
        if operations.iter().any(|it| it.opcode == OpCode::ERROR) {
            return Ok(());
        }
        operations.into_iter().try_for_each(|it| match it.opcode {
            OpCode::MULTI => Err(DecodeError::OpCode(it.opcode.0).into()),
            opcode => self.apply(header, Txn::decode(opcode, &mut &it.bytes[..])?),
        })
    }

    /// Replaces a znode that exists, because all its later changes are replayed too.
    fn create(
        &mut self,
        header: &TxnHeader,
        NewZnode { path, data, acl }: NewZnode,
        creation_count: i32,
        lifetime: Lifetime,
    ) -> Result<(), Damage> {
        self.update(parent(&path)?, |Attributes { stat, .. }| {
            if creation_count > stat.creation_count {
                (stat.creation_count, stat.pzxid) = (creation_count, header.zxid);
            }
        });
        let acl = self.share(acl);
        self.insert(&path, data.as_deref(), StatPersisted::created(header, lifetime), acl)
    }

    fn delete(&mut self, path: &str, zxid: Zxid) -> Result<(), Damage> {
        self.update(parent(path)?, |it| it.stat.pzxid = it.stat.pzxid.max(zxid));
        _ = self.tree.remove(path);
        Ok(())
    }

    fn update(&mut self, path: &str, change: impl FnOnce(&mut Attributes)) {
        if let Ok(old) = self.tree.get(path).cloned() {
            let mut attributes = old.attributes().clone();
            change(&mut attributes);
            self.tree.put(path, old.data(), attributes);
        }
    }

    fn may_have_children(&self, path: &str) -> bool {
        self.tree.get(path).is_ok_and(|znode| match znode.lifetime() {
            Lifetime::Ephemeral(owner) => {
                old_ttl(owner).is_some() && !self.timeouts_ms.contains_key(&owner)
            }
            _ => true,
        })
    }
}

/// ZooKeeper 3.5.3 stored a TTL with only the sign bit as its tag.
fn old_ttl(owner: SessionId) -> Option<Lifetime> {
    let ttl_ms = owner.0 ^ i64::MIN;
    (1..=Lifetime::TTL_MS_MAX).contains(&ttl_ms).then_some(Lifetime::Ttl(ttl_ms))
}

fn parent(path: &str) -> Result<&str, Damage> {
    path::ancestry(valid(path)?).nth(1).ok_or_else(|| Damage::Path(path.to_owned()))
}

fn valid(path: &str) -> Result<&str, Damage> {
    // A corrupt length makes the path include other znodes' data, which must not be logged.
    let shown = || path.chars().take_while(|it| !it.is_control()).take(200).collect();
    if path::is_valid(path) { Ok(path) } else { Err(Damage::Path(shown())) }
}
