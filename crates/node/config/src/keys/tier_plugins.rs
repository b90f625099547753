//! The keys of Kafka's plugins for tiered storage. Their prefixes are configurable, so `given`
//! looks up the settings.

use crate::key::{Reason, Support};

/// Those of the metadata manager.
pub(crate) const METADATA_KEYS: [&str; 5] = [
    "topic.num.partitions",
    "topic.replication.factor",
    "topic.min.isr",
    "topic.retention.ms",
    "consume.wait.ms",
];

/// Those of the storage managers that have an effect.
const STORAGE_KEYS: &[&str] = &[
    "chunk.size",
    "compression.enabled",
    "compression.heuristic.enabled",
    "custom.metadata.fields.include",
    "dir",
    "encryption.enabled",
    "fetch.chunk.cache.path",
    "fetch.chunk.cache.size",
    "key.prefix",
    "segment.format",
    "storage.aws.access.key.id",
    "storage.aws.checksum.check.enabled",
    "storage.aws.credentials.provider.class",
    "storage.aws.secret.access.key",
    "storage.aws.session.token",
    "storage.azure.account.key",
    "storage.azure.account.name",
    "storage.azure.connection.string",
    "storage.azure.container.name",
    "storage.azure.endpoint.url",
    "storage.azure.sas.token",
    "storage.azure.upload.block.size",
    "storage.backend.class",
    "storage.gcs.bucket.name",
    "storage.gcs.credentials.default",
    "storage.gcs.credentials.json",
    "storage.gcs.credentials.path",
    "storage.gcs.endpoint.url",
    "storage.gcs.resumable.upload.chunk.size",
    "storage.root",
    "storage.s3.bucket.name",
    "storage.s3.endpoint.url",
    "storage.s3.multipart.upload.part.size",
    "storage.s3.path.style.access.enabled",
    "storage.s3.region",
    "storage.s3.sse",
    "storage.s3.sse.kms.key.id",
    "storage.s3.storage.class",
    "upload.rate.limit.bytes.per.second",
];

/// The prefixes of the other keys that tune the caches of Aiven's plugin.
const CACHES: [&str; 3] = ["fetch.chunk.cache.", "fetch.indexes.cache.", "fetch.manifest.cache."];

/// None unless it is a key of a plugin.
pub(crate) fn plugin_support<'a>(
    name: &str,
    given: impl Fn(&str) -> Option<&'a str>,
) -> Option<Support> {
    if name.strip_prefix(&metadata_prefix(&given)).is_some_and(|key| METADATA_KEYS.contains(&key)) {
        return Some(Support::Used);
    }
    let key = name.strip_prefix(plugin_prefix(&given))?;
    if STORAGE_KEYS.contains(&key) {
        return Some(Support::Used);
    }
    let is_of_cache = CACHES.iter().any(|cache| key.starts_with(cache));
    is_of_cache.then_some(Support::WithoutMeaning(Reason::Internals))
}

pub(crate) fn plugin_prefix<'a>(given: impl Fn(&str) -> Option<&'a str>) -> &'a str {
    given("remote.log.storage.manager.impl.prefix").map_or("rsm.config.", str::trim)
}

pub(crate) fn metadata_prefix<'a>(given: impl Fn(&str) -> Option<&'a str>) -> String {
    let prefix = given("remote.log.metadata.manager.impl.prefix").map_or("rlmm.config.", str::trim);
    format!("{prefix}remote.log.metadata.")
}
