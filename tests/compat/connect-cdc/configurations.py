"""The configurations under which the records of both connectors are compared."""

from connect_worker import JSON_CONVERTER

Config = dict[str, str]


def tables(names: str) -> Config:
    return {"table.include.list": ",".join(f"public.{name}" for name in [*names.split(), "steps"])}


def unwrapped(keys: Config) -> Config:
    keys = {"type": "io.debezium.transforms.ExtractNewRecordState", "replace.null.with.default": "true"} | keys
    prefixed = {f"transforms.unwrap.{key}": value for key, value in keys.items()}
    return tables("customers full_rows keyless") | {"transforms": "unwrap"} | prefixed


# Klamm has other defaults for these keys, because Debezium's lose values or block the application.
DEBEZIUM_DEFAULTS = {
    "publication.autocreate.mode": "all_tables",
    "skipped.operations": "t",
    "interval.handling.mode": "numeric",
    "include.unknown.datatypes": "false",
    "event.converting.failure.handling.mode": "warn",
}
TYPES = tables("numbers texts times others arrays defaults required toasted")
TIMES = tables("times arrays defaults required")
NULLS = {"value.converter": JSON_CONVERTER, "value.converter.replace.null.with.default": "false"}
DELETES = "delete.tombstone.handling.mode"

CONFIGURATIONS: dict[str, Config] = {
    # Debezium reads the rows of partitions again as rows of their root.
    "plain": {"table.exclude.list": "public.parts"},
    "strings": TYPES
    | {
        "decimal.handling.mode": "string",
        "time.precision.mode": "isostring",
        "binary.handling.mode": "hex",
        "interval.handling.mode": "string",
        "include.unknown.datatypes": "true",
        "unavailable.value.placeholder": "n/a",
        # Debezium has no placeholder for dates as strings.
        "column.exclude.list": "public.toasted.days",
    },
    "connect": TYPES
    | {
        "decimal.handling.mode": "double",
        "time.precision.mode": "connect",
        "binary.handling.mode": "base64",
        "hstore.handling.mode": "map",
        # Debezium sends null in place of the placeholder.
        "column.exclude.list": "public.toasted.data,public.toasted.days",
    },
    "adaptive_micros": TIMES
    | {"time.precision.mode": "adaptive_time_microseconds", "binary.handling.mode": "base64-url-safe"},
    "micros": TIMES | {"time.precision.mode": "microseconds", "money.fraction.digits": "3"},
    # Debezium fails at a delete from the table `required`.
    "nanos": tables("times arrays defaults") | {"time.precision.mode": "nanoseconds"},
    "source_types": TYPES | {"column.propagate.source.type": ".*", "snapshot.mode": "no_data"},
    "nulls": tables("customers defaults") | NULLS | {"datatype.propagate.source.type": ".+[.]varchar,.*int8"},
    "transactions": tables("customers full_rows keyless")
    | {"provide.transaction.metadata": "true", "skipped.operations": "none", "snapshot.mode": "no_data"},
    "filters": tables("customers full_rows keyless parts")
    | {
        "publication.autocreate.mode": "filtered",
        "publish.via.partition.root": "true",
        "column.exclude.list": "public.full_rows.hidden",
        "message.key.columns": "public.keyless:b,a;(.*).full_rows:c",
        "skip.messages.without.change": "true",
        "tombstones.on.delete": "false",
        "message.prefix.exclude.list": "au.*",
        "column.mask.with.3.chars": "public.customers.name",
        "column.truncate.to.4.chars": "public.customers.note",
        "column.mask.hash.SHA-256.with.salt.pepper": "public.customers.email",
        "column.mask.hash.v2.SHA-256.with.salt.pepper": "public.full_rows.b",
        "snapshot.select.statement.overrides": "public.customers",
        "snapshot.select.statement.overrides.public.customers": "SELECT * FROM customers WHERE id < 3 ORDER BY id DESC",
    },
    "avro": {
        "table.include.list": "my shop.*,public.customers,public.steps",
        "schema.name.adjustment.mode": "avro",
        "field.name.adjustment.mode": "avro_unicode",
        "skipped.operations": "d",
        "topic.delimiter": "-",
        "provide.transaction.metadata": "true",
        "extended.headers.enabled": "false",
        "heartbeat.interval.ms": "3600000",
    },
    "unwrap": unwrapped({}) | NULLS | {"skipped.operations": "none"},
    "unwrap_drop": unwrapped({DELETES: "drop", "route.by.field": "name", "replace.null.with.default": "false"})
    | NULLS
    | tables("customers"),
    "unwrap_rewrite": unwrapped(
        {DELETES: "rewrite", "add.fields": "op,table,lsn,source.ts_ms,ts_ms,snapshot,db:base", "add.headers": "op,source.schema"}
    )
    | NULLS,
    "unwrap_both": unwrapped(
        {
            DELETES: "rewrite-with-tombstone",
            "add.fields": "op,transaction.total_order,data_collection_order",
            "add.fields.prefix": "",
            "add.headers": "op:operation,table",
            "add.headers.prefix": "h_",
            "replace.null.with.default": "false",
        }
    )
    | NULLS
    | {"provide.transaction.metadata": "true", "skipped.operations": "none"},
    "unwrap_tombstone": unwrapped({DELETES: "delete-to-tombstone", "add.headers": "op", "add.fields": "op"}) | NULLS,
    "unwrap_fields": unwrapped({"drop.fields.header.name": "drop", "drop.fields.from.key": "true"})
    | {
        "transforms": "header,unwrap",
        "transforms.header.type": "org.apache.kafka.connect.transforms.InsertHeader",
        "transforms.header.header": "drop",
        "transforms.header.value.literal": '["name","email","a"]',
    },
}
