"""Tests the web console in Chromium: main.py KLAMM SCRATCH [kafka] [long] [screenshots] [SUBJECT]...

Starts three nodes and a Connect worker, and runs the files SUBJECT.test.js one after another; by
default all of them. `kafka` uses Apache Kafka's nodes, `long` adds the slow tests, and `screenshots`
rewrites the images of the documentation. Needs Node.js with npm, and `chromium` on the PATH;
`long` also needs `nginx`.
"""

import json
import os
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path

from actions import Actions, serve
from chromium import prepare_chromium
from connect_worker import Worker
from console_nodes import ConsoleNodes
from disks import folder_with_room
from waiting import Failure

HERE = Path(__file__).resolve().parent
OPTIONS = ("kafka", "long", "screenshots")
LONG_FILES = ("incidents.test.js",)


def main(klamm: Path, scratch: Path, words: list[str]) -> None:
    chromium = prepare_chromium()
    files = [HERE / f"{word}.test.js" for word in words if word not in OPTIONS]
    files = files or [it for it in sorted(HERE.glob("*.test.js")) if "long" in words or it.name not in LONG_FILES]
    server = "kafka" if "kafka" in words else "klamm"
    # One test previews a plan of the balancer.
    room = folder_with_room if HERE / "changes.test.js" in files else nullcontext
    with room(scratch) as nodes_folder, ConsoleNodes(klamm, nodes_folder, [server] * 3) as nodes:
        bootstrap = nodes.addresses("PLAINTEXT")
        nodes.wait_until_ready()
        # A failed task must stay failed while a test looks at it.
        settings = {"bootstrap.servers": bootstrap, "klamm.auto.restart.enable": "false"}
        worker = Worker(klamm, scratch, "worker", settings, standalone=[])
        with worker, serve(Actions(nodes, worker, server)) as actions_url:
            fixture = {
                "klamm": klamm,
                "scratch": scratch,
                "chromium": chromium,
                "server": server,
                "isLong": "long" in words,
                "images": HERE.parents[2] / "docs/images" if "screenshots" in words else None,
                "bootstrap": bootstrap,
                "saslBootstrap": nodes.addresses("SASL"),
                "connectUrl": worker.url,
                "actionsUrl": actions_url,
            }
            command = ["node", "--test", "--test-concurrency=1", "--test-reporter=spec"]
            environment = os.environ | {"CONSOLE_FIXTURE": json.dumps(fixture, default=str)}
            if subprocess.call([*command, *files], env=environment) != 0:
                raise Failure("a test of the console has failed")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), sys.argv[3:])
