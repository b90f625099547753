//! A version of the tree. A clone takes constant time and is not affected by later changes.
//!
//! The tree is a flat ordered set, so no operation recurses, however deep a path is.
//!
//! Invariant: the indexes, the digest and the size change only in `Tree::account`.

mod quota;
mod znode;

use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdSet;

use crate::wire::{ErrorCode, SessionId, StatPersisted};
use crate::{acl, path};
pub use quota::{LIMITS_NAME, Quota, USAGE_NAME, quota_path};
pub use znode::{Attributes, Lifetime, Znode};

#[derive(Debug, Clone, Default)]
pub struct Tree {
    znodes: OrdSet<Znode>,
    ephemerals: OrdSet<(SessionId, Arc<str>)>,
    /// The paths of containers and of znodes with a TTL.
    expiring: OrdSet<Arc<str>>,
    /// The paths that have a quota.
    limited: OrdSet<Arc<str>>,
    digest: i64,
    size_bytes: i64,
}

impl Tree {
    /// The tree of a new ensemble.
    pub fn initial() -> Self {
        let mut tree = Self::default();
        for (path, child_count) in path::BUILT_IN.into_iter().zip([1, 2, 0, 0]) {
            let (permissions, aversion) =
                if path == path::CONFIG { (acl::READ, -1) } else { (acl::ALL, 0) };
            let stat = StatPersisted { aversion, ..StatPersisted::default() };
            let acl = acl::world(permissions).into();
            tree.put(path, Some(&[]), Attributes { stat, child_count, acl });
        }
        tree
    }

    /// Adds or replaces the znode at a valid path, without updating its parent.
    pub(crate) fn put(&mut self, path: &str, data: Option<&[u8]>, attributes: Attributes) -> Znode {
        let znode = Znode::new(path, data, attributes);
        if let Some(replaced) = self.znodes.insert(znode.clone()) {
            self.account(path, &replaced, false);
        }
        self.account(path, &znode, true);
        znode
    }

    /// Removes a znode, without updating its parent.
    pub(crate) fn remove(&mut self, path: &str) -> Result<Znode, ErrorCode> {
        let removed = znode::key(path).and_then(|key| self.znodes.remove(&key[..]));
        removed.inspect(|znode| self.account(path, znode, false)).ok_or(ErrorCode::NO_NODE)
    }

    fn account(&mut self, path: &str, znode: &Znode, is_added: bool) {
        fn set<T: Ord + Clone>(index: &mut OrdSet<T>, item: T, is_added: bool) {
            if is_added {
                index.insert(item)
            } else {
                index.remove(&item)
            };
        }
        let sign = if is_added { 1 } else { -1 };
        self.digest += sign * znode.digest();
        self.size_bytes += sign * (path.len() as i64 + znode.data_size());
        match znode.lifetime() {
            Lifetime::Persistent => {}
            Lifetime::Ephemeral(owner) => set(&mut self.ephemerals, (owner, path.into()), is_added),
            Lifetime::Container | Lifetime::Ttl(_) => {
                set(&mut self.expiring, path.into(), is_added)
            }
        }
        if let Some(limited) = quota::subject(path, LIMITS_NAME) {
            set(&mut self.limited, limited.into(), is_added);
        }
    }

    /// # Errors
    /// `NO_NODE`, also for an invalid path.
    pub fn get(&self, path: &str) -> Result<&Znode, ErrorCode> {
        znode::key(path).and_then(|key| self.znodes.get(&key[..])).ok_or(ErrorCode::NO_NODE)
    }

    /// All znodes, each after its parent.
    pub fn iter(&self) -> impl Iterator<Item = &Znode> {
        self.znodes.iter()
    }

    /// The children of a znode, sorted by name.
    pub fn children(&self, path: &str) -> impl Iterator<Item = &Znode> {
        self.with_prefix(path, 0)
    }

    pub fn descendants(&self, path: &str) -> impl Iterator<Item = &Znode> {
        self.children(path).chain(self.with_prefix(path, b'/'))
    }

    /// The paths of a session's ephemerals.
    pub fn ephemerals(&self, session: SessionId) -> impl Iterator<Item = &Arc<str>> {
        let following = self.ephemerals.range((session, Arc::default())..);
        following.map_while(move |(owner, path)| (*owner == session).then_some(path))
    }

    pub(crate) fn expiring(&self) -> impl Iterator<Item = &Arc<str>> {
        self.expiring.iter()
    }

    pub fn znode_count(&self) -> usize {
        self.znodes.len()
    }

    pub fn ephemeral_count(&self) -> usize {
        self.ephemerals.len()
    }

    /// ZooKeeper's digest: the sum of a checksum of each znode, which does not cover its ACL.
    pub const fn digest(&self) -> i64 {
        self.digest
    }

    /// The size of all paths and data.
    pub const fn size_bytes(&self) -> i64 {
        self.size_bytes
    }

    /// The znodes whose key starts with `path` and `separator`.
    fn with_prefix(&self, path: &str, separator: u8) -> impl Iterator<Item = &Znode> {
        let bound = |byte| [path.trim_end_matches('/').as_bytes(), &[byte]].concat();
        let (start, end) = (bound(separator), bound(separator + 1));
        self.znodes.range::<_, [u8]>((Bound::Included(&start[..]), Bound::Excluded(&end[..])))
    }
}
