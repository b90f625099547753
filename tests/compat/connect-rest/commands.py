"""`klamm connectors`, against a worker of either kind."""

import json
import re
import subprocess
from pathlib import Path
from typing import Any

from connect_worker import Worker
from waiting import SECONDS_MAX, Failure, until


def expect(actual: object, expected: object) -> None:
    if actual != expected:
        raise Failure(f"expected {expected!r}, found {actual!r}")


def expect_text(text: str, part: str) -> None:
    if part not in text:
        raise Failure(f"expected {part!r} in {text!r}")


def run(*command: object, code: int = 0, **options: Any) -> str:
    """The output and errors of a command, which must exit with `code`, without the line that names the worker."""
    done = subprocess.run(
        list(map(str, command)), capture_output=True, text=True, timeout=2 * SECONDS_MAX, **options
    )
    if done.returncode != code:
        raise Failure(f"{command} exited with {done.returncode}, not {code}: {done.stdout}{done.stderr}")
    return done.stdout + re.sub(r"(?m)^(Changing the|About to) .*\n", "", done.stderr)


def check(klamm: Path, worker: Worker, folder: Path, name: str) -> None:
    def connectors(*arguments: object, code: int = 0) -> str:
        return run(klamm, "connectors", *arguments, "--url", worker.url, code=code)

    lines, valid, invalid, saved = (
        folder / file for file in ("lines", "a.json", "b.properties", "offsets.json")
    )
    lines.write_text("one\n")
    config = {"connector.class": "FileStreamSource", "file": str(lines), "topic": "commands"}
    valid.write_text("\ufeff" + json.dumps({"name": name, "config": config}, indent=1), newline="\r\n")
    invalid.write_text("name=broken\nconnector.class=FileStreamSource\n")
    expect_text(connectors("apply", valid, invalid, code=1), "topic: Missing required configuration")
    expect(connectors("apply", valid, "--dry-run"), f"{name}: would be created\n")
    connectors("status", name, code=3)
    expect(connectors("apply", valid), f"{name}: created\n")
    expect_text(connectors("status", name, "--wait", SECONDS_MAX), "RUNNING")
    expect(connectors("apply", valid), f"{name}: unchanged\n")
    row = {"name": name, "type": "source", "state": "RUNNING", "tasks": 1, "running": 1, "failed": 0}
    expect(json.loads(connectors("list", "--json")), row)

    until("the source has committed", lambda: worker.offsets(name))
    connectors("restart", name, "--task", 0)
    connectors("restart", name, "--only-failed")
    for action, state, tasks in (("pause", "PAUSED", 1), ("resume", "RUNNING", 1), ("stop", "STOPPED", 0)):
        connectors(action, name)
        worker.wait_for(name, state, tasks)
    saved.write_text(connectors("offsets", name, "--json"))
    connectors("offsets", name, "--reset")
    expect(worker.offsets(name), [])
    connectors("offsets", name, "--alter", saved)
    expect_text(connectors("offsets", name), '"position":4')
    [entry] = json.loads(saved.read_text())["offsets"]
    for field in ("partition", "offset"):
        saved.write_text(json.dumps({"offsets": [entry, entry | {field: 4}]}))
        expect_text(connectors("offsets", name, "--alter", saved, code=1), f"offsets[1].{field} must be")
    valid.write_text(json.dumps(config | {"name": name, "batch.size": 7}))
    expect(connectors("apply", valid), f"{name}: updated\n")

    worker.put(
        "broken", {"connector.class": "FileStreamSink", "topics": "commands", "file": folder / "no/file"}
    )
    worker.wait_for("broken", "FAILED")
    expect_text(connectors("status", code=4), "broken, task 0: org.apache.kafka")
    connectors("delete", name, "broken")
    connectors("delete", name, code=3)
