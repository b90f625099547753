"""The cases for source tasks."""

import os
import re

import topics
from case import Case, transforms
from connect_worker import JSON_CONVERTER, without_checksums

LARGE = "x" * 5000


def lines_and_offsets(case: Case) -> None:
    """A missing file, all terminators, a partial line, a pause, and altered and reset offsets."""
    case.source({})
    case.worker.wait_for(case.name)
    case.append("a\r\nb\rc\n\npar")
    case.wait_for_offsets(8)
    case.pause()
    case.append("tial\n")
    case.call("PUT", "/resume")
    lines = ["a", "b", "c", "", "partial"]
    case.expect_sent(lines)
    case.observe(case.worker.offsets(case.name))
    case.wait("topics", lambda: case.call("GET", "/topics"), {case.name: {"topics": [case.name]}})
    case.worker.stop_connector(case.name)
    partition = {"filename": str(case.file)}
    for offset in ({}, {"position": "3"}, {"position": -1}, {"position": [1]}):
        case.observe_patch(partition, offset, 500)
    case.observe_patch({"other": 1}, {"position": 3}, 500)
    case.observe_patch(partition, {"position": 8}, 200)
    case.call("PUT", "/resume")
    case.expect_sent([*lines, "partial"])
    case.worker.stop_connector(case.name)
    case.observe(case.call("DELETE", "/offsets"))
    case.expect("offsets", case.worker.offsets(case.name), [])


def created_topics(case: Case) -> None:
    """Transforms choose the topic, and the first group that matches creates it."""
    creation = {
        "groups": "excluded,compacted",
        "default.partitions": 1,
        "default.replication.factor": -1,
        "excluded.include": ".*",
        "excluded.exclude": "other,.*-routed",
        "compacted.include": ".*-routed",
        "compacted.partitions": 3,
        "compacted.cleanup.policy": "compact",
    }
    chain = transforms(
        hoist={"type": "HoistField$Value", "field": "line"},
        key={"type": "ValueToKey", "fields": "line"},
        header={"type": "InsertHeader", "header": "number", "value.literal": "7"},
        route={"type": "RegexRouter", "regex": "(.*)", "replacement": "$1-routed"},
    )
    case.append("a\nb\nc\nd\n")
    case.source({"value.converter": JSON_CONVERTER, **chain, **{f"topic.creation.{k}": v for k, v in creation.items()}})
    case.wait_for_offsets(8)
    records = sorted((it.key, it.partition, it.value, it.headers) for it in case.read("-routed"))
    case.expect("keys", [record[0] for record in records], [f"Struct{{line={line}}}" for line in "abcd"])
    case.observe(records)
    description = case.cluster.tool("topics", "--describe", "--topic", f"{case.name}-routed")
    found = re.findall(r"PartitionCount: \d+|cleanup.policy=\w+", description)
    case.expect("topic", found, ["PartitionCount: 3", "cleanup.policy=compact"])


def moved_offsets(case: Case) -> None:
    """A connector moves from the worker's offsets topic to its own."""
    case.append("a\n")
    case.source({})
    case.expect_sent(["a"])
    case.worker.stop_connector(case.name)
    case.source({"offsets.storage.topic": f"{case.name}-offsets"})
    case.append("b\n")
    case.call("PUT", "/resume")
    case.expect_sent(["a", "b"])


def own_offsets_topic(case: Case) -> None:
    """Commits and resets reach the connector's offsets topic and the worker's."""
    case.append("one\n")
    case.source({"offsets.storage.topic": f"{case.name}-offsets"})
    case.expect_sent(["one"])
    case.worker.stop_connector(case.name)
    case.call("DELETE", "/offsets")
    case.expect("offsets", case.worker.offsets(case.name), [])
    key = f'["{case.name}",{{"filename":"{case.file}"}}]'
    expected = [(key, '{"position":4}'), (key, None)]
    own = case.read("-offsets")
    shared = topics.read(case.cluster.bootstrap, case.worker.properties["offset.storage.topic"])
    for what, records in [("own topic", own), ("copy", [it for it in shared if it.key == key])]:
        case.expect(what, [(it.key, it.value and without_checksums(it.value)) for it in records], expected)


def replaced_file(case: Case) -> None:
    """A file that is rewritten or rotated is read from its start, and a longer copy is continued."""
    sent: list[str] = []
    old, new = case.file.with_suffix(".old"), case.file.with_suffix(".new")

    def expect_more(*lines: str) -> None:
        sent.extend(lines)
        case.wait("values", lambda: [record.value for record in case.read()], sent)
        case.wait_for_offsets(case.file.stat().st_size)

    case.append("a\n")
    case.source({})
    expect_more("a")
    case.file.write_text("rewritten\n")
    expect_more("rewritten")
    new.write_text(f"rewritten\n{LARGE}\n")
    new.rename(case.file)
    expect_more(LARGE)
    case.file.rename(old)
    with old.open("a") as file:
        file.write("late\nunterminated")
    case.append("rotated\n")
    expect_more("late", "unterminated", "rotated")
    case.worker.stop_connector(case.name)
    case.file.write_text("while it was stopped\n")
    case.call("PUT", "/resume")
    expect_more("while it was stopped")


def skipped_large_record(case: Case) -> None:
    case.append(f"a\n{LARGE}\nb\n")
    case.source({"errors.tolerance": "all", "producer.override.max.request.size": 1000})
    case.expect_sent(["a", "b"])


def interval_transactions(case: Case) -> None:
    case.append("a\nb\nc\n")
    case.source({"batch.size": 3, "transaction.boundary": "interval", "transaction.boundary.interval.ms": 300})
    case.worker.wait_for(case.name)
    case.pause()
    case.call("PUT", "/resume")
    case.expect_sent(["a", "b", "c"])
    transactional_id = f"{case.worker.properties['group.id']}-{case.name}-0"
    case.expect("transactional id", transactional_id in case.cluster.tool("transactions", "list").split(), True)


def restarts_under_load(case: Case) -> None:
    """Each line arrives once and in order, although the task is restarted while it writes."""
    lines = [f"line {number}" for number in range(60_000)]
    case.source({"batch.size": 500})
    case.worker.wait_for(case.name)
    for start in range(0, len(lines), 20_000):
        case.append("".join(f"{line}\n" for line in lines[start : start + 20_000]))
        case.call("POST", "/tasks/0/restart")
    case.expect_sent(lines)


def rejected_large_record(case: Case) -> None:
    """The failure names the record that the broker rejects, and the offset stops before it."""
    case.create_topic("", 1, **{"max.message.bytes": "1000"})
    case.append(f"a\n{LARGE}\nb\n")
    case.source({"batch.size": 1})
    case.expect_failure("RecordTooLargeException", f"topic '{case.name}'", case.file.name, '"position":5003')
    case.wait_for_offsets(2)
    case.worker.delete(case.name)


def invalid_topic(case: Case) -> None:
    """No record is skipped for the name of its topic."""
    case.append("a\n")
    case.source({"topic": "no spaces", "errors.tolerance": "all"})
    case.expect_failure("InvalidTopicException", "no spaces")
    case.source({})
    case.expect_sent(["a"])


def records_for_offsets_topic(case: Case) -> None:
    case.append("a\n")
    case.source({"offsets.storage.topic": case.name})
    case.expect_failure("may not produce to their own offsets topics")


def transaction_timeouts(case: Case) -> None:
    """The broker rejects a timeout, and then an interval exceeds the timeout."""
    case.append("a\n")
    hourly = {"transaction.boundary": "interval", "transaction.boundary.interval.ms": 3_600_000}
    key = "producer.override.transaction.timeout.ms"
    case.source({**hourly, key: 7_200_000})
    case.expect_failure(f"Lower {key}")
    case.source({**hourly, key: 4000})
    case.expect_sent(["a"])


def source_pipe(case: Case) -> None:
    os.mkfifo(case.file)
    case.source({})
    case.worker.wait_for(case.name)
    case.append("é\n")
    case.wait_for_offsets(3)
    case.expect("values", [record.value for record in case.read()], ["é"])


def provided_file_name(case: Case) -> None:
    """A provided value appears neither in a trace, nor in offsets, nor in the log."""
    secrets, hidden = case.folder / "secrets.properties", case.folder / "hush-hush"
    secrets.write_text(f"path={hidden}\n")
    hidden.mkdir()
    variable = f"${{file:{secrets}:path}}"
    case.source({"file": variable})
    case.expect_failure(f"read file '{variable}'")
    hidden.rmdir()
    hidden.write_text("a\n")
    case.wait_for_offsets(2)
    case.worker.stop_connector(case.name)
    case.observe_patch({"filename": variable}, {"position": 1}, 200)
    expected = [{"partition": {"filename": variable}, "offset": {"position": 1}}]
    case.expect("offsets", case.worker.offsets(case.name), expected)
    case.expect("secret in the log", hidden.name in case.worker.log(), False)
