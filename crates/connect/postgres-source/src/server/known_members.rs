//! The partitions and children that the checks for DDL have seen.
//!
//! A change can be streamed after its partition was detached or dropped. The catalog then no longer
//! tells to which captured table the change belongs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, Mutex};

use protocol::sync::lock;

use super::fingerprint::Fingerprint;

/// The number of former members in an offset, which are those that were created last.
const FORMER_COUNT_MAX: usize = 1000;

/// The id of each member's nearest captured ancestor, by the member's id. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct KnownMembers(Arc<Mutex<BTreeMap<u32, u32>>>);

impl KnownMembers {
    pub(super) fn learn(&self, fingerprint: &Fingerprint) {
        let mut tables = Vec::from_iter(&fingerprint.tables);
        tables.sort_by_key(|table| Reverse(table.members.len()));
        for table in tables {
            let members = table.members.iter().filter(|member| member.id != table.id);
            lock(&self.0).extend(members.map(|member| (member.id, table.id)));
        }
    }

    /// The members that `fingerprint` no longer has, as JSON.
    pub(super) fn former(&self, fingerprint: &Fingerprint) -> String {
        let tables = fingerprint.tables.iter();
        let current: HashSet<_> = tables.flat_map(|it| &it.members).map(|it| it.id).collect();
        let owners = lock(&self.0);
        let former = owners.iter().rev().filter(|(id, _)| !current.contains(id));
        serde_json::json!(BTreeMap::from_iter(former.take(FORMER_COUNT_MAX))).to_string()
    }

    /// Adds the result of [`Self::former`]. Text in another form is ignored.
    pub(super) fn restore(&self, former: &str) {
        lock(&self.0)
            .extend(serde_json::from_str::<BTreeMap<u32, u32>>(former).unwrap_or_default());
    }

    pub(crate) fn owner(&self, member_id: u32) -> Option<u32> {
        lock(&self.0).get(&member_id).copied()
    }
}
