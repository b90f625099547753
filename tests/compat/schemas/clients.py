"""Runs the three clients against one registry. Each checks its own results."""

import shutil
import subprocess

from maven import CACHE
from environment import HERE, client_python
from registry import Node, Registry
from waiting import SECONDS_MAX


def node_client():
    folder = CACHE / "schemas-node"
    shutil.copytree(HERE / "node", folder, dirs_exist_ok=True)
    subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--silent"], cwd=folder, check=True)
    return ["node", folder / "client.js"]


def go_client(scratch):
    program = scratch.resolve() / "franz-go-client"
    subprocess.run(["go", "build", "-C", HERE / "go", "-mod=readonly", "-o", program, "."], check=True)
    return [program]


def check(klamm, scratch, server):
    commands = {
        "confluent-kafka": [client_python(), HERE / "python_client.py"],
        "franz-go": go_client(scratch),
        "kafkajs": node_client(),
    }
    with Node(klamm, scratch, [server]) as node, Registry(node, "registry") as registry:
        for name, command in commands.items():
            subprocess.run([*command, registry.url], cwd=scratch, check=True, timeout=SECONDS_MAX)
            print(f"{name} has evolved a schema in each format, on {server}")
