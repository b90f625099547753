"""The schemas of six public projects, whose records pass a sink and the console tools."""

import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

from connect_worker import JSON_CONVERTER, Worker
from environment import HERE, client_python
from maven import CACHE
from postgres import Postgres
from registry import Node, Registry

# Only their data files and generated messages are used. googleapis-common-protos is in requirements.txt.
WHEELS = ["acryl-datahub==1.7.0.19", "lsst-alert-packet==30.2026.2700", "opentelemetry-proto==1.46.2", "sentry-kafka-schemas==3.0.2"]
NPM_PACKAGES = ["@octokit/webhooks-schemas@7.6.1", "@octokit/webhooks-examples@7.6.1"]


def download() -> Path:
    folder, wanted = CACHE / "public-schemas", str(WHEELS + NPM_PACKAGES)
    stamp = folder / "versions"
    if not stamp.exists() or stamp.read_text() != wanted:
        folder.mkdir(parents=True, exist_ok=True)
        pip = [sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check", "--no-deps", "--only-binary=:all:"]
        subprocess.run(pip + WHEELS, cwd=folder, check=True)
        subprocess.run(["npm", "pack", "--silent", *NPM_PACKAGES], cwd=folder, check=True, stdout=subprocess.DEVNULL)
        for wheel in folder.glob("*.whl"):
            zipfile.ZipFile(wheel).extractall(folder)
        for archive in folder.glob("*.tgz"):
            tarfile.open(archive).extractall(folder / "octokit")
        stamp.write_text(wanted)
    return folder


def check(klamm: str, scratch: Path, *projects: str) -> None:
    with Node(klamm, scratch, ["klamm"]) as node, Registry(node, "registry") as registry, Postgres(scratch, settings={"timezone": "UTC"}) as db:
        servers = node.addresses("PLAINTEXT")
        properties = {"bootstrap.servers": servers, "key.converter": JSON_CONVERTER, "value.converter": JSON_CONVERTER}
        with Worker(klamm, scratch, "worker", properties | {"offset.flush.interval.ms": 200}, standalone=[]) as worker:
            worker.wait_until_healthy()
            addresses = [servers, registry.url, worker.url, db.jdbc_url(), " ".join(db.psql_command())]
            subprocess.run([client_python(), HERE / "python_public.py", klamm, download(), *addresses, ",".join(projects)], cwd=scratch, check=True)
