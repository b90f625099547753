//! The watches of a session, by their paths on the server. A server forgets them with the
//! connection, so the client sets them again after a reconnect.

use std::collections::BTreeSet;

use protocol::Collect;
use znode::wire::{ErrorCode, EventType, Request, SetWatches2, WatchRequest, WatcherEvent, Zxid};

/// The size at which a SetWatches request is split, as in the Java client.
const REQUEST_BYTES: usize = 128 << 10;

/// The mode of an AddWatch request.
#[derive(Debug, Clone, Copy)]
pub(crate) enum WatchMode {
    Persistent = 0,
    Recursive = 1,
}

/// The watches that a RemoveWatches request selects.
#[derive(Debug, Clone, Copy)]
pub(crate) enum WatcherType {
    Children = 1,
    Data = 2,
    Any = 3,
    Persistent = 4,
    Recursive = 5,
}

#[derive(Debug, Default)]
pub(super) struct Watches(BTreeSet<(Kind, String)>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Data,
    /// A data watch on a znode that does not exist.
    Exist,
    Child,
    Persistent,
    Recursive,
}

impl Watches {
    /// Records the watch that a request with this outcome has set.
    pub(super) fn register(&mut self, request: Request, error: ErrorCode) {
        use Request::{AddWatch, Exists, GetChildren, GetChildren2, GetData};
        self.0.insert(match (request, error) {
            (Exists(it) | GetData(it), ErrorCode::OK) if it.watch => (Kind::Data, it.path),
            (Exists(it), ErrorCode::NO_NODE) if it.watch => (Kind::Exist, it.path),
            (GetChildren(it) | GetChildren2(it), ErrorCode::OK) if it.watch => {
                (Kind::Child, it.path)
            }
            (AddWatch(it), ErrorCode::OK) if it.kind == WatchMode::Persistent as i32 => {
                (Kind::Persistent, it.path)
            }
            (AddWatch(it), ErrorCode::OK) => (Kind::Recursive, it.path),
            _ => return,
        });
    }

    /// Forgets the one-time watches that an event has used, and returns the name of its type.
    pub(super) fn fire(&mut self, event: &WatcherEvent) -> &'static str {
        let (name, used): (_, &[_]) = match event.kind {
            EventType::NODE_CREATED => ("NodeCreated", &[Kind::Data, Kind::Exist]),
            EventType::NODE_DATA_CHANGED => ("NodeDataChanged", &[Kind::Data, Kind::Exist]),
            EventType::NODE_DELETED => ("NodeDeleted", &[Kind::Data, Kind::Exist, Kind::Child]),
            EventType::NODE_CHILDREN_CHANGED => ("NodeChildrenChanged", &[Kind::Child]),
            _ => ("None", &[]),
        };
        for kind in used {
            self.0.remove(&(*kind, event.path.clone()));
        }
        name
    }

    /// Forgets the selected watches, and returns the event types that report it.
    pub(super) fn remove(&mut self, request: &WatchRequest) -> BTreeSet<&'static str> {
        let kinds = [
            (Kind::Child, WatcherType::Children, "ChildWatchRemoved"),
            (Kind::Data, WatcherType::Data, "DataWatchRemoved"),
            (Kind::Exist, WatcherType::Data, "DataWatchRemoved"),
            (Kind::Persistent, WatcherType::Persistent, "PersistentWatchRemoved"),
            (Kind::Recursive, WatcherType::Recursive, "PersistentWatchRemoved"),
        ];
        let removed = kinds.into_iter().filter_map(|(kind, selector, event)| {
            let is_selected = [selector as i32, WatcherType::Any as i32].contains(&request.kind);
            (is_selected && self.0.remove(&(kind, request.path.clone()))).then_some(event)
        });
        removed.collect_set()
    }

    /// The requests that set all watches again, and fire those with a change after `zxid`.
    pub(super) fn restoring_requests(&self, zxid: Zxid) -> Vec<Request> {
        let (mut requests, mut watches) = (Vec::new(), self.0.iter().peekable());
        while watches.peek().is_some() {
            let (mut batch, mut bytes) = (SetWatches2::default(), 0);
            batch.one_time.zxid = zxid;
            while let Some((kind, path)) = watches.next_if(|_| bytes < REQUEST_BYTES) {
                let paths = match kind {
                    Kind::Data => &mut batch.one_time.data,
                    Kind::Exist => &mut batch.one_time.exist,
                    Kind::Child => &mut batch.one_time.child,
                    Kind::Persistent => &mut batch.persistent,
                    Kind::Recursive => &mut batch.recursive,
                };
                paths.push(path.clone());
                bytes += path.len();
            }
            // ZooKeeper before 3.6 has no SetWatches2.
            requests.push(match batch.persistent.is_empty() && batch.recursive.is_empty() {
                true => Request::SetWatches(batch.one_time),
                false => Request::SetWatches2(batch),
            });
        }
        requests
    }
}

#[cfg(test)]
mod tests {
    use znode::wire::{ReadRequest, SetWatches};

    use super::*;

    fn read(path: &str) -> ReadRequest {
        ReadRequest { path: path.to_owned(), watch: true }
    }

    #[test]
    fn only_watches_that_are_set_and_unused_are_restored() {
        let mut watches = Watches::default();
        watches.register(Request::GetData(read("/a")), ErrorCode::OK);
        watches.register(Request::GetChildren(read("/a")), ErrorCode::OK);
        watches.register(Request::GetData(read("/b")), ErrorCode::NO_NODE);
        watches.register(Request::Exists(read("/c")), ErrorCode::NO_NODE);
        let kind = EventType::NODE_DATA_CHANGED;
        watches.fire(&WatcherEvent { kind, state: 3, path: "/a".to_owned() });
        let (exist, child) = (vec!["/c".to_owned()], vec!["/a".to_owned()]);
        let expected = SetWatches { zxid: Zxid(7), data: Vec::new(), exist, child };
        assert_eq!(watches.restoring_requests(Zxid(7)), [Request::SetWatches(expected)]);
    }

    #[test]
    fn many_watches_are_restored_in_several_requests() {
        let mut watches = Watches::default();
        for index in 0..300 {
            watches.register(Request::GetData(read(&format!("/{index:01023}"))), ErrorCode::OK);
        }
        assert_eq!(watches.restoring_requests(Zxid(7)).len(), 3);
    }
}
