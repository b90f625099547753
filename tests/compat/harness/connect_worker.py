"""A Connect worker of Klamm or of Apache Kafka on a free port, and its REST API."""

import http.client
import json
import re
import ssl
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

from certificates import CA
from cluster import free_ports
from node import write_properties
from process import Process, kafka
from waiting import Failure, NotYet, until

RESPONSE_SECONDS_MAX = 120
STRING_CONVERTER = "org.apache.kafka.connect.storage.StringConverter"
JSON_CONVERTER = "org.apache.kafka.connect.json.JsonConverter"
# The formats with schemas. Those that use a registry have a converter in `io.confluent.connect`.
FORMATS = {"JSON": None, "Avro": "avro.AvroConverter", "Protobuf": "protobuf.ProtobufConverter", "JSON Schema": "json.JsonSchemaConverter"}
DEFAULTS = {
    "key.converter": STRING_CONVERTER,
    "value.converter": STRING_CONVERTER,
    "plugin.discovery": "service_load",
    "offset.flush.interval.ms": 1000,
}
# The statuses of a rebalance, a failover, or a worker that has not seen a connector yet.
TRANSIENT_STATUSES = (404, 409, 500, 503)

Properties = Mapping[str, object]


@dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage
    text: str

    def json(self) -> Any:
        return json.loads(self.text or "null")


class Worker:
    """Runs in the block that it is used in. Its files in `scratch` are named after it.

    `klamm` is the program, or None for Kafka's worker. `properties` needs `bootstrap.servers`; None as a
    value removes a default. The internal topics are named after `group.id`. `standalone` is None for a
    distributed worker, and otherwise the connector files. Entering the block does not wait, so that
    workers start concurrently; `call` and the methods that use it do.
    """

    def __init__(
        self,
        klamm: str | Path | None,
        scratch: Path,
        name: str,
        properties: Properties,
        *,
        standalone: Sequence[Path] | None = None,
        scheme: str = "http",
        **environment: str,
    ) -> None:
        self.name = name
        # The `worker_id` of statuses.
        self.address = f"127.0.0.1:{free_ports(1)}"
        self.url = f"{scheme}://{self.address}"
        self.tls = ssl.create_default_context(cafile=CA) if scheme == "https" else None
        self.headers = {"Content-Type": "application/json"}
        self.file = scratch / f"{name}.properties"
        if standalone is None:
            program, storage = "connect-distributed", group_properties(properties.get("group.id", "connect"))
        else:
            program, storage = (
                "connect-standalone",
                {"offset.storage.file.filename": scratch / f"{name}.offsets"},
            )
        # Written at each start, so a change takes effect with `restart`.
        self.properties = {**DEFAULTS, **storage, "listeners": self.url, **properties}
        arguments = [program, self.file, *(standalone or ())]
        if klamm is None:
            self.process = kafka(scratch, name, *arguments, heap="384m", **environment)
        else:
            self.process = Process(scratch, name, [klamm, *arguments], **environment)

    def __enter__(self) -> "Worker":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self) -> None:
        write_properties(self.file, {key: value for key, value in self.properties.items() if value is not None})
        self.process.start()

    def stop(self) -> int:
        """Sends SIGTERM, and returns the exit code."""
        return self.process.stop()

    def kill(self) -> None:
        """Sends SIGKILL."""
        self.process.kill()

    def restart(self) -> None:
        self.stop()
        self.start()
        self.wait_until_healthy()

    def log(self) -> str:
        """All output of all runs."""
        return "".join(file.read_text(errors="replace") for file in (self.process.output, self.process.errors))

    def request(
        self, method: str, path: str, body: Any = None, headers: Mapping[str, str] | None = None
    ) -> Response:
        """Sends one request. A body other than bytes is encoded as JSON."""
        self.process.check()
        if self.process.child is None:
            raise Failure(f"{self.name} is not running")
        if self.tls is None:
            connection = http.client.HTTPConnection(self.address, timeout=RESPONSE_SECONDS_MAX)
        else:
            connection = http.client.HTTPSConnection(
                self.address, timeout=RESPONSE_SECONDS_MAX, context=self.tls
            )
        data = body if body is None or isinstance(body, bytes) else json.dumps(body, default=str).encode()
        try:
            connection.request(method, path, data, {**self.headers, **(headers or {})})
            response = connection.getresponse()
            return Response(response.status, response.headers, response.read().decode())
        finally:
            connection.close()

    def call(self, method: str, path: str, body: Any = None) -> Any:
        """Retries until the request succeeds, and returns the JSON of the response."""
        return self.retry(method, path, body).json()

    def retry(self, method: str, path: str, body: Any = None) -> Response:
        """Returns the first successful response."""

        def attempt() -> Response:
            response = self.request(method, path, body)
            if response.status < 300:
                return response
            failure = NotYet if response.status in TRANSIENT_STATUSES else Failure
            raise failure(f"{self.name}: {method} {path}: {response.status} {response.text}")

        return until(f"{method} {path}", attempt)

    def wait_until_healthy(self) -> None:
        self.call("GET", "/health")

    def put(self, connector: str, config: Properties) -> Any:
        """Creates or reconfigures a connector."""
        return self.call("PUT", connector_path(connector, "/config"), config)

    def delete(self, connector: str) -> None:
        self.call("DELETE", connector_path(connector))

    def status(self, connector: str) -> Any:
        return self.call("GET", connector_path(connector, "/status"))

    def offsets(self, connector: str) -> list[Any]:
        offsets = self.call("GET", connector_path(connector, "/offsets"))["offsets"]
        return json.loads(without_checksums(json.dumps(offsets)))

    def stop_connector(self, connector: str) -> None:
        self.call("PUT", connector_path(connector, "/stop"))
        self.wait_for(connector, "STOPPED", tasks=0)

    def wait_for(self, connector: str, state: str = "RUNNING", tasks: int = 1) -> Any:
        """Returns the status when the connector and exactly `tasks` tasks are in `state`.

        FAILED applies to the tasks only, unless `tasks` is 0.
        """

        def reached() -> Any:
            status = self.status(connector)
            jobs = status["tasks"] if state == "FAILED" and tasks else [status["connector"], *status["tasks"]]
            if len(status["tasks"]) != tasks or any(job["state"] != state for job in jobs):
                raise NotYet(json.dumps(status))
            return status

        return until(f"{connector} is {state} with {tasks} task(s)", reached)


def file_source(file: Path, topic: str) -> dict[str, object]:
    return {"connector.class": "FileStreamSource", "file": file, "topic": topic}


def file_sink(file: Path, topic: str) -> dict[str, object]:
    return {"connector.class": "FileStreamSink", "file": file, "topics": topic}


def connector_path(connector: str, suffix: str = "") -> str:
    return f"/connectors/{quote(connector, safe='')}{suffix}"


def group_properties(group: object) -> dict[str, object]:
    """Small internal topics with the broker's default replication factor."""
    properties = {"group.id": group, "offset.storage.partitions": 3, "status.storage.partitions": 2}
    for store, suffix in (("config", "configs"), ("offset", "offsets"), ("status", "status")):
        properties[f"{store}.storage.topic"] = f"{group}-{suffix}"
        properties[f"{store}.storage.replication.factor"] = -1
    return properties


def without_checksums(text: str) -> str:
    """The offsets of the file source in JSON, without the field that Kafka's lack."""
    return re.sub(r'"klamm_checksum": ?\d+, ?|, ?"klamm_checksum": ?\d+', "", text)
