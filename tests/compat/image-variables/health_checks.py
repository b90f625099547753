"""The options of the image's `curl` and `cub` with which health checks wait for a server."""

import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

from certificates import CA, FOLDER
from containers import Engine, Mount, Spec
from containers.container import SECONDS_MAX
from steps import expect_text, folder_with, start
from waiting import expect

# Stands for a connection that the server closes without a response.
CLOSE = 0
# The options of curl, the statuses that the server has ready, curl's exit code and its number of requests.
RETRIES = [
    ("--fail", [503, 200], 22, 1),
    ("--fail --retry 5 --retry-delay 1", [503, 429, 200], 0, 3),
    ("-fsSL", [503, 200], 22, 1),
]


def curl_retries(engine: Engine) -> None:
    client = engine.run(Spec("client", ["sleep", "infinity"]))
    for options, statuses, exit_code, request_count in RETRIES:
        remaining = list(statuses)
        with serve(engine, remaining) as url:
            ran = client.try_exec("curl", "-sS", *options.split(), "--url", url)
        expect(f"curl {options}: {ran.stderr}", (ran.returncode, len(statuses) - len(remaining)), (exit_code, request_count))


def cub_and_curl_wait_for_a_registry(engine: Engine) -> None:
    kafka = start(engine, Spec("kafka", environment={"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092"}))
    registry = engine.create(Spec("registry", environment={"SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS": "kafka:9092"}))
    expect("cub without a registry", kafka.try_exec("cub", "sr-ready", "registry", 8081, 1).returncode, 1)
    expect("cub without a timeout", kafka.try_exec("cub", "sr-ready", "registry", 8081).returncode, 2)
    retry = ["--retry", 100, "--retry-delay", 1, "--retry-connrefused"]
    commands = [["cub", "sr-ready", "registry", 8081, 100], ["curl", "-fsS", *retry, "--url", "http://registry:8081/subjects"]]
    waiting = [kafka.spawn(*command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) for command in commands]
    # Each command reports its first failed attempt.
    for process in waiting:
        expect_text(process.stderr.readline(), ": ")
    registry.start()
    expect("exit codes", [process.wait(SECONDS_MAX) for process in waiting], [0, 0])


def cub_logs_in_to_a_registry_over_tls(engine: Engine) -> None:
    start(engine, Spec("kafka", environment={"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092"}))
    certificates = {name: (FOLDER / name).read_bytes() for name in ("node.pem", "ca.crt")}
    secrets = folder_with(engine, certificates | {"users": b"alice=secret\n"})
    settings = {
        "KAFKASTORE_BOOTSTRAP_SERVERS": "kafka:9092",
        "LISTENERS": "https://0.0.0.0:8081",
        "SSL_KEYSTORE_TYPE": "PEM",
        "SSL_KEYSTORE_LOCATION": "/secrets/node.pem",
        "KLAMM_REST_PASSWORD_FILE": "/secrets/users",
    }
    environment = {f"SCHEMA_REGISTRY_{name}": value for name, value in settings.items()}
    registry = start(engine, Spec("registry", environment=environment, mounts=[Mount(secrets, "/secrets", True)]))

    def is_ready(*options: str) -> bool:
        return registry.try_exec("cub", "sr-ready", "localhost", 8081, 3, "--secure", *options).returncode == 0

    login = ("--username", "alice", "--password=secret")
    expect("an unknown authority", is_ready(*login), False)
    refusal = registry.try_exec("cub", "sr-ready", "localhost", 8081, 3, "--secure", "--ignore-cert", *login)
    expect("the exit code with --ignore-cert", refusal.returncode, 2)
    advice = refusal.stderr.partition("instead: ")[2].replace("FILE", "/secrets/ca.crt").replace("USER:PASSWORD", "alice:secret")
    expect_text(advice, "klamm schemas list")
    registry.exec(*advice.split())
    registry.exec("tee", "/etc/ssl/certs/ca-certificates.crt", input=CA.read_text(), user="0")
    expect("a known authority", is_ready(*login), True)
    expect("no login", is_ready(), False)


@contextmanager
def serve(engine: Engine, statuses: list[int]) -> Iterator[str]:
    """Yields the URL of a server that takes the status of each response from the front of `statuses`."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            if (status := statuses.pop(0)) != CLOSE:
                self.send_response_only(status)
                self.end_headers()

    with HTTPServer((engine.network.gateway, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://{engine.network.gateway}:{server.server_port}/"
        server.shutdown()


CHECKS = [curl_retries, cub_and_curl_wait_for_a_registry, cub_logs_in_to_a_registry_over_tls]
