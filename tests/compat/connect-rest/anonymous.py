"""What a worker without a login keeps from its clients: passwords, and files."""

import json
from pathlib import Path

from cluster import Cluster
from commands import expect, expect_text
from connect_worker import Worker, file_sink, file_source
from topics import read

SECRET = "hush-0815"
HIDDEN = "[hidden]"


def passwords(klamm: Path, cluster: Cluster, folder: Path) -> None:
    """Neither the leader nor a follower shows a password, and both keep it for the placeholder."""
    properties = cluster.application_properties() | {
        "group.id": "anonymous",
        "heartbeat.interval.ms": 200,
        "klamm.auto.restart.enable": "false",
    }
    # The missing directory fails the task with a message that quotes the password.
    config = file_sink(folder / f"password={SECRET};/file", "a") | {"db.password": SECRET, "db.host": "one"}
    with Worker(klamm, folder, "first", properties) as first, Worker(klamm, folder, "second", properties) as second:
        for worker in (first, second):
            worker.wait_until_healthy()
        for worker in (first, second):
            name, path = worker.name, f"/connectors/{worker.name}"
            answers = [worker.call("POST", "/connectors", {"name": name, "config": config})]
            answers.append(worker.wait_for(name, "FAILED"))
            expect_text(json.dumps(answers[-1]), HIDDEN)
            shown = worker.call("GET", f"{path}/config")
            expect(shown["db.password"], HIDDEN)
            answers.append(worker.put(name, shown | {"topics": "b"}))
            answers.append(worker.call("PATCH", f"{path}/config", {"topics": "c", "db.password": HIDDEN}))
            answers.append(worker.call("PUT", "/connector-plugins/FileStreamSink/config/validate", shown))
            for suffix in ("", "/tasks", "/tasks/0/status"):
                answers.append(worker.call("GET", path + suffix))
            answers.append(worker.call("GET", "/connectors?expand=info&expand=status"))
            expect([answer for answer in answers if SECRET in json.dumps(answer)], [])
            for method, target, body, reason in (
                ("PUT", f"{path}/config", shown | {"db.host": "two"}, "db.host changes"),
                ("PATCH", f"{path}/config", {"db.host": "two"}, "db.host changes"),
                ("PUT", "/connectors/new/config", shown | {"name": "new"}, "no such value"),
                ("POST", "/connectors", {"name": "new", "config": shown | {"name": "new"}}, "no such value"),
            ):
                refused = worker.request(method, target, body)
                expect(refused.status, 400)
                expect_text(refused.text, reason)
            worker.put(name, config | {"db.host": "two"})
    stored = [record.value or "" for record in read(cluster.bootstrap, "anonymous-configs")]
    expect([value for value in stored if HIDDEN in value], [])
    expect(any(SECRET in value and '"topics":"c"' in value for value in stored), True)


def files(klamm: Path, cluster: Cluster, folder: Path) -> None:
    """A hidden file needs its name in the allowed paths, and any file does on an open listener."""
    key = "klamm.file.allowed.paths"
    for name, is_open, settings, allowed, refused in (
        ("local", False, {}, ["plain"], [".keys/a", ".in/a"]),
        ("open", True, {}, [], ["plain"]),
        ("confined", True, {key: f"{folder},{folder}/.in"}, ["plain", ".in/a"], [".keys/a"]),
    ):
        worker = Worker(klamm, folder, name, cluster.application_properties() | settings, standalone=[])
        if is_open:
            worker.properties["listeners"] = worker.url.replace("127.0.0.1", "")
        with worker:
            worker.wait_until_healthy()
            for file in allowed:
                worker.put("files", file_source(folder / file, "files"))
            for file in refused:
                for connector in (file_source, file_sink):
                    response = worker.request("PUT", "/connectors/files/config", connector(folder / file, "files"))
                    expect(response.status, 400)
                    expect_text(response.text, key)
