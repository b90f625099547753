"""The cases for sink tasks."""

import os

from case import TIMESTAMP_MS, TRANSFORMS, Case, transforms
from connect_worker import JSON_CONVERTER

JSON = {"value.converter": JSON_CONVERTER, "value.converter.schemas.enable": False}
ERRORS = "__connect.errors."


def dead_letter_config(case: Case) -> dict[str, object]:
    return {
        "errors.tolerance": "all",
        "errors.log.enable": True,
        "errors.deadletterqueue.topic.name": f"{case.name}-dead",
        "errors.deadletterqueue.topic.replication.factor": 1,
        "errors.deadletterqueue.context.headers.enable": True,
    }


def group_offsets(case: Case) -> None:
    """A pause, and altered and reset offsets, in a group that the connector names."""
    case.create_topic()
    case.produce(["a", None])
    case.sink({"consumer.override.group.id": "chosen"})
    case.wait_for_offsets(2)
    members = case.cluster.tool("consumer-groups", "--describe", "--group", "chosen", "--members")
    case.expect("client id", f"connector-consumer-{case.name}-0" in members.split(), True)
    case.pause()
    case.produce(["é"])
    case.worker.stop_connector(case.name)
    case.expect("lines", case.lines(), ["a", "null"])
    case.observe(case.worker.offsets(case.name))
    partition = {"kafka_topic": case.name, "kafka_partition": 0}
    for invalid in (None, {}, {**partition, "kafka_partition": "x"}, {**partition, "kafka_topic": None}):
        case.observe_patch(invalid, None, 400)
    for invalid in ({}, {"kafka_offset": 1.5}):
        case.observe_patch(partition, invalid, 400)
    case.observe_patch(partition, None, 200)
    case.expect("offsets", case.worker.offsets(case.name), [])
    case.observe_patch(partition, {"kafka_offset": "1"}, 200)
    case.call("PUT", "/resume")
    case.wait_for_offsets(3)
    case.expect("lines", case.lines(), ["a", "null", "null", "é"])
    case.worker.stop_connector(case.name)
    case.observe([case.call("DELETE", "/offsets") for _ in range(2)])
    case.expect("offsets", case.worker.offsets(case.name), [])


def dead_letters(case: Case) -> None:
    """A converter and a transform fail, and a predicate selects a tombstone to drop."""
    case.create_topic()
    case.create_topic("-dead")
    case.produce(['{"n":"1"}', "{", "[]", '{"n":"2"}', None])
    chain = transforms(
        drop={"type": "Filter", "predicate": "gone"},
        cast={"type": "Cast$Value", "spec": "n:float64", "predicate": "gone", "negate": True},
    )
    predicate = {"predicates": "gone", "predicates.gone.type": TRANSFORMS + "predicates.RecordIsTombstone"}
    case.sink({**JSON, **chain, **predicate, **dead_letter_config(case)})
    case.wait("lines", case.lines, ["{n=1.0}", "{n=2.0}"])
    case.wait_for_offsets(5)
    letters = case.read("-dead")
    found = [(it.key, it.value, it.timestamp, dict(it.headers)[ERRORS + "stage"]) for it in letters]
    expected = [("key", "{", TIMESTAMP_MS, b"VALUE_CONVERTER"), ("key", "[]", TIMESTAMP_MS, b"TRANSFORMATION")]
    case.expect("dead letters", found, expected)
    for letter in letters:
        # Klamm's messages include their causes, and it has no stack frames.
        texts = (ERRORS + "exception.message", ERRORS + "exception.stacktrace")
        case.observe([(name, value[:60] if name in texts else value) for name, value in letter.headers])


def matched_topics(case: Case) -> None:
    """Two tasks share the topics of a pattern, including a later one, and write each record once."""
    case.create_topic("-a", 2)
    case.create_topic("-no")
    case.produce(["no"], "-no")
    case.produce(["0"], "-a")
    case.produce(["1", "2"], "-a", partition=1)
    pattern = {"topics": "", "topics.regex": f"{case.name}-(?!no).*", "consumer.override.metadata.max.age.ms": 300}
    case.sink({"tasks.max": 2, **pattern})
    case.wait_for_offsets(1, 2)
    case.create_topic("-b")
    case.produce(["3", "4", "5"], "-b")
    case.wait_for_offsets(1, 2, 3)
    case.expect("lines", sorted(case.lines()), list("012345"))


def invalid_record(case: Case) -> None:
    """The failure names the record, and a restart repeats nothing. The invalid keys are not decoded."""
    case.create_topic()
    case.produce(["1", "{", "3"])
    config = {**JSON, "key.converter": JSON_CONVERTER}
    case.sink(config)
    case.expect_failure("VALUE_CONVERTER", f"topic '{case.name}', partition 0, offset 1")
    case.wait_for_offsets(1)
    case.sink({**config, **dead_letter_config(case)})
    case.wait_for_offsets(3)
    case.expect("lines", case.lines(), ["1", "3"])


def rejected_dead_letter(case: Case) -> None:
    case.create_topic()
    case.create_topic("-dead", 1, **{"max.message.bytes": "100"})
    case.produce(["{"])
    case.sink({**JSON, **dead_letter_config(case)})
    case.expect_failure("dead-letter topic", "partition 0, offset 0")
    case.expect("committed", any(it["offset"]["kafka_offset"] for it in case.worker.offsets(case.name)), False)
    case.worker.delete(case.name)


def commit_at_pause(case: Case) -> None:
    """Needs a worker with a long commit interval."""
    case.create_topic()
    case.produce(["a"])
    case.sink({})
    case.wait("lines", case.lines, ["a"])
    case.pause()
    case.wait_for_offsets(1)


def incomplete_line(case: Case) -> None:
    """A record is not joined to the fragment that a full disk or a crash has left."""
    case.create_topic()
    case.produce(["whole"])
    case.append("wh")
    case.sink({})
    case.wait_for_offsets(1)
    case.expect("lines", case.lines(), ["wh", "whole"])


def blocked_pipe(case: Case) -> None:
    """A task whose write blocks is stopped without a commit, and leaves its group."""
    os.mkfifo(case.file)
    case.create_topic()
    case.produce(["x" * 500_000])
    case.sink({})
    with open(os.open(case.file, os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as pipe:
        case.wait("first byte", lambda: pipe.read(1), b"x")
        case.sink({"file": case.file.with_suffix(".copy")})
        case.wait_for_offsets(1)
    case.expect("bytes", case.file.with_suffix(".copy").stat().st_size, 500_001)
