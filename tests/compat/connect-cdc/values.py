"""With default settings, a copy has each value of its table, and no record has a hidden value."""

import hashlib
import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from capture import NO_SCHEMAS, Capture, run_case
from incremental import rows
from pipeline import Servers, expect
from waiting import NotYet, until

SINK = json.loads((Path(__file__).resolve().parents[3] / "examples/cdc/sink.json").read_text())["config"]
LARGE = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 500) n)"
EMBEDDING = "ARRAY(SELECT random() FROM generate_series(1, 1536))"


def check(servers: Servers) -> None:
    groups = [(NO_SCHEMAS, [masks, masked_key, truncation, later_change, homonymous_types, unique_keys, stale_columns])]
    groups[0][1].extend([lasting_masks, misspelt_mask])
    groups += [({}, [unusual_values, large_values, shifted_keys, filled_column, converted_columns, failed_snapshot, odd_texts])]
    for number, (properties, cases) in enumerate(groups):
        with servers.worker(f"values{number}", False, properties) as worker, ThreadPoolExecutor(4) as pool:
            worker.wait_until_healthy()
            list(pool.map(lambda case, it=worker: run_case(servers, it, case), cases))


def start_copy(capture: Capture, table: str) -> None:
    capture.start({"table.include.list": f"public.{table}", "klamm.wal.check.interval.ms": 3_600_000})
    sink = {"topics": f"{capture.name}.public.{table}", "table.name.format": "replica"}
    sink |= {"connection.url": capture.postgres.jdbc_url(capture.name)}
    capture.worker.put(f"{capture.name}-sink", SINK | capture.postgres.sink_config() | sink)


def expect_equal_copy(capture: Capture, table: str) -> None:
    def is_equal() -> bool:
        source, copy = (capture.sql(f"SELECT t::text FROM {it} t ORDER BY id") for it in (table, "replica"))
        if source != copy:
            raise NotYet(f"{copy[:500]} {[capture.worker.status(it)['tasks'] for it in (capture.name, f'{capture.name}-sink')]}")
        return True

    until(f"the copy of {capture.name} is equal", is_equal)


def masks(capture: Capture) -> None:
    """One rule names the root of the partition, one omits the schema, and one names the partition."""
    capture.sql("""CREATE TABLE people (id int PRIMARY KEY, born date, phones text[], card bigint, note text) PARTITION BY LIST (id);
        CREATE TABLE one PARTITION OF people FOR VALUES IN (1); CREATE TABLE rest PARTITION OF people DEFAULT;
        INSERT INTO people SELECT generate_series(1, 2), '1960-01-02', '{555}', 4111, 'secret'""")
    rules = {"column.mask.with.3.chars": "public.people.born,people.phones,public.(one|rest).card", "column.exclude.list": "people.note"}
    capture.start(rules | {"table.include.list": "public.(people|one)"})
    capture.sql("UPDATE people SET card = 4222")
    for number, table in enumerate(("one", "people"), 1):
        expect(table, rows(capture, table, 2), [{"id": number, "born": "***", "phones": "***", "card": "***"}] * 2)


def masked_key(capture: Capture) -> None:
    capture.sql("CREATE TABLE people (email varchar(20) PRIMARY KEY); INSERT INTO people VALUES ('a@example.com')")
    capture.put({"table.include.list": "public.people", "column.mask.with.3.chars": "public.people.email"})
    capture.expect_failure("key column public.people.email")
    capture.put({"column.mask.hash.v2.SHA-256.with.salt.s": capture.config.pop("column.mask.with.3.chars")})
    record, hashed = capture.records(1, "public.people")[0], {"email": hashlib.sha256(b"sa@example.com").hexdigest()}
    expect("the record", [record["key"], record["value"]["after"]], [hashed, hashed])


def truncation(capture: Capture) -> None:
    """The task sends the earlier changes before it stops, so that the user can then empty the copy."""
    capture.start()
    capture.sql("BEGIN; INSERT INTO t VALUES (2); TRUNCATE t; INSERT INTO t VALUES (3); COMMIT")
    for text in ("public.t was truncated", "skipped.operations=t", "skipped.operations=none"):
        capture.expect_failure(text)
    capture.expect_events("r1 c2")
    capture.put({"skipped.operations": "t"})
    capture.expect_events("r1 c2 c3")


def later_change(capture: Capture) -> None:
    """A record never gets the value of a later transaction, and a value from the table is masked."""
    capture.sql(f"INSERT INTO t VALUES (2, {LARGE}), (3, {LARGE})")
    capture.start({"column.truncate.to.4.chars": "public.t.v"})
    capture.stop()
    capture.sql("UPDATE t SET id = 12 WHERE id = 2; UPDATE t SET v = 'newer' WHERE id = 12; UPDATE t SET id = 13 WHERE id = 3")
    capture.resume()
    capture.expect_events("r1 r2 r3 d2 -2 c12 u12 d3 -3 c13")
    values = [capture.records(10)[index]["value"]["after"]["v"] for index in (5, 9)]
    expect("the values", values, ["__debezium_unavailable_value", "c4ca"])


def homonymous_types(capture: Capture) -> None:
    capture.sql("""CREATE SCHEMA app; CREATE TYPE app.money AS (amount int, cents int); CREATE TYPE app.vector AS (x int, y int);
        ALTER TABLE t DROP v, ADD price app.money DEFAULT '(1,2)', ADD way app.vector DEFAULT '(3,4)'""")
    capture.start()
    expect("the row", rows(capture, "t", 1), [{"id": 1, "price": "(1,2)", "way": "(3,4)"}])


def unique_keys(capture: Capture) -> None:
    capture.sql("""CREATE TABLE pair (a int UNIQUE, b int NOT NULL UNIQUE); CREATE TABLE lone (a int UNIQUE);
        ALTER TABLE pair REPLICA IDENTITY FULL; ALTER TABLE lone REPLICA IDENTITY FULL""")
    capture.start()
    capture.sql("INSERT INTO pair VALUES (NULL, 1); INSERT INTO lone VALUES (NULL); UPDATE lone SET a = 1")
    expect("the key that is never null", capture.records(1, "public.pair")[0]["key"], {"b": 1})
    expect("the keys of a nullable index", [it["key"] for it in capture.records(3, "public.lone")], [None, None, {"a": 1}])
    capture.stop()
    capture.put({"message.key.columns": "public.lone:a"})
    capture.resume()
    capture.sql("INSERT INTO lone VALUES (NULL)")
    expect("a configured key", capture.records(4, "public.lone")[3]["key"], {"a": None})


def stale_columns(capture: Capture) -> None:
    """A snapshot has a generated column only if the stream has it too."""
    capture.sql("ALTER TABLE t ADD twice int GENERATED ALWAYS AS (2 * id) STORED")
    capture.start()
    capture.sql("UPDATE t SET v = 'new'")
    read, updated = rows(capture, "t", 2)
    expect("the fields", list(read), list(updated))


def unusual_values(capture: Capture) -> None:
    values = {
        "interval": ("01:00", "1 year 1 mon"),
        "numeric": ("1.5", "NaN"),
        "numeric(4, 1)": ("1.5", "NaN"),
        "int[]": ("{1}", "{{1,2},{3,4}}"),
        "text[]": ("{a}", "[0:0]={a}"),
        "timetz": ("12:00+00", "12:00+02"),
        "varbit": ("101", "001"),
        "timestamp": ("2020-01-02", "294276-12-31"),
        "pair": ("(1,a)", '(,"a b")'),
        "int4multirange": ("{}", "{[1,2),[5,7)}"),
        "interval[]": ("{01:00}", "{1 mon}"),
    }
    columns = ", ".join(f"c{index} {kind}" for index, kind in enumerate(values))
    usual, unusual = (", ".join(f"'{pair[index]}'" for pair in values.values()) for index in (0, 1))
    capture.sql(f"""CREATE TYPE pair AS (a int, b text); CREATE TABLE odd (id int PRIMARY KEY, {columns});
        CREATE TABLE replica (LIKE odd INCLUDING ALL); INSERT INTO odd VALUES (1, {usual}), (2, {unusual})""")
    start_copy(capture, "odd")
    capture.sql(f"INSERT INTO odd VALUES (3, {unusual}), (4, {usual})")
    expect_equal_copy(capture, "odd")
    first, *_, last = capture.records(4, "public.odd")
    expect("the schema of a usual row", last["value"]["schema"], first["value"]["schema"])


def large_values(capture: Capture) -> None:
    capture.sql(f"""CREATE TABLE pages (id int PRIMARY KEY, n int, body text, embedding real[]);
        CREATE TABLE replica (LIKE pages INCLUDING ALL); INSERT INTO pages VALUES (1, 0, {LARGE}, {EMBEDDING})""")
    start_copy(capture, "pages")
    capture.sql("UPDATE pages SET n = 1")
    read, updated = (record["value"]["payload"]["after"] for record in capture.records(2, "public.pages"))
    expect("the update", updated, read | {"n": 1, "body": "__debezium_unavailable_value"})
    capture.sql("UPDATE pages SET id = 2")
    expect_equal_copy(capture, "pages")


def shifted_keys(capture: Capture) -> None:
    """Rows share a key for a moment. Some are equal in all other columns."""
    capture.sql("""CREATE TABLE ranks (id int PRIMARY KEY DEFERRABLE, v int); ALTER TABLE ranks REPLICA IDENTITY FULL;
        CREATE TABLE replica (id int PRIMARY KEY, v int); INSERT INTO ranks SELECT n, n / 3 FROM generate_series(1, 6) n""")
    start_copy(capture, "ranks")
    visit = "BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO ranks VALUES (4, -1); DELETE FROM ranks WHERE v = -1; COMMIT"
    for mark, statements in enumerate(("UPDATE ranks SET id = id + 1", "UPDATE ranks SET id = 9 - id", visit), 100):
        capture.sql(f"{statements}; INSERT INTO ranks VALUES ({mark})")
        expect_equal_copy(capture, "ranks")


def filled_column(capture: Capture) -> None:
    capture.sql("CREATE TABLE replica (LIKE t INCLUDING ALL)")
    start_copy(capture, "t")
    expect_equal_copy(capture, "t")
    capture.sql("ALTER TABLE t ADD created timestamptz NOT NULL DEFAULT now(); INSERT INTO t VALUES (2)")
    expect_equal_copy(capture, "t")


def converted_columns(capture: Capture) -> None:
    capture.sql("""CREATE TYPE mood AS ENUM ('sad'); ALTER TABLE t ADD n int, ADD m mood; UPDATE t SET v = 'a', n = 1, m = 'sad';
        CREATE TABLE replica (id int PRIMARY KEY, v text, n int, m text)""")
    start_copy(capture, "t")
    capture.put({"klamm.wal.check.interval.ms": 100})
    expect_equal_copy(capture, "t")
    for statement in ("ALTER TABLE t ALTER n TYPE int USING n + 1", "ALTER TYPE mood RENAME VALUE 'sad' TO 'glad'"):
        capture.sql(statement)
        expect_equal_copy(capture, "t")


def failed_snapshot(capture: Capture) -> None:
    """A snapshot that the task has requested itself fails the task, and is taken after the restart."""
    user = capture.name
    capture.sql(f"""CREATE USER {user} REPLICATION PASSWORD 'word'; CREATE TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1);
        ALTER TABLE late ENABLE ROW LEVEL SECURITY; GRANT SELECT ON t, late TO {user}; CREATE PUBLICATION {user} FOR TABLE t, late""")
    capture.start({"database.user": user, "database.password": "word", "table.include.list": "public.t"})
    capture.put({"table.include.list": "public.t,public.late"})
    capture.expect_failure("table public.late needs a snapshot")
    capture.sql(f"ALTER USER {user} BYPASSRLS")
    capture.restart()
    capture.records(1, "public.late")


def lasting_masks(capture: Capture) -> None:
    """A rule survives the renaming of its column, the detaching of its partition, and a restart."""
    capture.sql("""CREATE TABLE parts (id int PRIMARY KEY, ssn text) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parts DEFAULT;
        INSERT INTO parts VALUES (1, 'secret'); UPDATE t SET v = 'secret'""")
    capture.start({"column.mask.with.3.chars": 'public.parts.ssn,"public"."t"."v"', "klamm.wal.check.interval.ms": 100})
    capture.sql("ALTER TABLE t RENAME v TO w; INSERT INTO t VALUES (2, 'secret'); ALTER TABLE parts DETACH PARTITION part")
    capture.records(2, "public.part")
    until("the new name is stored", lambda: '\\"w\\"' in json.dumps(capture.worker.offsets(capture.name)))
    capture.stop()
    capture.resume()
    capture.sql("INSERT INTO t VALUES (3, 'secret')")
    capture.wait("the last row", lambda: any(it["key"] == {"id": 3} for it in capture.topics[f"{capture.name}.public.t"]))
    expect("a revealed value", "secret" in str(capture.topics), False)


def misspelt_mask(capture: Capture) -> None:
    capture.sql("ALTER TABLE t ADD ssn text")
    capture.put({"column.exclude.list": "public.t.snn,public.t.future"})
    capture.expect_failure("correct it to ssn")
    capture.start({"column.exclude.list": "public.t.ssn,public.t.future"})


def odd_texts(capture: Capture) -> None:
    """One text equals the placeholder, and the other is a masked value of a type that refuses the mask."""
    capture.sql("ALTER TABLE t ADD secret uuid")
    capture.config["column.mask.with.3.chars"] = "public.t.secret"
    start_copy(capture, "t")
    capture.sql("UPDATE t SET v = '__debezium_unavailable_value'; INSERT INTO t SELECT 2, v FROM t")
    expected = "1|__debezium_unavailable_value|***\n2|__debezium_unavailable_value|***"
    until("the copy", lambda: capture.sql("SELECT to_regclass('replica')") and capture.sql("TABLE replica ORDER BY 1") == expected)
