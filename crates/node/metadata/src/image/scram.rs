//! Stores the SCRAM credentials (KIP-900), and writes them to snapshots.
//!
//! This module does not authenticate clients.
//!
//! Invariant: `Debug` never prints the secrets of a credential.

use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use protocol::generated::metadata::{
    MetadataRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord,
};
use security::Secret;
pub use security::sasl::scram::ScramCredential;

use super::SnapshotWriter;

/// A SCRAM mechanism, represented by its code in records and requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ScramMechanism(pub i8);

/// The SCRAM credentials, by mechanism and user name.
#[derive(Debug, Clone, Default)]
pub struct ScramImage {
    credentials: OrdMap<(ScramMechanism, String), Arc<ScramCredential>>,
    /// The number of credentials that were removed since the image was loaded from a snapshot.
    removal_count: u64,
    /// The `removal_count` at the creation of each credential. Snapshots do not store it.
    generations: OrdMap<(ScramMechanism, String), u64>,
}

/// Two images of one offset are equal, even if they were loaded from different snapshots.
impl PartialEq for ScramImage {
    fn eq(&self, other: &Self) -> bool {
        self.credentials == other.credentials
    }
}

impl ScramMechanism {
    /// The `SCRAM-SHA-256` mechanism.
    pub const SHA_256: Self = Self(1);
    /// The `SCRAM-SHA-512` mechanism.
    pub const SHA_512: Self = Self(2);
}

/// Returns the metadata record that sets a user's credential for one mechanism.
pub(crate) fn scram_record(
    credential: &ScramCredential,
    mechanism: ScramMechanism,
    user: &str,
) -> MetadataRecord {
    MetadataRecord::UserScramCredential(UserScramCredentialRecord {
        name: user.to_owned(),
        mechanism: mechanism.0,
        salt: credential.salt.reveal().clone(),
        stored_key: credential.stored_key.reveal().clone(),
        server_key: credential.server_key.reveal().clone(),
        iterations: credential.iterations,
    })
}

impl ScramImage {
    pub(super) fn put(&mut self, record: &UserScramCredentialRecord) {
        let key = (ScramMechanism(record.mechanism), record.name.clone());
        let credential = ScramCredential {
            salt: Secret::new(record.salt.clone()),
            stored_key: Secret::new(record.stored_key.clone()),
            server_key: Secret::new(record.server_key.clone()),
            iterations: record.iterations,
        };
        self.generations.entry(key.clone()).or_insert(self.removal_count);
        self.credentials.insert(key, Arc::new(credential));
    }

    pub(super) fn remove(&mut self, record: &RemoveUserScramCredentialRecord) {
        let key = (ScramMechanism(record.mechanism), record.name.clone());
        self.credentials.remove(&key);
        self.generations.remove(&key);
        self.removal_count += 1;
    }

    pub(super) fn write(&self, writer: &mut SnapshotWriter) {
        if !self.credentials.is_empty() && !writer.version.has_scram() {
            writer.add_loss("SCRAM credentials");
            return;
        }
        for (mechanism, user, credential) in self.iter() {
            writer.first(scram_record(credential, mechanism, user));
        }
    }

    pub fn credential(&self, mechanism: ScramMechanism, user: &str) -> Option<&ScramCredential> {
        let credential = self.credentials.get(&(mechanism, user.to_owned()));
        credential.map(Arc::as_ref)
    }

    /// Returns a number that grows when the credential is deleted and created again, but not when
    /// its password changes. Loading a snapshot resets the number to 0.
    pub fn generation(&self, mechanism: ScramMechanism, user: &str) -> Option<u64> {
        self.generations.get(&(mechanism, user.to_owned())).copied()
    }

    /// Returns whether a credential of the `earlier` image is gone, or has another generation.
    pub fn has_removals_since(&self, earlier: &Self) -> bool {
        let mut changes = earlier.generations.diff(&self.generations);
        changes.any(|change| !matches!(change, DiffItem::Add(..)))
    }

    /// Returns every credential with its mechanism and user name.
    pub fn iter(&self) -> impl Iterator<Item = (ScramMechanism, &str, &ScramCredential)> {
        let credentials = self.credentials.iter();
        credentials.map(|((mechanism, user), credential)| (*mechanism, &**user, &**credential))
    }
}
