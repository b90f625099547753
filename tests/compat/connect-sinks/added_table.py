"""A table joins a running pipeline under updates and kills, and its copy ends up equal."""

import json
import subprocess

from capture import EXAMPLE
from stage import Stage
from waiting import until

# Each transaction changes, deletes and inserts rows all over the table. The large values of `body` stay unchanged.
LOAD = """DO $$ DECLARE at int; BEGIN LOOP
    at := 1 + random() * {rows};
    UPDATE joined SET n = n + 1 WHERE id BETWEEN at AND at + 20;
    UPDATE joined SET n = n + 1 WHERE id = at / 1000 * 1000;
    DELETE FROM joined WHERE id = at + 21;
    INSERT INTO joined VALUES ({rows} - at, -1) ON CONFLICT DO NOTHING;
    COMMIT; PERFORM pg_sleep(0.01);
END LOOP; END $$"""
DIGEST = "SELECT count(*), sum(hashtextextended(t::text, 0)) FROM {} t"


def join(stage: Stage, name: str, rows: int, kills: int) -> None:
    db, worker = stage.db, stage.worker
    db.sql(f"""DROP TABLE IF EXISTS first, joined, joined_copy;
        CREATE TABLE first (id int PRIMARY KEY); CREATE TABLE joined (id int PRIMARY KEY, n int, body text);
        CREATE TABLE joined_copy (LIKE joined INCLUDING ALL);
        INSERT INTO joined SELECT id, 0, (SELECT string_agg(md5((id + n)::text), '')
            FROM generate_series(1, CASE id % 1000 WHEN 0 THEN 200 ELSE 1 END) n) FROM generate_series(1, {rows}) id""")
    topic = f"{name}.public.joined"
    stage.produce(topic, [])
    source = db.source_config() | {"topic.prefix": name, "slot.name": name, "publication.name": name}
    source |= {"publication.autocreate.mode": "filtered", "table.include.list": "public.first"}
    sink = json.loads((EXAMPLE / "sink.json").read_text())["config"] | db.sink_config()
    sink |= {"topics": topic, "table.name.format": "joined_copy"}
    worker.put(name, source)
    until("the source streams", lambda: worker.offsets(name))
    with subprocess.Popen(db.psql_command() + ["-c", LOAD.format(rows=rows)], stderr=subprocess.DEVNULL):
        try:
            source["table.include.list"] += ",public.joined"
            worker.put(name, source | {"incremental.snapshot.chunk.size": min(1024, rows // 200)})
            command = [stage.klamm, "connectors", "snapshot", "--url", worker.url, name, "public.joined"]
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
            shown = worker.call("GET", f"/connectors/{name}/config")
            connectors = {name: shown | {"database.password": db.password}, f"{name}-sink": sink}
            for turn in range(1, kills + 2):
                # A standalone worker forgets its connectors.
                for connector, config in connectors.items():
                    worker.put(connector, config)
                until("the snapshot advances", lambda it=turn: read_count(stage, name) >= rows * it / (kills + 2), 900)
                if turn <= kills:
                    worker.kill()
                    worker.start()
            until("the snapshot ends", lambda: "incremental_snapshot_collections" not in offset(stage, name), 900)
        finally:
            db.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'DO %' AND pid <> pg_backend_pid()")
    db.sql("INSERT INTO joined VALUES (-100)")
    until("the sink catches up", lambda: db.sql("SELECT n IS NULL FROM joined_copy WHERE id = -100"), 1800)
    stage.expect_rows(DIGEST.format("joined_copy"), db.sql(DIGEST.format("joined")))
    for connector in connectors:
        worker.delete(connector)


def offset(stage: Stage, name: str) -> dict[str, str]:
    return stage.worker.offsets(name)[0]["offset"]


def read_count(stage: Stage, name: str) -> float:
    """The rows before the stored cursor; infinite after the snapshot."""
    stored = offset(stage, name)
    if "klamm_snapshot_cursor" in stored:
        return json.loads(stored["klamm_snapshot_cursor"])["row_count"]
    return float("inf") if "klamm_last_signal" in stored and "incremental_snapshot_collections" not in stored else 0


def apply_keeps_a_requested_snapshot(stage: Stage) -> None:
    file, worker = stage.scratch / "applied.json", stage.worker
    config = stage.db.source_config() | {"name": "applied", "topic.prefix": "applied", "slot.name": "applied"}

    def run(*arguments: object) -> tuple[str, str | None]:
        output = subprocess.check_output([stage.klamm, "connectors", *map(str, arguments), "--url", worker.url], text=True)
        return output.split()[-1], worker.call("GET", "/connectors/applied/config").get("klamm.signals")

    def apply(changes: dict[str, object]) -> tuple[str, str | None]:
        file.write_text(json.dumps({"name": "applied", "config": config | changes, "initial_state": "STOPPED"}))
        return run("apply", file)

    stage.db.sql("CREATE TABLE applied (id int PRIMARY KEY)")
    assert apply({}) == ("created", None)
    _, signals = run("snapshot", "applied", "public.applied")
    # The worker hides the password, so the command cannot tell that the file is unchanged.
    assert apply({}) == ("updated", signals)
    assert apply({"incremental.snapshot.chunk.size": 7}) == ("updated", signals)
    assert apply({"klamm.signals": "[]"}) == ("updated", "[]")
    worker.delete("applied")


def a_large_value_is_updated_before_its_snapshot(stage: Stage) -> None:
    """Afterwards, a reset does not repeat the snapshot."""
    db, worker, topic = stage.db, stage.worker, "early.public.embedded"
    db.sql("""CREATE TABLE early (id int PRIMARY KEY); CREATE TABLE embedded (id int PRIMARY KEY, n int, vector real[]);
        INSERT INTO embedded SELECT id, 0, ARRAY(SELECT random() FROM generate_series(1, 1536)) FROM generate_series(1, 2) id""")
    source = db.source_config() | {"topic.prefix": "early", "slot.name": "early", "publication.name": "early"}
    source |= {"publication.autocreate.mode": "filtered", "table.include.list": "public.early", "snapshot.mode": "no_data"}
    stage.produce(topic, [])
    worker.put("early", source)
    until("the source streams", lambda: worker.offsets("early"))
    worker.put("early", source | {"table.include.list": "public.early,public.embedded"})
    stage.expect_log("table public.embedded is newly included")
    # The source cannot complete the first update from the table, because the row has changed again.
    db.sql("BEGIN; UPDATE embedded SET n = 1 WHERE id = 2; UPDATE embedded SET n = 2 WHERE id = 2; COMMIT")
    sink = json.loads((EXAMPLE / "sink.json").read_text())["config"] | db.sink_config()
    worker.put("early-sink", sink | {"topics": topic, "table.name.format": "embedded_copy"})
    stage.expect_log(f"offset 0 of topic {topic} updates a part of a missing row")
    subprocess.run([stage.klamm, "connectors", "snapshot", "--url", worker.url, "early", "public.embedded"], check=True)
    stage.expect_rows(DIGEST.format("embedded_copy"), db.sql(DIGEST.format("embedded")))
    worker.stop_connector("early")
    position, tables = worker.offsets("early")
    assert "klamm_types" not in position["offset"] and "embedded" in tables["offset"]["klamm_types"]
    worker.call("DELETE", "/connectors/early/offsets")
    assert worker.call("GET", "/connectors/early/config")["klamm.signals"] == "[]"
    for connector in ("early", "early-sink"):
        worker.delete(connector)


def a_table_joins(stage: Stage) -> None:
    join(stage, "joins", 20_000, 2)


def a_large_table_joins(stage: Stage) -> None:
    join(stage, "large_join", 500_000, 5)


CHECKS = [apply_keeps_a_requested_snapshot, a_large_value_is_updated_before_its_snapshot, a_table_joins]
LONG_CHECKS = [a_large_table_joins]
