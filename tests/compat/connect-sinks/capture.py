"""PostgreSQL to PostgreSQL through change capture, with the configurations of examples/cdc; and examples/outbox."""

import json
import os
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster import free_ports
from connect_worker import Properties, connector_path
from postgres import literal
from rows import UPSERT
from stage import Stage, expect

EXAMPLE = Path(__file__).resolve().parents[3] / "examples/cdc"
UUID = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"
TYPES = """DO $$ BEGIN IF to_regtype('mood') IS NULL THEN
    CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('good', 'so so');
    CREATE DOMAIN label AS text; CREATE TYPE pair AS (a int, b text);
END IF; END $$"""
# Column types with the values of successive rows. The remaining rows have null.
COLUMNS = {
    "timestamp": ["2026-03-29 02:30:00.123456", "1969-12-31 23:59:59.999999", "infinity", "0044-03-15 BC"],
    "timestamp(3)": ["2026-01-01 00:00:00.001", "-infinity"],
    "timestamptz": ["2026-03-29 02:30:00.123456+05:30", "infinity", "12026-01-01", "0044-03-15 BC"],
    "date": ["2026-02-28", "0044-03-15 BC", "infinity", "-infinity"],
    "time": ["23:59:59.999999", "24:00"],
    "timetz": ["12:00:00.5+00"],
    "interval": ["1 year 2 mons 3 days 04:05:06.789", "-1 day -00:00:01.5"],
    "numeric(30,4)": ["-12345678901234567890123456.7890", "0"],
    "numeric": ["1.5", "1e-30", "1e40"],
    "float8": ["0.1", "1e300", "NaN", "-Infinity"],
    "float4": ["0.1"],
    "money": ["12.34"],
    "bool": ["true", "false"],
    "uuid": [UUID],
    "json": ['{"a":  [1, "\\""]}'],
    "jsonb": ['{"a": null}', "null"],
    "mood": ["so so"],
    "text DEFAULT 'default'": ["it's \\ ü\n", ""],
    "char(3)": ["a"],
    "bytea": ["\\x00ff27", ""],
    "bit": ["1"],
    "bit(11)": ["00100000010"],
    "inet": ["192.0.2.1/24"],
    "int4range": ["[1,5)"],
    "point": ["(1.5,-2)"],
    "box": ["(3,4),(1,2)"],
    "circle": ["<(1,2),3.5>"],
    "line": ["{1,2,3}"],
    "lseg": ["[(1,2),(3,4)]"],
    "path": ["[(1,2),(3,4),(5,0)]", "((1,2),(3,4))"],
    "polygon": ["((0,0),(0,1),(1,1))"],
    "hstore": ['a=>"b c",d=>NULL'],
    "tsquery": ["fat & rat"],
    "pair": ["(1,a)"],
    "pg_lsn": ["16/B374D848"],
    "label[]": ["{a,b}"],
    "interval[]": ["{1 day,02:00:00}"],
    "xml[]": ["{<a/>}"],
    "int[]": ["{1,NULL}", "{}"],
    "text[]": ['{"a,\\"b",NULL,"NULL"}'],
    "uuid[]": [f"{{{UUID}}}"],
    "mood[]": ["{good}"],
    "timestamp[]": ['{"2026-01-01 00:00:00.000001"}'],
    "numeric(5,2)[]": ["{1.50}"],
    "int2": ["-32768"],
    "int8": ["-9223372036854775808", "9223372036854775807"],
    "oid": ["4294967295"],
    "varchar(3)": ["ü ", ""],
    "name": ["a name"],
    '"char"': ["c"],
    "label": ["a"],
    "time(0)": ["01:02:03"],
    "timestamptz(3)": ["2026-01-01 00:00:00.001+00"],
    "cidr": ["2001:db8::/32"],
    "macaddr": ["08:00:2b:01:02:03"],
    "macaddr8": ["08:00:2b:01:02:03:04:05"],
    "xml": ["<a b='c'>d</a>"],
    "jsonpath": ["$.a[*]"],
    "tsvector": ["fat:2 rat:3A"],
    "int8range": ["[1,)", "empty"],
    "numrange": ["(1.5,2.50]"],
    "daterange": ["[2026-01-01,2026-02-01)"],
    "tsrange": ["[2026-01-01 00:00:00.5,)"],
    "tstzrange": ["[2026-01-01 00:00+02,infinity)"],
    "int4multirange": ["{[1,3),[5,8)}", "{}"],
    "bool[]": ["{t,NULL,f}"],
    "int2[]": ["{-1}"],
    "int8[]": ["{9223372036854775807}"],
    "float8[]": ["{0.1,NaN}"],
    "varchar(3)[]": ['{"a b"}'],
    "bytea[]": ['{"\\\\x00ff"}'],
    "date[]": ["{2026-02-28,infinity}"],
    "time[]": ["{01:02:03.5}"],
    "timestamptz[]": ['{"2026-01-01 00:00:00.5+02"}'],
    "jsonb[]": ['{"{\\"a\\": 1}"}'],
    "inet[]": ["{192.0.2.1/24}"],
    "int4range[]": ['{"[1,5)"}'],
    "point[]": ['{"(1,2)"}'],
    "money[]": ["{12.34}"],
    "pair[]": ['{"(1,a)"}'],
}
# Values that are stored out of line, so that an update of another column does not send them.
LARGE = {
    "text": "string_agg(md5(n::text), '')",
    "bytea": "string_agg(md5(n::text), '')::bytea",
    "jsonb": "jsonb_agg(md5(n::text))",
    "text[]": "array_agg(md5(n::text))",
    "int[]": "array_agg(hashint4(n))",
    "uuid[]": "array_agg(md5(n::text)::uuid)",
    "numeric(12,2)[]": "array_agg(hashint4(n)::numeric)",
    "numeric[]": "array_agg(hashint4(n)::numeric)",
    "timestamp[]": "array_agg(to_timestamp(hashint4(n))::timestamp)",
    "hstore": "hstore('a', string_agg(md5(n::text), ''))",
}


def types_survive_capture(stage: Stage, table: str = "customers", converters: Properties | None = None) -> None:
    def insert(first_id: int) -> None:
        for row in range(5):
            values = [literal(it[row]) if row < len(it) else "NULL" for it in kinds.values()] + [*LARGE.values()]
            db.sql(f"INSERT INTO {table} SELECT {first_id + row}, 0, {', '.join(values)} FROM generate_series(1, 1000) n")

    def expect_equal_tables() -> None:
        cells = "SELECT id, key, value FROM {} t, each(hstore(t))"
        source, copy = cells.format(table), cells.format(f"{table}_copy")
        difference = f"({source} EXCEPT {copy}) UNION ALL ({copy} EXCEPT {source})"
        stage.expect_rows(f"SELECT id, key, left(value, 50) FROM ({difference}) d ORDER BY 1, 2 LIMIT 20", "")

    db = stage.db
    # Protobuf has no null arrays or maps.
    kinds = {kind: it for kind, it in COLUMNS.items() if table != "protobuf" or not kind.endswith(("[]", "hstore"))}
    columns = ", ".join(f"c{index} {kind}" for index, kind in enumerate([*kinds, *LARGE]))
    db.sql(f"""{TYPES};
        CREATE TABLE {table} (id int PRIMARY KEY, n int, {columns},
            serial int GENERATED ALWAYS AS IDENTITY, twice int GENERATED ALWAYS AS (2 * n) STORED);
        CREATE TABLE {table}_copy (LIKE {table} INCLUDING ALL)""")
    insert(0)
    stage.produce(f"types.public.{table}", [])
    for name in ("source", "sink"):
        text = (EXAMPLE / f"{name}.json").read_text().replace("customers", table)
        for variable, value in {"PGPORT": db.port, "PGPASSWORD": db.password, "TOPIC_PREFIX": "types"}.items():
            text = text.replace(f"${{env:{variable}}}", str(value))
        own = {"interval.handling.mode": "string", "slot.name": table, "publication.name": table} if name == "source" else {}
        stage.worker.put(f"{table}-{name}", {**json.loads(text)["config"], **own, **(converters or {})})
    expect_equal_tables()
    insert(10)
    db.sql(f"UPDATE {table} SET n = 1; DELETE FROM {table} WHERE id = 1")
    expect_equal_tables()
    assert f'"{table}_copy" rounds' not in stage.worker.log()


def start_copy(stage: Stage, table: str, source: Properties, sink: Properties) -> None:
    """Copies a table to TABLE_copy, which the sink creates."""
    stage.produce(f"{table}.public.{table}", [])
    names = dict.fromkeys(("topic.prefix", "slot.name", "publication.name"), table)
    selection = {"table.include.list": f"public.{table}", "publication.autocreate.mode": "filtered"}
    stage.worker.put(f"{table}-source", stage.db.source_config() | names | selection | dict(source))
    unwrap = {"transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"}
    stage.jdbc_sink(f"{table}.public.{table}", UPSERT | unwrap | {"table.name.format": f"{table}_copy", **sink}, name=table)


def shapes_need_no_postgis(stage: Stage) -> None:
    """The first row does not show the type of the last column."""
    stage.db.sql("""CREATE TABLE shapes (id int PRIMARY KEY, a polygon, b circle, c box, d polygon);
        INSERT INTO shapes VALUES (1, '((0,0),(0,1),(1,1))', '<(1,2),3>', '(3,4),(1,2)', NULL)""")
    start_copy(stage, "shapes", {}, {})
    stage.expect_rows("TABLE shapes_copy", stage.db.sql("TABLE shapes"))
    stage.db.sql("UPDATE shapes SET d = a")
    stage.expect_rows("SELECT id, a, b, c, d::polygon FROM shapes_copy", stage.db.sql("TABLE shapes"))


def truncate_needs_a_single_partition(stage: Stage) -> None:
    stage.produce("spread.public.spread", [], partitions=2)
    for table in ("emptied", "spread"):
        stage.db.sql(f"CREATE TABLE {table} (id int PRIMARY KEY); INSERT INTO {table} VALUES (1)")
        start_copy(stage, table, {"skipped.operations": "none"}, {"errors.tolerance": "all"})
        stage.expect_rows(f"TABLE {table}_copy", "1")
        stage.db.sql(f"TRUNCATE {table}; INSERT INTO {table} VALUES (2)")
    stage.expect_rows("TABLE emptied_copy", "2")
    stage.expect_failure("spread", "klamm.truncate.enabled=false")
    stage.worker.call("PATCH", connector_path("spread", "/config"), {"klamm.truncate.enabled": "false"})
    stage.expect_rows("TABLE spread_copy ORDER BY 1", "1\n2")


def truncate_spares_other_shards_and_deleted_rows(stage: Stage) -> None:
    router = {"transforms": "r", "transforms.r.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.r.regex": "(.*)_2"}
    stage.db.sql("CREATE TABLE shard (id int PRIMARY KEY); CREATE TABLE shard_2 (LIKE shard INCLUDING ALL); INSERT INTO shard VALUES (1)")
    keys = {"skipped.operations": "none", "table.include.list": "public.shard,public.shard_2", "transforms.r.replacement": "$1"}
    start_copy(stage, "shard", router | keys, {})
    stage.db.sql("CREATE TABLE history (id int PRIMARY KEY); INSERT INTO history VALUES (1)")
    start_copy(stage, "history", {"skipped.operations": "none"}, {"transforms.row.delete.tombstone.handling.mode": "rewrite"})
    for table in ("shard", "history"):
        stage.expect_rows(f"SELECT id FROM {table}_copy", "1")
    stage.db.sql("TRUNCATE shard, history; INSERT INTO history VALUES (2)")
    stage.expect_failure("shard", "source tables may feed")
    stage.expect_rows("TABLE shard_copy", "1")
    stage.expect_rows("SELECT id FROM history_copy ORDER BY 1", "1\n2")


@contextmanager
def typed(stage: Stage, example: Path, **variables: str) -> Iterator[Callable[[str], str]]:
    """Runs an example, and types the statements of its README into its psql. The result runs more."""

    def query(statement: str) -> str:
        print(f"{statement}\n\\echo END", file=session.stdin, flush=True)
        lines = []
        while (line := session.stdout.readline()) != "END\n":
            assert line, "the example has ended"
            lines.append(line.rstrip())
        return "\n".join(lines).rstrip()

    port = free_ports(2)
    environment = os.environ | variables | {
        "PATH": f"{stage.klamm.parent}:{os.environ['PATH']}",
        "BOOTSTRAP_SERVERS": stage.cluster.bootstrap,
        "POSTGRES_PORT": str(port),
        "CONNECT_PORT": str(port + 1),
    }
    with subprocess.Popen([example / "run"], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
        query(readme_block(example, "sql"))
        yield query
    assert session.returncode == 0


def readme_block(example: Path, language: str) -> str:
    return (example / "README.md").read_text().split(f"```{language}\n")[1].split("```")[0]


def example(stage: Stage) -> None:
    with typed(stage, EXAMPLE) as query:
        source = query("TABLE customers ORDER BY id;")
        assert "Carol" in source and "Bob" not in source, source
        expect("the copy", lambda: query("TABLE customers_copy ORDER BY id;"), source)


def outbox_example(stage: Stage) -> None:
    folder = EXAMPLE.with_name("outbox")
    options = ["--topic", "outbox.event.order", "--from-beginning", "--formatter-property", "print.key=true"]
    with typed(stage, folder):
        events = stage.cluster.tool("console-consumer", *options, "--max-messages", 1, "--timeout-ms", 300_000)
    assert events == readme_block(folder, "text"), events


CHECKS = [types_survive_capture, shapes_need_no_postgis, truncate_needs_a_single_partition, truncate_spares_other_shards_and_deleted_rows]
CHECKS += [example, outbox_example]
