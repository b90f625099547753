"""Compares statuses, headers and bodies, including the order of fields, with Kafka's worker."""

import difflib
import json
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from connect_worker import Response, Worker, without_checksums
from exchanges import Request, requests
from waiting import Failure, until

PROPERTIES = {
    "exactly.once.source.support": "enabled",
    "offset.flush.interval.ms": 200,
    "access.control.allow.origin": "http://ui",
    "response.http.headers.config": '"add Cache-Control: no-cache, no-store"',
}
# Klamm has its own descriptions and form layout of configuration keys.
PRESENTATION = ("documentation", "display_name", "width", "order_in_group")
HEADERS = (
    "Content-Type",
    "Location",
    "Cache-Control",
    "Access-Control-Allow-Origin",
    "Access-Control-Allow-Credentials",
)


@dataclass(frozen=True)
class Observed:
    status: int
    headers: dict[str, str]
    body: str


Transcript = list[tuple[Request, Observed]]


def record(worker: Worker, folder: Path) -> Transcript:
    (folder / "in.txt").write_text("one\ntwo\n")
    worker.wait_until_healthy()
    return [(request, observe(worker, folder, request)) for request in requests(worker, folder)]


def observe(worker: Worker, folder: Path, request: Request) -> Observed:
    def send() -> Response | None:
        response = worker.request(*request.line.split(), request.body, request.headers)
        is_rebalancing = response.status == 409 and "already exists" not in response.text
        return None if is_rebalancing else response

    def neutral(text: str) -> str:
        return without_checksums(text).replace(worker.address, "WORKER").replace(str(folder), "FOLDER")

    response = until(request.line, send)
    headers = {name: neutral(response.headers[name]) for name in HEADERS if name in response.headers}
    return Observed(response.status, headers, neutral(response.text))


def compare(kafka: Transcript, klamm: Transcript) -> None:
    failures = []
    for (_, expected), (request, actual) in zip(kafka, klamm, strict=True):
        if (known := request.difference) is not None:
            if lines(expected) == lines(actual) or known.contains not in actual.body:
                failures.append(f"{request.line}: not the listed difference ({known.reason}): {actual.body}")
            expected = replace(expected, status=known.status or expected.status, body=actual.body)
        if diff := list(difflib.unified_diff(lines(expected), lines(actual), "Kafka", "Klamm", lineterm="")):
            failures.append("\n".join([f"{request.line} {request.body}", *diff]))
    if failures:
        raise Failure("\n\n".join(failures))


def lines(response: Observed) -> list[str]:
    # Kafka omits the type of the errors that its router produces.
    headers = {"Content-Type": "application/json"} if '"message":"HTTP 4' in response.body else {}
    body = json.dumps(comparable(json.loads(response.body or "null")), indent=1)
    return [str(response.status), str(headers | response.headers), *body.splitlines()]


def comparable(value: Any) -> Any:
    """Removes the differences that apply to many responses."""
    if isinstance(value, list):
        return [comparable(item) for item in value if not is_optional_plugin(item)]
    if isinstance(value, dict):
        if "definition" in value:
            omit_suggestions(value["definition"], value["value"])
        return {key: None if key in PRESENTATION else comparable(item) for key, item in value.items()}
    return value


def omit_suggestions(definition: dict[str, Any], value: dict[str, Any]) -> None:
    """Klamm suggests the choices of a key, but no plugin versions and no defaults from the worker."""
    if definition["type"] != "CLASS":
        value["recommended_values"] = None
    if value["name"].endswith(("converter.plugin.version", "header.converter")):
        definition["default_value"] = value["value"] = None


def is_optional_plugin(item: Any) -> bool:
    """MirrorMaker needs a JVM, and only Klamm has the PostgreSQL, S3 and schema plugins built in."""
    if isinstance(item, str):
        return item.startswith("io.confluent.connect.")
    name = item.get("class") if isinstance(item, dict) else None
    return name is not None and (".mirror." in name or not name.startswith("org.apache.kafka."))
