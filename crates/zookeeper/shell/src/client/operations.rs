//! The requests that several commands use or that need the chroot, and the traversal of a subtree.

use std::collections::VecDeque;

use znode::wire::{
    Buffer, CreateMode, CreateRequest, CreateTtlRequest, DecodeError, ErrorCode, Jute, MultiHeader,
    OpCode, Operations, PathAndVersion, ReadRequest, Request, SetData, Stat, WatchRequest,
};

use super::connect_string::strip_chroot;
use super::{Client, Error, Pending, WatcherType, validate_path};

pub(crate) const ANY_VERSION: i32 = -1;
/// The number of znodes whose children a traversal requests in advance.
const READ_AHEAD: usize = 64;
/// The same for a traversal whose order is free.
const BREADTH_READ_AHEAD: usize = 1000;
/// The size at which a `multi` is split: half of the default `jute.maxbuffer`.
const MULTI_BYTES: usize = 512 << 10;
/// The size of a delete in a `multi`, without its path.
const DELETE_BYTES: usize = 17;

/// A response that ends with a stat.
pub(crate) struct WithStat<T>(pub(crate) T, pub(crate) Stat);

pub(crate) fn child_path(parent: &str, name: &str) -> String {
    format!("{}/{name}", parent.trim_end_matches('/'))
}

impl Client {
    /// Returns the path of the new znode.
    pub(crate) fn create(
        &self,
        mut create: CreateRequest,
        ttl_ms: Option<i64>,
    ) -> Result<String, Error> {
        let path = std::mem::take(&mut create.path);
        create.path = match create.mode {
            // The sequence number may be the whole name.
            CreateMode::PERSISTENT_SEQUENTIAL
            | CreateMode::EPHEMERAL_SEQUENTIAL
            | CreateMode::TTL_SEQUENTIAL => {
                validate_path(&format!("{path}1")).map(|()| format!("{}{path}", self.chroot))?
            }
            _ => self.server_path(&path)?,
        };
        let request = match ttl_ms {
            Some(ttl_ms) => Request::CreateTtl(CreateTtlRequest { create, ttl_ms }),
            None if create.mode == CreateMode::CONTAINER => Request::CreateContainer(create),
            None => Request::Create(create),
        };
        let created: String = self.submit(&path, request).wait()?;
        Ok(strip_chroot(&self.chroot, &created).to_owned())
    }

    pub(crate) fn stat(&self, path: &str, watch: bool) -> Pending<Stat> {
        self.request(path, |path| Request::Exists(ReadRequest { path, watch }))
    }

    pub(crate) fn data(&self, path: &str, watch: bool) -> Pending<WithStat<Buffer>> {
        self.request(path, |path| Request::GetData(ReadRequest { path, watch }))
    }

    pub(crate) fn children(&self, path: &str, watch: bool) -> Pending<Vec<String>> {
        self.request(path, |path| Request::GetChildren(ReadRequest { path, watch }))
    }

    pub(crate) fn set_data(&self, path: &str, data: Vec<u8>, version: i32) -> Pending<Stat> {
        self.request(path, |path| Request::SetData(SetData { path, data: Some(data), version }))
    }

    pub(crate) fn delete(&self, path: &str, version: i32) -> Pending<()> {
        self.request(path, |path| Request::Delete(PathAndVersion { path, version }))
    }

    /// Deletes the znodes in order, in transactions of at most `batch_size` znodes. Returns false
    /// at the first transaction that fails.
    pub(crate) fn delete_all(&self, paths: &[String], batch_size: usize) -> Result<bool, Error> {
        let mut paths = paths.iter().peekable();
        while let Some(&first) = paths.peek() {
            let (mut batch, mut bytes) = (Vec::new(), 0);
            while let Some(path) =
                paths.next_if(|_| batch.len() < batch_size && bytes < MULTI_BYTES)
            {
                let path = self.server_path(path)?;
                bytes += DELETE_BYTES + path.len();
                batch.push(Request::Delete(PathAndVersion { path, version: ANY_VERSION }));
            }
            // All results of a failed `multi` are errors, so the first one is enough.
            let result: MultiHeader =
                self.submit(first, Request::Multi(Operations(batch))).wait()?;
            if result.opcode == OpCode::ERROR {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// With `removes_locally`, the watches are also removed if the request fails.
    pub(crate) fn remove_watches(
        &self,
        path: &str,
        kind: WatcherType,
        removes_locally: bool,
    ) -> Pending<()> {
        let request = |path| Request::RemoveWatches(WatchRequest { path, kind: kind as i32 });
        self.enqueue(path, self.server_path(path).map(request), removes_locally)
    }

    /// `root` and its descendants, breadth first. Unlike [`Self::walk`], this needs a round trip
    /// for each level instead of each parent.
    pub(crate) fn subtree(&self, root: &str) -> Result<Vec<String>, Error> {
        self.data(root, false).wait()?;
        let (mut paths, mut pending, mut index) = (vec![root.to_owned()], VecDeque::new(), 0);
        loop {
            let ahead = paths[index..].iter().take(BREADTH_READ_AHEAD).skip(pending.len());
            pending.extend(ahead.map(|path| self.children(path, false)));
            let Some(names) = pending.pop_front() else { return Ok(paths) };
            for name in names.wait_unless(ErrorCode::NO_NODE)?.unwrap_or_default() {
                paths.push(child_path(&paths[index], &name));
            }
            index += 1;
        }
    }

    /// Visits `root`, and then the sorted children of each znode, depth first. A znode is visited
    /// before its children are requested. Znodes that are deleted meanwhile have no children.
    pub(crate) fn walk(
        &self,
        root: &str,
        watch: bool,
        mut visit: impl FnMut(&[String]) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.data(root, watch).wait()?;
        visit(&[root.to_owned()])?;
        let mut stack = vec![(root.to_owned(), None)];
        loop {
            for (path, pending) in stack.iter_mut().rev().take(READ_AHEAD) {
                _ = pending.get_or_insert_with(|| self.children(path, watch));
            }
            let Some((parent, Some(pending))) = stack.pop() else { return Ok(()) };
            let names = pending.wait_unless(ErrorCode::NO_NODE)?.unwrap_or_default();
            let mut paths = Vec::from_iter(names.iter().map(|name| child_path(&parent, name)));
            paths.sort();
            visit(&paths)?;
            stack.extend(paths.into_iter().rev().map(|path| (path, None)));
        }
    }
}

impl<T: Jute> Jute for WithStat<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }

    fn decode(input: &mut &[u8]) -> Result<Self, DecodeError> {
        Ok(Self(T::decode(input)?, Stat::decode(input)?))
    }
}
