//! Tests of the configuration, and settings for other tests.

use connect_api::ConfigMap;

use super::{Settings, TableName, keys};

const REQUIRED: &str = "database.hostname=h database.user=u database.dbname=d topic.prefix=p";

/// The required keys and `key=value key=value`.
pub(crate) fn config(keys: &str) -> ConfigMap {
    REQUIRED.split(' ').chain(keys.split(' ')).filter_map(|entry| entry.split_once('=')).collect()
}

pub(crate) fn settings(keys: &str) -> Settings {
    Settings::read(&config(keys)).unwrap()
}

pub(crate) fn table(name: &str) -> TableName {
    TableName { schema: "public".to_owned(), table: name.to_owned() }
}

#[test]
fn an_invalid_or_unsupported_value_is_rejected_by_its_key() {
    for keys in [
        "slot.name=a'b",
        "topic.prefix=a/b",
        "database.port=65536",
        "plugin.name=decoderbufs",
        "table.include.list=(",
        "table.exclude.list=a table.include.list=b",
        "message.key.columns=id",
        "skipped.operations=c,x",
        "signal.enabled.channels=kafka",
        "database.options=-c",
        "klamm.signals=public.t",
        "column.mask.with.99999999999.chars=a",
        "column.mask.hash.CRC.with.salt.x=a",
        "unavailable.value.placeholder=hex:f",
        "replica.identity.autoset.values=a:FULL;DROP",
        "snapshot.select.statement.overrides=public.a",
    ] {
        let error = Settings::read(&config(keys)).err().expect(keys);
        assert!(keys.starts_with(&error.key) && error.message.contains(&error.key), "{error:?}");
    }
}

#[test]
fn keys_that_only_tune_debezium_are_known_but_not_filters_that_are_ignored() {
    let harmless = [
        "database.server.name",
        "schema.history.internal.kafka.topic",
        "max.queue.size",
        "schemas.enable",
    ];
    assert!(harmless.into_iter().all(keys::is_known));
    assert!(
        !["table.whitelist", "column.blacklist", "max.queue.sizes", ""]
            .into_iter()
            .any(keys::is_known)
    );
    settings("include.schema.comments=FALSE converters= table.whitelist=a");
}

#[test]
fn patterns_match_whole_names_in_any_case_and_may_contain_commas() {
    let settings = settings(r"table.include.list=public.a{1,2},PUBLIC.b\,c,");
    let captured =
        ["aa", "aaa", "b,c", "b"].map(|name| settings.is_captured(&table(name)).unwrap());
    assert_eq!(captured, [true, false, true, false]);
}

#[test]
fn a_truncate_stops_the_task_unless_the_user_has_decided_or_the_table_is_an_outbox() {
    let outbox = "transforms.t.type=io.debezium.transforms.outbox.EventRouter";
    let outcomes = ["", "skipped.operations=t", "skipped.operations=none", outbox]
        .map(settings)
        .map(|it| (it.stops_at_truncate, it.is_skipped("t")));
    assert_eq!(outcomes, [(true, false), (false, true), (false, false), (false, true)]);
}
