"""A JVM whose offset writes are stalled while one of two tasks moves. This module plays the worker."""

import base64
import json
import socket
import subprocess
from collections.abc import Iterator
from typing import Any

from connect_worker import DEFAULTS, STRING_CONVERTER
from stage import HOST, Stage, expect

MOVED, STAYING = 0, 1
SILENCE_SECONDS_MAX = 120


def check(stage: Stage) -> None:
    stage.cluster.create_topic("late", 1)
    classpath = f"{HOST}/host.jar:{stage.scratch}/plugins/probe:{stage.kafka_home}/libs/*"
    ours, theirs = socket.socketpair()
    ours.settimeout(SILENCE_SECONDS_MAX)
    command = ["java", "-XX:TieredStopAtLevel=1", "-cp", classpath, "klamm.connect.Main"]
    with subprocess.Popen(command, stdin=theirs, stderr=subprocess.DEVNULL), ours, ours.makefile() as lines:
        theirs.close()
        for request in first_requests(stage):
            send(ours, "request", body=request)
        late = writes_after_move(ours, map(json.loads, lines))
        # The queue had writes of both tasks, in turns.
        expect({next(late) for _ in range(10)}, {STAYING})


def first_requests(stage: Stage) -> Iterator[object]:
    properties = {
        **DEFAULTS,
        "bootstrap.servers": stage.cluster.bootstrap,
        "offset.storage.file.filename": "unused",
        "offset.flush.interval.ms": 100,
        "offset.flush.timeout.ms": 100,
    }
    classes = {
        "probe.Counter": "source",
        STRING_CONVERTER: "converter",
        "org.apache.kafka.connect.connector.policy.AllConnectorClientConfigOverridePolicy": (
            "connector_client_config_override_policy"
        ),
    }
    plugins = [{"class": name, "kind": kind, "version": "1", "location": "classpath"} for name, kind in classes.items()]
    yield {"setup": {"properties": properties, "worker_id": "late", "java_plugins": plugins}}
    for task in (MOVED, STAYING):
        details = {
            "job": {"task": {"connector": "late", "task": task}},
            "connector_config": {"name": "late", "connector.class": "probe.Counter", "tasks.max": 2},
            "task_config": {"task.class": "probe.Counter$CounterTask", "topic": "late", "partition": task},
            "target_state": "STARTED",
        }
        yield {"start": {"run": task, "details": details}}


def writes_after_move(jvm: socket.socket, messages: Iterator[Any]) -> Iterator[int]:
    """Withholds the response to a write of the moving task until it has stopped. Yields the task of each later write."""
    withheld, has_moved = None, False
    for message in messages:
        match message.get("request"):
            case None:
                has_moved = True
                send(jvm, "response", id=withheld, result={"Ok": None})
            case {"id": call, "body": {"write_offsets": {"entries": [[key, _]]}}}:
                task = int(json.loads(base64.b64decode(key))[1]["counter"])
                if withheld is None and task == MOVED:
                    withheld = call
                    send(jvm, "request", id=0, body={"stop": {"run": MOVED}})
                else:
                    send(jvm, "response", id=call, result={"Ok": None})
                if has_moved:
                    yield task
            case {"id": call, "body": {"verify_ownership": {"run": task}}} if has_moved and task == MOVED:
                send(jvm, "response", id=call, result={"Err": {"message": "moved"}})
            case {"id": call}:
                send(jvm, "response", id=call, result={"Ok": []})


def send(jvm: socket.socket, kind: str, **content: object) -> None:
    jvm.sendall(json.dumps({kind: content}).encode() + b"\n")
