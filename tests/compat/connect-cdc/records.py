"""The workload yields Debezium's records: keys, values, schemas and headers, in the same order.

digests.json is written by `compare`, so that the check also runs without Java. Times, LSNs and ids differ
between runs and are masked here; takeover.py compares them.
"""

import difflib
import hashlib
import json
import re
from typing import Any

import routing
import workload
from pipeline import Servers, expect
from waiting import Failure

DIGESTS = workload.HERE / "digests.json"
VARYING = re.compile(r"(__|__source_)?(ts_[mun]s|lsn|txId|sequence)")


def check_digests(servers: Servers) -> None:
    actual, expected = digests(run(servers, is_java=False)), json.loads(DIGESTS.read_text())
    differing = [topic for topic in actual | expected if actual.get(topic) != expected.get(topic)]
    expect("topics that differ from Debezium's (`comparison` shows how)", differing, [])


def compare(servers: Servers) -> None:
    expected = run(servers, is_java=True)
    DIGESTS.write_text(json.dumps(digests(expected), indent=1) + "\n")
    if found := differences(expected, run(servers, is_java=False)):
        raise Failure("\n".join(found))


def run(servers: Servers, is_java: bool) -> workload.Topics:
    nulls = {f"{part}.converter.replace.null.with.default": "true" for part in ("key", "value")}
    with servers.worker("theirs" if is_java else "ours", is_java, nulls) as worker:
        return masked(workload.run(servers, worker) | routing.run(servers, worker))


def masked(value: Any, name: str = "") -> Any:
    if isinstance(value, dict):
        if value.get("data_collections"):
            # Debezium counts logical messages under the address of a Java object, which also affects the order.
            names = re.sub(r'io\.debezium[^"]*', "message", json.dumps(value["data_collections"]))
            value = value | {"data_collections": sorted(json.loads(names), key=str)}
        return {key: masked(each, key) for key, each in value.items()}
    if isinstance(value, list):
        # Only Klamm marks the truncate events of a connector with a router.
        value = [each for each in value if each != ["__klamm.routed", None]]
        return value[:1] if value[:1] == ["__debezium.context.runId"] else [masked(each) for each in value]
    if VARYING.fullmatch(name) or name == "id" and ":" in str(value):
        return re.sub(r"\d" if "ts_" in name else r"\d+", "#", json.dumps(value))
    return value


def digests(topics: workload.Topics) -> dict[str, str]:
    return {topic: hashlib.sha256(json.dumps(records).encode()).hexdigest()[:16] for topic, records in topics.items()}


def differences(expected: workload.Topics, actual: workload.Topics) -> list[str]:
    """The first differing record of each topic."""
    found = []
    for topic in expected | actual:
        texts = [[json.dumps(record, indent=1) for record in side.get(topic, [])] + [""] for side in (expected, actual)]
        for index, (theirs, ours) in enumerate(zip(*texts, strict=False)):
            if theirs != ours:
                names = f"Debezium {topic}@{index}", "Klamm"
                found += list(difflib.unified_diff(theirs.splitlines(), ours.splitlines(), *names, lineterm=""))[:24]
                break
    return found
