//! SCRAM credentials from the metadata that the node has applied.

use crate::metadata_cache::MetadataCache;
use metadata::image;
use security::Secret;
use security::sasl::scram::{ScramCredential, ScramCredentials, ScramMechanism};
use std::sync::Arc;

#[derive(Debug)]
pub(super) struct MetadataCredentials(pub(super) Arc<MetadataCache>);

impl ScramCredentials for MetadataCredentials {
    fn get(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let published = self.0.current();
        let stored =
            published.image.scram().credential(image::ScramMechanism(mechanism.id()), user)?;
        Some(ScramCredential {
            salt: Secret::new(stored.salt.bytes()),
            stored_key: Secret::new(stored.stored_key.bytes()),
            server_key: Secret::new(stored.server_key.bytes()),
            iterations: stored.iterations,
        })
    }
}
