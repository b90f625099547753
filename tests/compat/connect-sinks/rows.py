"""Checks of the PostgreSQL sink that can share a worker and a database."""

import base64
import json
import random
import re
import subprocess

import certificates
import topics
from confluent_kafka import Producer
from connect_worker import JSON_CONVERTER, connector_path
from mocks import CommitDropper, serving
from postgres import identifier
from stage import Stage, expect, keyed, struct
from waiting import until

UPSERT = {"insert.mode": "upsert", "pk.mode": "record_key", "delete.enabled": True}
EXACTLY_ONCE = {"klamm.exactly.once": True}


def order_per_key(stage: Stage) -> None:
    chance = random.Random(1)
    changes = [(0, None)] + [(chance.randrange(40), chance.choice([n, n, None])) for n in range(2000)]
    stage.produce("ordered", [keyed(key) if n is None else keyed(key, n=n) for key, n in changes])
    stage.jdbc_sink("ordered", UPSERT | {"batch.size": 70})
    final = [f"{key}|{n}" for key, n in sorted(dict(changes).items()) if n is not None]
    stage.expect_rows("TABLE ordered ORDER BY id", "\n".join(final))


def update_with_folded_names(stage: Stage) -> None:
    stage.db.sql("CREATE SCHEMA other; CREATE TABLE other.t_updated AS VALUES (1, 'a'), (2, 'b')")
    stage.produce("Updated", [(None, struct(Column1=key, Column2="new", extra=0)) for key in (3, 2)])
    config = {"insert.mode": "update", "pk.mode": "record_value", "pk.fields": "Column1", "fields.whitelist": "Column2"}
    names = {"quote.sql.identifiers": "never", "table.name.format": "T_${topic}", "connection.currentSchema": "other"}
    stage.jdbc_sink("Updated", config | names)
    stage.expect_rows("TABLE other.t_updated ORDER BY 1", "1|a\n2|new")
    until("the update of row 3 is reported", lambda: "offset 0 of topic Updated updates no row" in stage.worker.log())


def created_types_and_odd_names(stage: Stage) -> None:
    def logical(kind: str, name: str) -> dict[str, object]:
        return {"type": kind, "name": f"org.apache.kafka.connect.data.{name}", "parameters": {"scale": "2"}}

    odd = "a \"b\"/'c';\\ ü"
    value = struct(
        **{odd: ({"type": "string", "default": odd}, odd)},
        price=(logical("bytes", "Decimal"), "BNI="),
        day=(logical("int32", "Date"), 1),
        time=(logical("int32", "Time"), 1500),
        at=(logical("int64", "Timestamp"), 1),
        raw=({"type": "bytes"}, "AP8="),
        tags=({"type": "array", "items": {"type": "string", "optional": True}}, [odd, None]),
        nested=tuple(struct(x=1.5).values()),
    )
    stage.produce("odd", [(None, value)])
    config = {"pk.mode": "kafka", "table.name.format": identifier(odd + ".${topic}"), "db.timezone": "Europe/Vienna"}
    stage.jdbc_sink("odd", config | EXACTLY_ONCE, name=odd)
    row = {"__connect_topic": "odd", "__connect_partition": 0, "__connect_offset": 0, odd: odd, "price": 12.34}
    row |= {"day": "1970-01-02", "time": "00:00:01.5", "at": "1970-01-01T01:00:00.001"}
    row |= {"raw": "\\x00ff", "tags": [odd, None], "nested": {"x": 1.5}}
    expect("the row", lambda: stage.db.rows(f"TABLE {identifier(odd + '.odd')}"), [row])


def altered_and_dropped_table(stage: Stage) -> None:
    stage.produce("altered", [keyed(1, a=1), keyed(2, a=2, b="x")])
    stage.jdbc_sink("altered", UPSERT | {"auto.evolve": True})
    stage.expect_rows("TABLE altered ORDER BY id", "1|1|\n2|2|x")
    stage.db.sql("ALTER TABLE altered DROP b, ALTER a TYPE text")
    stage.produce("altered", [keyed(1, a=3, b="y")])
    stage.expect_rows("TABLE altered ORDER BY id", "1|3|y\n2|2|")
    stage.db.sql("DROP TABLE altered")
    stage.produce("altered", [keyed(4, a=4)])
    stage.expect_rows("TABLE altered", "4|4")


def unfit_or_full_table_loses_nothing(stage: Stage) -> None:
    stage.produce("unfit", [keyed(1, a=1)])
    stage.jdbc_sink("unfit", UPSERT | {"auto.create": False, "errors.tolerance": "all", "max.retries": 1})
    full = """CREATE FUNCTION no_space() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
        ALTER TABLE unfit ADD PRIMARY KEY (id), ADD CONSTRAINT space CHECK (no_space())"""
    for error, repair in [
        ("auto.create", "CREATE TABLE unfit (id int)"),
        ("auto.evolve", "ALTER TABLE unfit ADD a int"),
        ("no unique or exclusion constraint", full),
        ("53100", "ALTER TABLE unfit DROP CONSTRAINT space"),
    ]:
        stage.expect_failure("unfit", error)
        stage.db.sql(repair)
    stage.expect_rows("TABLE unfit", "1|1")


def read_only_target_loses_nothing(stage: Stage) -> None:
    stage.db.sql("CREATE ROLE ro SUPERUSER LOGIN PASSWORD 'ro-secret'; ALTER ROLE ro SET default_transaction_read_only = on")
    stage.produce("readonly", [keyed(1, a=1)])
    login = {"connection.user": "ro", "connection.password": "ro-secret"}
    stage.jdbc_sink("readonly", login | {"errors.tolerance": "all", "max.retries": 1})
    stage.expect_failure("readonly", "read-only")
    stage.db.sql("ALTER ROLE ro RESET ALL")
    stage.expect_rows("TABLE readonly", "1|1")


def bad_rows_are_isolated(stage: Stage) -> None:
    stage.db.sql("CREATE TABLE bad (id int UNIQUE DEFERRABLE INITIALLY DEFERRED, a varchar(3), b text UNIQUE)")
    bad = {7: keyed(7, a="long"), 8: keyed(1 << 40, a=""), 30: keyed(1, a=""), 31: keyed(31), 50: keyed(50, a="\0")}
    bad[99] = keyed(99, b=random.Random(1).randbytes(9000).hex())
    records = [bad.get(n, keyed(n, a="ok")) for n in range(100)]
    stage.produce("bad", records[:10])
    stage.jdbc_sink("bad", EXACTLY_ONCE)
    stage.expect_failure("bad", "topic 'bad', partition 0, offset 7", "too long")
    stage.produce("bad", records[10:])
    letters = {"topic.name": "letters", "topic.replication.factor": 1, "context.headers.enable": True}
    tolerant = {f"errors.deadletterqueue.{key}": value for key, value in letters.items()}
    stage.jdbc_sink("bad", EXACTLY_ONCE | tolerant | {"errors.tolerance": "all"})
    expect("the offset", lambda: stage.committed("bad"), 100)
    stage.expect_rows("SELECT count(*) FROM bad", "94")
    found = [int(dict(it.headers)["__connect.errors.offset"]) for it in topics.read(stage.cluster.bootstrap, "letters")]
    assert sorted(found) == sorted(bad), found


def placeholders_without_a_row(stage: Stage) -> None:
    """Row 1 has nulls to keep, the changes of row 3 are a replay, and row 4 is missing."""
    text = "__debezium_unavailable_value"
    fields = {"t": text, "j": text, "b": ({"type": "bytes"}, base64.b64encode(text.encode()).decode())}
    fields["a"] = ({"type": "array", "items": {"type": "string"}}, [text])
    numbers = ({"type": "array", "items": {"type": "int32"}}, list(text.encode()))
    stage.db.sql("CREATE TABLE toast (id int PRIMARY KEY, t varchar(9000), j jsonb, b bytea, a text[], n int[]); INSERT INTO toast VALUES (1)")
    stage.produce("toast", [keyed(1, n=numbers, **fields), keyed(3, n=numbers, **fields), keyed(3)])
    stage.jdbc_sink("toast", UPSERT)
    stage.expect_rows("TABLE toast", "1|||||")
    stage.produce("toast", [keyed(4, t=text, j="7")])
    stage.expect_failure("toast", "offset 3", "REPLICA IDENTITY FULL")
    stage.db.sql("INSERT INTO toast (id, t) VALUES (4, 'old')")
    stage.expect_rows("SELECT t, j FROM toast WHERE id = 4", "old|7")


def strict_columns_get_a_remedy(stage: Stage) -> None:
    """No row is skipped for a column that every record lacks."""
    stage.db.sql("CREATE TABLE strict (id int PRIMARY KEY, dropped text NOT NULL, email text UNIQUE)")
    stage.produce("strict", [keyed(1, email="a")])
    stage.jdbc_sink("strict", UPSERT | {"errors.tolerance": "all"})
    stage.expect_failure("strict", """ALTER TABLE "strict" ALTER "dropped" DROP NOT NULL""", "klamm.auto.relax=true")
    stage.expect_log('column "email" of table "strict" is unique')
    stage.jdbc_sink("strict", UPSERT | {"klamm.auto.relax": True})
    stage.produce("strict", [keyed(2**40, email="b"), keyed(3, email="a")])
    stage.expect_failure("strict", "offset 2", "klamm.exactly.once=true")
    stage.db.sql("ALTER TABLE strict DROP CONSTRAINT strict_email_key")
    stage.expect_rows("SELECT id FROM strict ORDER BY 1", f"1\n3\n{2**40}")


def extra_values_need_no_column(stage: Stage) -> None:
    extra = {"_klamm_extra": ({"type": "string", "name": "io.debezium.data.Json"}, '{"/b": 1}')}
    stage.db.sql("CREATE TABLE fixed (id int PRIMARY KEY, a int)")
    stage.produce("extra", [keyed(1, a=1), keyed(1, a=2, **extra), keyed(2, a=3, **extra), keyed(1, a=4)])
    stage.jdbc_sink("extra", UPSERT | {"auto.evolve": True})
    stage.jdbc_sink("extra", UPSERT | {"table.name.format": "fixed"}, name="fixed")
    stage.expect_rows("TABLE extra ORDER BY 1", '1|4|\n2|3|{"/b": 1}')
    stage.expect_rows("TABLE fixed ORDER BY 1", "1|4\n2|3")
    stage.expect_log('table "fixed" lacks the jsonb column')
    # A value that only the extra column could hold must not become null.
    stage.db.sql("CREATE TABLE partial (LIKE fixed INCLUDING ALL)")
    lost = {"_klamm_extra": (extra["_klamm_extra"][0], '{"/a": 9223372036854775808}')}
    stage.produce("partial", [keyed(1, a=({"type": "int32", "optional": True}, None), **lost)])
    stage.jdbc_sink("partial", UPSERT)
    stage.expect_failure("partial", "the field a", "ALTER TABLE")
    stage.db.sql("ALTER TABLE partial ADD _klamm_extra jsonb")
    stage.expect_rows("TABLE partial", '1||{"/a": 9223372036854775808}')
    # A view can get no column, and keeps its table's columns from being widened.
    stage.db.sql("CREATE TABLE viewed (id int PRIMARY KEY, a int); CREATE VIEW in_view AS TABLE viewed")
    extra["_klamm_extra"] = (extra["_klamm_extra"][0], r'{"/b": "\u0000"}')
    stage.produce("extra", [keyed(3, a=5, **extra)])
    stage.expect_rows("SELECT _klamm_extra ->> '/b' FROM extra WHERE id = 3", r"\u0000")
    for name, keys in (("in_view", {"auto.evolve": True}), ("viewed", {"klamm.auto.relax": True})):
        stage.db.sql("TRUNCATE viewed")
        stage.jdbc_sink("extra", UPSERT | keys | {"table.name.format": name}, name=name)
        stage.expect_rows("TABLE viewed ORDER BY 1", "1|4\n2|3\n3|5")


def aborted_records_are_not_written(stage: Stage) -> None:
    stage.produce("aborted", [])
    producer = Producer({"bootstrap.servers": stage.cluster.bootstrap, "transactional.id": "aborting", "log_level": 0})
    producer.init_transactions()
    for number, end in enumerate([producer.abort_transaction, producer.commit_transaction]):
        producer.begin_transaction()
        producer.produce("aborted", json.dumps(struct(n=number)))
        producer.flush()
        end()
    stage.jdbc_sink("aborted", {})
    stage.jdbc_sink("aborted", {"consumer.override.isolation.level": "read_uncommitted", "table.name.format": "dirty"}, name="dirty")
    stage.expect_rows("TABLE aborted", "1")
    stage.expect_rows("TABLE dirty", "0\n1")


def lost_commit_responses(stage: Stage) -> None:
    stage.produce("lost", [keyed(n, a=1) for n in range(1500)], partitions=2)
    with serving(CommitDropper(stage.db.port)) as proxy:
        url = f"jdbc:postgresql://127.0.0.1:{proxy.server_address[1]}/postgres?sslmode=disable"
        stage.jdbc_sink("lost", EXACTLY_ONCE | {"connection.url": url, "batch.size": 500})
        expect("the offsets", lambda: stage.committed("lost"), 1500)
        stage.worker.delete("lost")
    assert proxy.commits >= 2
    stage.expect_rows("SELECT count(*), count(DISTINCT id) FROM lost", "1500|1500")


def stored_offsets_are_altered_and_reset(stage: Stage) -> None:
    query = "SELECT string_agg(id::text, '' ORDER BY id) FROM rewound"
    stage.produce("rewound", [keyed(n, a=1) for n in range(3)])
    stage.jdbc_sink("rewound", EXACTLY_ONCE)
    stage.expect_rows(query, "012")
    offset = {"partition": {"kafka_topic": "rewound", "kafka_partition": 0}, "offset": {"kafka_offset": 2}}
    for method, body, expected in [("PATCH", {"offsets": [offset]}, "0122"), ("DELETE", None, "0011222")]:
        stage.worker.stop_connector("rewound")
        stage.worker.call(method, connector_path("rewound", "/offsets"), body)
        stage.worker.call("PUT", connector_path("rewound", "/resume"))
        stage.expect_rows(query, expected)


def recreated_topic(stage: Stage) -> None:
    """The table is that of an earlier release. The new topic grows beyond the stored offset."""
    stage.db.sql("""CREATE TABLE old_offsets (connector text, topic text, partition int, next_offset bigint,
        epoch bigint NOT NULL, PRIMARY KEY (connector, topic, partition));
        INSERT INTO old_offsets VALUES ('recreated', 'recreated', 0, 1, 1)""")
    query = "SELECT string_agg(id::text, '' ORDER BY id) FROM recreated"
    stage.produce("recreated", [keyed(n, a=1) for n in range(3)])
    stage.jdbc_sink("recreated", EXACTLY_ONCE | {"klamm.offsets.table": "old_offsets"})
    stage.expect_rows(query, "12")
    stage.worker.stop_connector("recreated")
    stage.cluster.tool("topics", "--delete", "--topic", "recreated")
    stage.produce("recreated", [keyed(n, a=1) for n in range(3, 8)])
    stage.worker.call("PUT", connector_path("recreated", "/resume"))
    stage.expect_failure("recreated", "deleted and recreated", "offsets --reset")
    assert "Automatic restart" not in str(stage.worker.status("recreated"))
    stage.worker.stop_connector("recreated")
    stage.worker.call("DELETE", connector_path("recreated", "/offsets"))
    stage.worker.call("PUT", connector_path("recreated", "/resume"))
    stage.expect_rows(query, "1234567")


def follow_advice(stage: Stage, connector: str) -> None:
    """Waits until a task fails for a recreated topic, and runs the commands of its error."""
    worker = stage.worker
    stage.expect_failure(connector, "deleted and recreated")
    trace = worker.status(connector)["tasks"][0]["trace"]
    worker.stop_connector(connector)
    ((offsets, arguments),) = re.findall(r"`echo '(.*?)' \| klamm (.*?) NAME`", trace)
    command = [stage.klamm, *arguments.split(), "--url", worker.url, connector]
    subprocess.run(command, input=offsets, text=True, check=True, stdout=subprocess.DEVNULL)
    worker.call("PUT", connector_path(connector, "/resume"))


def altered_offsets_of_a_topic_that_returns_with_fewer_partitions(stage: Stage) -> None:
    worker, query = stage.worker, "SELECT string_agg(id::text, '' ORDER BY id) FROM shrunk"
    stage.produce("shrunk", [keyed(n, a=1) for n in range(3)], partitions=3)
    stage.jdbc_sink("shrunk", EXACTLY_ONCE)
    expect("the offsets", lambda: stage.committed("shrunk"), 3)
    worker.stop_connector("shrunk")
    worker.call("PATCH", connector_path("shrunk", "/offsets"), {"offsets": worker.offsets("shrunk")})
    stage.cluster.tool("topics", "--delete", "--topic", "shrunk")
    stage.produce("shrunk", [keyed(n, a=1) for n in range(3, 7)], partitions=2)
    worker.call("PUT", connector_path("shrunk", "/resume"))
    follow_advice(stage, "shrunk")
    stage.expect_rows(query, "0123456")
    assert stage.db.sql("SELECT count(next_offset) FROM klamm_connect_offsets WHERE connector = 'shrunk'") == "2"


def idle_offset_of_an_earlier_release_gets_its_topic_id(stage: Stage) -> None:
    stage.db.sql("""CREATE TABLE idle_offsets (connector text, topic text, partition int, next_offset bigint,
        epoch bigint NOT NULL, PRIMARY KEY (connector, topic, partition));
        INSERT INTO idle_offsets VALUES ('idle', 'idle', 0, 1, 1)""")
    stage.produce("idle", [keyed(0, a=1)])
    stage.jdbc_sink("idle", EXACTLY_ONCE | {"klamm.offsets.table": "idle_offsets"})
    stage.expect_rows("SELECT count(topic_id) FROM idle_offsets WHERE next_offset = 1", "1")


def one_of_two_topics_is_recreated(stage: Stage) -> None:
    """A full reset reaches the partition that the group has forgotten. The advised command spares the other topic."""
    worker, query = stage.worker, "SELECT string_agg(id::text, '' ORDER BY id) FROM merged"

    def recreate(ids: range) -> None:
        worker.stop_connector("merged")
        stage.cluster.tool("topics", "--delete", "--topic", "replaced")
        stage.produce("replaced", [keyed(n, a=1) for n in ids])

    stage.produce("healthy", [keyed(0, a=1)])
    stage.produce("replaced", [keyed(1, a=1)])
    stage.jdbc_sink("healthy,replaced", EXACTLY_ONCE | {"table.name.format": "merged"}, name="merged")
    expect("the offsets", lambda: stage.committed("merged"), 2)
    recreate(range(2, 4))
    worker.call("DELETE", connector_path("merged", "/offsets"))
    assert stage.db.sql("SELECT count(next_offset) FROM klamm_connect_offsets WHERE connector = 'merged'") == "0"
    worker.call("PUT", connector_path("merged", "/resume"))
    stage.expect_rows(query, "00123")
    recreate(range(4, 7))
    worker.call("PUT", connector_path("merged", "/resume"))
    follow_advice(stage, "merged")
    stage.produce("healthy", [keyed(7, a=1)])
    stage.expect_rows(query, "001234567")


def differences_are_named(stage: Stage) -> None:
    stage.db.sql("""CREATE TABLE narrow (id int PRIMARY KEY, amount real, dropped int, parent int REFERENCES narrow,
        serial int GENERATED ALWAYS AS IDENTITY, price money, span interval day, clock time, code varchar(2))""")
    rounded = {"amount": 12345678.91, "price": 1.2345, "span": "1 day 02:03:04", "clock": "2020-02-03 04:05:06", "code": "ab "}
    stage.produce("narrow", [keyed(1, **rounded, added="a", parent=1, serial=serial) for serial in (5, 5, 6)])
    stage.jdbc_sink("narrow", UPSERT | {"auto.evolve": True})
    stage.expect_failure("narrow", "offset 2", "cannot change from 5")
    for column in rounded:
        stage.expect_log(f'"{column}" of table "narrow" rounds')
    for text in ('lack column "dropped"', 'adding column "added"', '"parent" of table'):
        stage.expect_log(text)


def created_columns_hold_each_value_or_stop(stage: Stage) -> None:
    """Each error names a statement that lets the sink continue, and no record is skipped."""
    def row(key: int, kinds: tuple[str, str], *values: object) -> tuple[object, object]:
        types = [{"type": kinds[0]}, {"type": kinds[1]}, {"type": "string", "name": "io.debezium.data.Json"}]
        return keyed(key, **dict(zip("xnj", zip(types, values, strict=True), strict=True)))

    stage.produce("created", [row(1, ("float", "int32"), 0.5, 1, "1")])
    stage.jdbc_sink("created", UPSERT | {"errors.tolerance": "all"})
    stage.expect_rows("TABLE created", "1|0.5|1|1")
    for key, values, action in [
        (2, (0.123456789012, 1, "1"), '"x" TYPE float8 USING "x"::float8'),
        (3, (0.5, 2**40, "1"), '"n" TYPE int8 USING "n"::int8'),
        (4, (0.5, 1, r'"\u0000"'), '"j" TYPE json USING "j"::json'),
    ]:
        stage.produce("created", [row(key, ("double", "int64"), *values)])
        stage.expect_failure("created", f'`ALTER TABLE "created" ALTER {action}`')
        stage.db.sql(f"ALTER TABLE created ALTER {action}")
        stage.expect_rows(f"SELECT x, n, j FROM created WHERE id = {key}", "|".join(map(str, values)))


def logins_and_certificates(stage: Stage) -> None:
    stage.db.sql("CREATE ROLE alice SUPERUSER LOGIN")
    stage.produce("tls", [keyed(1, a=1)])
    pem, der = certificates.FOLDER / "alice.pem", stage.scratch / "alice.pk8"
    subprocess.run(["openssl", "pkcs8", "-topk8", "-in", pem, "-outform", "DER", "-out", der, "-passout", "pass:key-secret"], check=True)
    for query, error in [
        ("password=wrong", "password authentication failed"),
        ("ssl=true", "trust store"),
        ("user=alice", "client certificate"),
        (f"sslmode=require&sslrootcert={certificates.FOLDER}/other-ca.crt", "trust store"),
    ]:
        stage.jdbc_sink("tls", {"connection.url": f"{stage.db.jdbc_url()}?{query}"})
        stage.expect_failure("tls", error)
    query = f"user=alice&ssl=true&sslrootcert={certificates.CA}&sslcert={pem}&sslkey={der}&sslpassword=key-secret"
    stage.jdbc_sink("tls", {"connection.url": f"{stage.db.jdbc_url()}?{query}"})
    stage.expect_rows("TABLE tls", "1|1")


def unsupported_jdbc_input(stage: Stage) -> None:
    stage.expect_rejection(stage.jdbc_config("t") | {"timestamp.fields.list": "at"}, "does not support")
    stage.jdbc_sink("misspelt", {"insert.mod": "upsert"})
    stage.expect_log("insert.mod is unknown (did you mean insert.mode?)")
    stage.expect_rejection(stage.jdbc_config("t") | {"connection.url": "jdbc:sqlite:x"}, "connection.url")
    stage.produce("plain", [(None, {"a": 1})])
    stage.jdbc_sink("plain", {"value.converter": JSON_CONVERTER, "value.converter.schemas.enable": False})
    stage.expect_failure("plain", "value.converter.schemas.enable", "offset 0")


CHECKS = [
    order_per_key,
    update_with_folded_names,
    created_types_and_odd_names,
    altered_and_dropped_table,
    unfit_or_full_table_loses_nothing,
    read_only_target_loses_nothing,
    bad_rows_are_isolated,
    placeholders_without_a_row,
    strict_columns_get_a_remedy,
    extra_values_need_no_column,
    aborted_records_are_not_written,
    lost_commit_responses,
    stored_offsets_are_altered_and_reset,
    recreated_topic,
    one_of_two_topics_is_recreated,
    altered_offsets_of_a_topic_that_returns_with_fewer_partitions,
    idle_offset_of_an_earlier_release_gets_its_topic_id,
    differences_are_named,
    created_columns_hold_each_value_or_stop,
    logins_and_certificates,
    unsupported_jdbc_input,
]
