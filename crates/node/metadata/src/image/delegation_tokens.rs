//! Stores the records of delegation tokens (KIP-48, KIP-900). The records contain no secrets.

use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use protocol::generated::metadata::{
    DelegationTokenRecord, MetadataRecord, RemoveDelegationTokenRecord,
};
use protocol::mutant;

use super::SnapshotWriter;

/// The cluster's delegation tokens, by token id.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct DelegationTokensImage {
    tokens: OrdMap<String, Arc<DelegationTokenRecord>>,
}

impl DelegationTokensImage {
    pub(super) fn put(&mut self, record: &DelegationTokenRecord) {
        self.tokens.insert(record.token_id.clone(), Arc::new(record.clone()));
    }

    pub(super) fn remove(&mut self, record: &RemoveDelegationTokenRecord) {
        self.tokens.remove(&record.token_id);
    }

    pub(super) fn write(&self, writer: &mut SnapshotWriter) {
        if !self.tokens.is_empty() && !writer.version.has_delegation_tokens() {
            writer.add_loss("delegation tokens");
            return;
        }
        for token in self.tokens.values() {
            writer.first(MetadataRecord::DelegationToken((**token).clone()));
        }
    }

    pub fn get(&self, id: &str) -> Option<&DelegationTokenRecord> {
        self.tokens.get(id).map(|token| &**token)
    }

    /// Returns the ids of the tokens that were added or removed since the `earlier` image. The
    /// comparison is fast because it skips the data that both images share.
    pub fn ids_changed_since<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = &'a str> {
        earlier.tokens.diff(&self.tokens).filter_map(|change| match change {
            DiffItem::Add(id, _) | DiffItem::Remove(id, _) => Some(id.as_str()),
            DiffItem::Update { .. } => None,
        })
    }

    /// Returns whether a token of the `earlier` image is gone, or now expires sooner.
    pub fn has_revocations_since(&self, earlier: &Self) -> bool {
        earlier.tokens.diff(&self.tokens).any(|change| match change {
            DiffItem::Add(..) => false,
            DiffItem::Remove(..) => true,
            DiffItem::Update { old: (_, old), new: (_, new) } => {
                new.expiration_timestamp < old.expiration_timestamp
            }
        })
    }

    /// Returns the number of tokens, including expired tokens that have not been removed yet.
    pub fn count(&self) -> usize {
        self.tokens.len()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<DelegationTokenRecord>> {
        self.tokens.values()
    }
}

/// Returns the token's remaining lifetime at `wall_ms`, or `None` if the token has expired.
pub fn token_lifetime_ms(token: &DelegationTokenRecord, wall_ms: i64) -> Option<u64> {
    mutant!(delegation_tokens_last_until_they_are_removed { return Some(1) });
    let end_ms = token.expiration_timestamp.min(token.max_timestamp);
    u64::try_from(end_ms.saturating_sub(wall_ms)).ok()
}
