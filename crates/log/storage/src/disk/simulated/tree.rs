//! The directory tree of the simulated disk, in two versions: the current entries, and the durable
//! entries that survive a crash. Other modules handle file content, locks and injected faults.
//!
//! Changes to directory entries are queued in order until an fsync makes them durable. An fsync of
//! a directory persists the changes in that directory and the earlier changes that they depend on.
//! For example, a file that was moved into the directory durably leaves its old directory. The
//! fsync does not persist the directory's own entry, which belongs to the parent. A crash keeps a
//! prefix of the remaining changes, as a journaling file system does.
//!
//! Invariants:
//! - The root always exists.
//! - A node has a `place` if and only if a current directory entry refers to the node.
//! - A node exists as long as a current entry, a durable entry or an unsynced change refers to it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use super::super::{DirectoryEntry, DiskErrorKind};
use super::content::Content;
use super::pages::PAGE_BYTES;
use protocol::random::SplitMix64;

/// Identifies a file or directory independently of its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NodeId(u64);

#[derive(Debug, Clone)]
pub(super) struct Tree {
    nodes: BTreeMap<NodeId, Node>,
    nodes_created: u64,
    /// The changes to directory entries that are not durable yet, oldest first.
    unsynced: Vec<Change>,
}

#[derive(Debug, Clone)]
struct Node {
    place: Option<Slot>,
    references: usize,
    kind: NodeKind,
}

#[derive(Debug, Clone)]
enum NodeKind {
    File(Content),
    Directory(Directory),
}

#[derive(Debug, Default, Clone)]
struct Directory {
    current: BTreeMap<String, NodeId>,
    durable: BTreeMap<String, NodeId>,
}

/// The location of a directory entry: the parent directory and the name within it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Slot {
    directory: NodeId,
    name: String,
}

/// An atomic change of directory entries. Each pair holds an entry and the node that the entry then
/// refers to, or `None` if the entry is removed.
#[derive(Debug, Clone)]
struct Change(Vec<(Slot, Option<NodeId>)>);

const ROOT: NodeId = NodeId(0);

impl Tree {
    pub(super) fn new() -> Self {
        let kind = NodeKind::Directory(Directory::default());
        let root = Node { place: None, references: 1, kind };
        Self { nodes: BTreeMap::from([(ROOT, root)]), nodes_created: 1, unsynced: Vec::new() }
    }

    pub(super) fn create_file(&mut self, path: &Path) -> Result<NodeId, DiskErrorKind> {
        let slot = self.slot(path)?;
        if self.entry(&slot).is_some() {
            return Err(DiskErrorKind::AlreadyExists);
        }
        Ok(self.create(slot, NodeKind::File(Content::default())))
    }

    pub(super) fn create_directories(
        &mut self,
        path: &Path,
        mut free_bytes: u64,
    ) -> Result<(), DiskErrorKind> {
        let mut directory = ROOT;
        for name in names(path)? {
            let slot = Slot { directory, name: name.to_owned() };
            directory = match self.entry(&slot) {
                Some(existing) => existing,
                None => {
                    let left = free_bytes.checked_sub(PAGE_BYTES as u64);
                    free_bytes = left.ok_or(DiskErrorKind::NoSpace)?;
                    self.create(slot, NodeKind::Directory(Directory::default()))
                }
            };
            self.directory(directory)?;
        }
        Ok(())
    }

    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> Result<(), DiskErrorKind> {
        let (from, to) = (self.slot(from)?, self.slot(to)?);
        let node = self.entry(&from).ok_or(DiskErrorKind::NotFound)?;
        if from == to {
            return Ok(());
        }
        let is_into_itself = self.ancestors(to.directory).contains(&node);
        let can_replace = match self.entry(&to) {
            None => true,
            Some(replaced) => match (self.directory(node), self.directory(replaced)) {
                (Err(_), Err(_)) => true,
                (Ok(_), Ok(replaced)) => replaced.current.is_empty(),
                _ => false,
            },
        };
        if is_into_itself || !can_replace {
            return Err(DiskErrorKind::Failed);
        }
        self.change(Change(vec![(from, None), (to, Some(node))]));
        Ok(())
    }

    pub(super) fn remove_file(&mut self, path: &Path) -> Result<(), DiskErrorKind> {
        let slot = self.slot(path)?;
        let node = self.entry(&slot).ok_or(DiskErrorKind::NotFound)?;
        self.file(node).ok_or(DiskErrorKind::Failed)?;
        self.change(Change(vec![(slot, None)]));
        Ok(())
    }

    /// Removes a directory recursively, one entry at a time and deepest first, so a crash can leave
    /// the removal incomplete.
    pub(super) fn remove_directory(&mut self, path: &Path) -> Result<(), DiskErrorKind> {
        let slot = self.slot(path)?;
        let top = self.entry(&slot).ok_or(DiskErrorKind::NotFound)?;
        self.directory(top)?;
        let mut slots = vec![slot];
        let mut next = 0;
        while let Some(slot) = slots.get(next) {
            let directory = self.entry(slot).ok_or(DiskErrorKind::NotFound)?;
            if let Ok(Directory { current, .. }) = self.directory(directory) {
                slots.extend(current.keys().map(|name| Slot { directory, name: name.clone() }));
            }
            next += 1;
        }
        for slot in slots.into_iter().rev() {
            self.change(Change(vec![(slot, None)]));
        }
        Ok(())
    }

    pub(super) fn sync_directory(&mut self, path: &Path) -> Result<(), DiskErrorKind> {
        let synced = self.find(path)?;
        self.directory(synced)?;
        let mut built_on = BTreeSet::new();
        self.unsynced.reverse();
        let durable = Vec::from_iter(self.unsynced.extract_if(.., |change| {
            let is_durable =
                change.slots().any(|slot| slot.directory == synced || built_on.contains(slot));
            if is_durable {
                built_on.extend(change.slots().cloned());
            }
            is_durable
        }));
        self.unsynced.reverse();
        for change in durable.into_iter().rev() {
            self.make_durable(&change);
        }
        Ok(())
    }

    /// Simulates a power loss. Keeps a random number of the oldest unsynced directory changes, and
    /// a random part of each file's unsynced content.
    pub(super) fn crash(&mut self, random: &mut SplitMix64) {
        let kept = random.below(self.unsynced.len() as u64 + 1) as usize;
        let unsynced = std::mem::take(&mut self.unsynced);
        unsynced[..kept].iter().for_each(|change| self.make_durable(change));
        let mut released: Vec<_> = unsynced[kept..].iter().flat_map(Change::nodes).collect();
        let mut retained = Vec::new();
        for node in self.nodes.values_mut() {
            node.place = None;
            if let NodeKind::Directory(directory) = &mut node.kind {
                released.extend(directory.current.values());
                retained.extend(directory.durable.values());
                directory.current = directory.durable.clone();
            }
        }
        retained.into_iter().for_each(|node| self.retain(node));
        self.release(released);
        let mut directories = vec![ROOT];
        while let Some(directory) = directories.pop() {
            for (name, node) in self.directory_mut(directory).current.clone() {
                let slot = Slot { directory, name };
                let found = self.nodes.get_mut(&node).expect("a name refers to it");
                found.place = Some(slot);
                match &mut found.kind {
                    NodeKind::File(content) => content.crash(random),
                    NodeKind::Directory(_) => directories.push(node),
                }
            }
        }
    }

    /// Records that all file handles are closed, which clears the fsync failures of all files.
    pub(super) fn close_files(&mut self) {
        for node in self.nodes.values_mut() {
            if let NodeKind::File(content) = &mut node.kind {
                content.close();
            }
        }
    }

    /// Returns a file's content, or `None` if the node is a directory or no longer exists.
    pub(super) fn file_mut(&mut self, node: NodeId) -> Option<&mut Content> {
        match &mut self.nodes.get_mut(&node)?.kind {
            NodeKind::File(content) => Some(content),
            NodeKind::Directory(_) => None,
        }
    }

    pub(super) fn file(&self, node: NodeId) -> Option<&Content> {
        match &self.nodes.get(&node)?.kind {
            NodeKind::File(content) => Some(content),
            NodeKind::Directory(_) => None,
        }
    }

    pub(super) fn find(&self, path: &Path) -> Result<NodeId, DiskErrorKind> {
        let mut node = ROOT;
        for name in names(path)? {
            let entries = &self.directory(node)?.current;
            node = *entries.get(name).ok_or(DiskErrorKind::NotFound)?;
        }
        Ok(node)
    }

    pub(super) fn list(&self, path: &Path) -> Result<Vec<DirectoryEntry>, DiskErrorKind> {
        let entries = &self.directory(self.find(path)?)?.current;
        let listed = entries.iter().map(|(name, node)| {
            let file = self.file(*node);
            DirectoryEntry {
                name: name.clone(),
                is_directory: file.is_none(),
                size: file.map_or(0, |content| content.current().size()),
            }
        });
        Ok(listed.collect())
    }

    /// Returns the node's current path, or `None` if the node has been removed.
    pub(super) fn path(&self, node: NodeId) -> Option<PathBuf> {
        let mut names = Vec::new();
        let mut node = node;
        while node != ROOT {
            let slot = self.nodes.get(&node)?.place.as_ref()?;
            names.push(&slot.name);
            node = slot.directory;
        }
        let mut path = PathBuf::from("/");
        path.extend(names.into_iter().rev());
        Some(path)
    }

    /// Returns the files that would exist after a crash that loses all unsynced changes.
    pub(super) fn durable_files(&self) -> Vec<(PathBuf, &Content)> {
        let mut files = Vec::new();
        let mut open = vec![(PathBuf::from("/"), ROOT)];
        while let Some((path, node)) = open.pop() {
            match self.nodes.get(&node).map(|node| &node.kind) {
                Some(NodeKind::Directory(directory)) => {
                    let entries = directory.durable.iter();
                    open.extend(entries.map(|(name, node)| (path.join(name), *node)));
                }
                Some(NodeKind::File(content)) => files.push((path, content)),
                None => {}
            }
        }
        files
    }

    /// Returns the bytes used by all files and directories that have not been removed. The root
    /// directory takes no space.
    pub(super) fn space_bytes(&self) -> u64 {
        let named = self.nodes.values().filter(|node| node.place.is_some());
        let bytes = named.map(|node| match &node.kind {
            NodeKind::File(content) => content.current().space_bytes(),
            NodeKind::Directory(_) => PAGE_BYTES as u64,
        });
        bytes.sum()
    }

    fn create(&mut self, slot: Slot, kind: NodeKind) -> NodeId {
        let node = NodeId(self.nodes_created);
        self.nodes_created += 1;
        self.nodes.insert(node, Node { place: None, references: 0, kind });
        self.change(Change(vec![(slot, Some(node))]));
        node
    }

    fn change(&mut self, change: Change) {
        change.nodes().for_each(|node| self.retain(node));
        let mut released = Vec::new();
        for (slot, node) in &change.0 {
            let names = &mut self.directory_mut(slot.directory).current;
            let previous = set_name(names, &slot.name, *node);
            released.extend(previous);
            if let Some(previous) = previous.and_then(|previous| self.nodes.get_mut(&previous)) {
                previous.place = None;
            }
            if let Some(node) = node.and_then(|node| self.nodes.get_mut(&node)) {
                node.place = Some(slot.clone());
                node.references += 1;
            }
        }
        self.unsynced.push(change);
        self.release(released);
    }

    /// Applies a change to the durable directory entries. The caller has already removed the change
    /// from `unsynced`.
    fn make_durable(&mut self, change: &Change) {
        let mut released: Vec<_> = change.nodes().collect();
        for (slot, node) in &change.0 {
            let names = &mut self.directory_mut(slot.directory).durable;
            released.extend(set_name(names, &slot.name, *node));
            node.iter().for_each(|node| self.retain(*node));
        }
        self.release(released);
    }

    fn retain(&mut self, node: NodeId) {
        self.nodes.get_mut(&node).expect("the caller holds a reference").references += 1;
    }

    /// Drops one reference to each node, and removes the nodes that have none left.
    fn release(&mut self, mut released: Vec<NodeId>) {
        while let Some(id) = released.pop() {
            let node = self.nodes.get_mut(&id).expect("the caller holds a reference");
            node.references -= 1;
            if node.references == 0
                && let Some(Node { kind: NodeKind::Directory(names), .. }) = self.nodes.remove(&id)
            {
                released.extend(names.current.values().chain(names.durable.values()));
            }
        }
    }

    /// Splits a path into its parent directory's node and its last name. Fails if the parent
    /// directory does not exist.
    fn slot(&self, path: &Path) -> Result<Slot, DiskErrorKind> {
        let name = names(path)?.pop().ok_or(DiskErrorKind::Failed)?.to_owned();
        let directory = self.find(path.parent().unwrap_or(Path::new("/")))?;
        self.directory(directory)?;
        Ok(Slot { directory, name })
    }

    fn entry(&self, slot: &Slot) -> Option<NodeId> {
        let directory = self.directory(slot.directory).ok()?;
        directory.current.get(&slot.name).copied()
    }

    /// Returns the node, followed by all its parent directories up to the root.
    fn ancestors(&self, node: NodeId) -> Vec<NodeId> {
        let parent = |node: &NodeId| Some(self.nodes.get(node)?.place.as_ref()?.directory);
        std::iter::successors(Some(node), parent).collect()
    }

    fn directory(&self, node: NodeId) -> Result<&Directory, DiskErrorKind> {
        match self.nodes.get(&node).map(|node| &node.kind) {
            Some(NodeKind::Directory(directory)) => Ok(directory),
            Some(NodeKind::File(_)) => Err(DiskErrorKind::Failed),
            None => Err(DiskErrorKind::NotFound),
        }
    }

    fn directory_mut(&mut self, node: NodeId) -> &mut Directory {
        match self.nodes.get_mut(&node).map(|node| &mut node.kind) {
            Some(NodeKind::Directory(directory)) => directory,
            _ => unreachable!("a slot is in a directory, which is kept while a change names it"),
        }
    }
}

impl Change {
    fn slots(&self) -> impl Iterator<Item = &Slot> {
        self.0.iter().map(|(slot, _)| slot)
    }

    /// Returns the directories and nodes that this change refers to.
    fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.0.iter().flat_map(|(slot, node)| [Some(slot.directory), *node]).flatten()
    }
}

/// Points the directory entry `name` to `node`, or removes the entry if `node` is `None`. Returns
/// the node that the entry referred to before.
fn set_name(
    names: &mut BTreeMap<String, NodeId>,
    name: &str,
    node: Option<NodeId>,
) -> Option<NodeId> {
    match node {
        Some(node) => names.insert(name.to_owned(), node),
        None => names.remove(name),
    }
}

/// Splits a path into its components. Fails if the path contains `..` or is not valid Unicode.
fn names(path: &Path) -> Result<Vec<&str>, DiskErrorKind> {
    let parts = path.components().filter_map(|part| match part {
        Component::RootDir | Component::CurDir => None,
        Component::Normal(name) => Some(name.to_str().ok_or(DiskErrorKind::Failed)),
        Component::ParentDir | Component::Prefix(_) => Some(Err(DiskErrorKind::Failed)),
    });
    parts.collect()
}
