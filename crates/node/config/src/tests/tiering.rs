//! The keys of tiered storage.

use storage::config::TierConfig;
use tier::Layout;

use super::*;

const URL: &str = "klamm.remote.storage.url";
const AIVEN: &str = "remote.log.storage.system.enable=true
remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager
rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage
rsm.config.storage.s3.bucket.name=b
rsm.config.storage.s3.region=eu
rsm.config.key.prefix=a/b/
";

#[test]
fn a_url_stands_for_the_keys_of_aivens_plugin() {
    let by_url = config(&format!("{URL}=s3://b/a/b?region=eu")).remote_store.unwrap();
    let mut by_keys = config(AIVEN).remote_store.unwrap();
    by_keys.options.remove("backend.class");
    assert_eq!(by_url, by_keys);
    assert!(matches!(by_url.layout, Layout::Aiven(layout) if layout.prefix == "a/b/"));
    assert_eq!(warnings(AIVEN), warnings(""));
    assert_eq!(
        config(&format!("{URL}=/t\nremote.log.storage.system.enable=false")).remote_store,
        None
    );
}

#[test]
fn the_tuning_of_aivens_caches_is_known_and_has_no_effect() {
    let warnings = warnings(&format!("{AIVEN}rsm.config.fetch.chunk.cache.prefetch.max.size=1"));
    assert!(warnings.iter().any(|it| it.contains("internal implementation")), "{warnings:?}");
}

#[test]
fn what_is_not_implemented_is_refused_by_name_and_without_secrets() {
    check_refused(&format!("{AIVEN}rsm.config.encryption.enabled=true"), "client-side encryption");
    check_refused(&format!("{AIVEN}rsm.config.segment.format=iceberg"), "Iceberg");
    check_refused(&format!("{AIVEN}rsm.config.chunk.size=0"), "rsm.config.chunk.size");
    check_refused(&format!("{AIVEN}remote.log.storage.manager.class.name=a.B"), "a.B");
    check_refused("remote.log.storage.system.enable=true", URL);
    for prefix in ["/a/", "a//", "a/../b"] {
        check_refused(&format!("{AIVEN}rsm.config.key.prefix={prefix}"), "rsm.config.key.prefix");
    }
    let aws = format!("{AIVEN}rsm.config.storage.aws");
    check_refused(&format!("{aws}.certificate.check.enabled=false"), "AWS_CA_BUNDLE");
    check_refused(&format!("{aws}.credentials.provider.class=a.B"), "this provider");
    let provider = format!("{aws}.credentials.provider.class=sdk.ProfileCredentialsProvider");
    assert_eq!(warnings(&provider), warnings(""));
    for url in [
        "s3://id:secret@b",
        "az://c?sig=secret",
        "ftp://secret",
        "secret",
        "/a?secret",
        "s3://b?sse=secret",
    ] {
        let error = load(&format!("{URL}={url}")).unwrap_err().to_string();
        assert!(error.contains(URL) && !error.contains("secret"), "{error}");
    }
    let config = config(&format!("{AIVEN}rsm.config.storage.aws.secret.access.key=hunter2"));
    assert!(!format!("{config:?}").contains("hunter2"));
}

#[test]
fn a_tiered_topic_is_checked_as_in_kafka() {
    for (values, expected) in [
        (&[("cleanup.policy", "compact,delete")][..], "only supports topics with cleanup.policy"),
        (&[("local.retention.ms", "-1")], "must not be -1 as retention.ms value is set as"),
        (&[("retention.bytes", "1"), ("local.retention.bytes", "2")], "must not be more than"),
        (&[("local.retention.ms", "1"), ("remote.copy.lag.ms", "2")], "(effective value: 1)"),
        (&[("local.retention.ms", "1"), ("remote.log.copy.disable", "true")], "identical value"),
    ] {
        let values = map(&[values, &[("remote.storage.enable", "true")]].concat());
        let error = config(AIVEN).check_topic(&values).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_node_without_a_store_keeps_a_topic_tiered_and_copies_nothing() {
    let own = map(&[("remote.storage.enable", "true"), ("local.retention.bytes", "5")]);
    let tier = |lines| config(lines).topic_config(&own).log.tier;
    let expected = TierConfig {
        is_copying: true,
        local_retention_ms: Some(604_800_000),
        local_retention_bytes: Some(5),
        copy_lag_ms: Some(0),
        copy_lag_bytes: Some(5),
    };
    assert_eq!(tier(AIVEN), Some(expected));
    assert_eq!(tier(""), Some(TierConfig { is_copying: false, ..expected }));
}
