"""One broker of Klamm or Apache Kafka with an authorizer. Workers log in with SASL_SSL."""

import subprocess
from pathlib import Path

from certificates import pem
from node import SCRAM_MODULE, STANDARD_AUTHORIZER, formatted_node, free_addresses, prefixed, scram_client, single_properties
from waiting import Failure

PASSWORD = "kept-out-of-logs"
USERS = ("worker", "tasks")


class Broker:
    """Runs in the block that `process` is used in. At `bootstrap`, the test is a super user."""

    def __init__(self, server: str, klamm: str, scratch: Path) -> None:
        self.klamm = klamm
        addresses = free_addresses(["PLAINTEXT", "SASL_SSL", "CONTROLLER"])
        self.bootstrap, self.secured = addresses["PLAINTEXT"], addresses["SASL_SSL"]
        properties = single_properties(addresses) | {
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
            "authorizer.class.name": STANDARD_AUTHORIZER,
            "super.users": "User:ANONYMOUS",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            **prefixed("SASL_SSL", pem("node") | {"scram-sha-512.sasl.jaas.config": f"{SCRAM_MODULE};"}),
            "auto.create.topics.enable": "false",
            "group.initial.rebalance.delay.ms": 0,
            "transaction.state.log.min.isr": 1,
        }
        for topic in ("offsets.topic", "transaction.state.log"):
            properties |= {f"{topic}.num.partitions": 1, f"{topic}.replication.factor": 1}
        users = [f"--add-scram=SCRAM-SHA-512=[name={user},password={PASSWORD}]" for user in USERS]
        self.process = formatted_node(server, klamm, scratch / "broker", properties, ["--standalone", *users])

    def worker_properties(self) -> dict[str, object]:
        """The worker and its tasks are different users."""
        tasks = scram_client("tasks", PASSWORD).items()
        clients = {f"{client}.{key}": value for client in ("producer", "consumer", "admin") for key, value in tasks}
        return {"bootstrap.servers": self.secured, **scram_client("worker", PASSWORD), **clients}

    def grant(self, user: str, operations: str, resource: str, prefix: str) -> None:
        options = [f"--operation={operation}" for operation in operations.split()]
        pattern = [f"--{resource}={prefix}", "--resource-pattern-type=prefixed"]
        self.tool("acls", "--add", f"--allow-principal=User:{user}", *options, *pattern)

    def tool(self, name: str, *arguments: str) -> None:
        done = subprocess.run([self.klamm, name, "--bootstrap-server", self.bootstrap, *arguments], capture_output=True)
        if done.returncode != 0:
            raise Failure(str(done))
