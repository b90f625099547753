//! Counts over the members of a group, updated with each record, so that a request costs as much
//! as its own member and not as much as the group.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use protocol::Collect;

use super::member::Member;

/// A multiset of names.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct NameCounts(OrdMap<Arc<str>, usize>);

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct MemberCounts {
    /// The server assignors that members have chosen.
    pub(super) assignors: NameCounts,
    /// Number of members that use the classic protocol.
    pub(super) classic_count: usize,
    /// The protocols that these members support.
    pub(super) classic_protocols: NameCounts,
}

impl NameCounts {
    pub(super) fn add(&mut self, name: &str) {
        if let Some(count) = self.0.get_mut(name) {
            *count += 1;
        } else {
            self.0.insert(name.into(), 1);
        }
    }

    pub(super) fn remove(&mut self, name: &str) {
        if let Some(count) = self.0.get_mut(name) {
            *count -= 1;
            if *count == 0 {
                self.0.remove(name);
            }
        }
    }

    pub(super) fn count(&self, name: &str) -> usize {
        self.0.get(name).copied().unwrap_or(0)
    }

    /// The distinct names, sorted.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(|name| &**name)
    }
}

impl MemberCounts {
    pub(super) fn add(&mut self, member: &Member) {
        self.update(member, NameCounts::add);
        self.classic_count += usize::from(member.uses_classic_protocol());
    }

    pub(super) fn remove(&mut self, member: &Member) {
        self.update(member, NameCounts::remove);
        self.classic_count -= usize::from(member.uses_classic_protocol());
    }

    /// Whether all members that use the classic protocol support a protocol.
    pub(super) fn is_common_protocol(&self, name: &str) -> bool {
        self.classic_protocols.count(name) == self.classic_count
    }

    fn update(&mut self, member: &Member, update: fn(&mut NameCounts, &str)) {
        if let Some(assignor) = &member.details.server_assignor {
            update(&mut self.assignors, assignor);
        }
        let protocols = member.classic().into_iter().flat_map(|it| &it.supported_protocols);
        let names: BTreeSet<&str> = protocols.map(|protocol| protocol.name.as_str()).collect_set();
        for name in names {
            update(&mut self.classic_protocols, name);
        }
    }
}
