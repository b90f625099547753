//! Decides whether the leader may issue session passwords.
//!
//! A server of an earlier release rejects an issued password, and omits it from its snapshots.
//! During a rolling upgrade, new sessions therefore still get the derived password.

use std::collections::BTreeMap;

use crate::state::State;
use crate::wire::Zxid;

/// The last transaction that sets the initial ACL of a new ensemble.
const INITIAL_ZXID_MAX: Zxid = Zxid(3);

/// Whether each server that has contacted this one knows issued passwords.
#[derive(Debug, Default)]
pub struct PasswordSupport(BTreeMap<i32, bool>);

impl PasswordSupport {
    pub fn note(&mut self, id: i32, knows_passwords: bool) {
        self.0.insert(id, knows_passwords);
    }

    /// Whether a leader with these other voters may issue passwords. A voter that is down counts as
    /// upgraded only if the ensemble is new or has issued passwords before.
    pub fn is_complete(&self, mut others: impl Iterator<Item = i32>, state: &State) -> bool {
        let is_assumed = state.has_issued_passwords() || state.zxid() <= INITIAL_ZXID_MAX;
        others.all(|id| self.0.get(&id).copied().unwrap_or(is_assumed))
    }
}
