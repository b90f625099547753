"""Fetches Java plugins of Kafka Connect with Maven, each into a folder of its own."""

import fcntl
import shutil
import subprocess
import tempfile
from pathlib import Path

from waiting import Failure

# The value for `plugin.path`.
PLUGINS = Path(__file__).resolve().parent.parent / ".kafka/plugins"
DEBEZIUM_POSTGRES = "io.debezium:debezium-connector-postgres:3.7.1.Final"
COPY_DEPENDENCIES = "org.apache.maven.plugins:maven-dependency-plugin:3.6.0:copy-dependencies"
# The worker provides these.
PROVIDED_GROUPS = "org.apache.kafka,org.slf4j"


def debezium() -> Path:
    """The folder of Debezium's connector for PostgreSQL."""
    return fetch("debezium-postgres", DEBEZIUM_POSTGRES)


def fetch(name: str, *coordinates: str) -> Path:
    """The folder PLUGINS/name with these artifacts (GROUP:ARTIFACT:VERSION) and their dependencies."""
    folder = PLUGINS / name
    pom = project(coordinates)
    PLUGINS.mkdir(parents=True, exist_ok=True)
    with open(PLUGINS.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "pom.xml").exists() or (folder / "pom.xml").read_text() != pom:
            download(pom, folder)
    return folder


def download(pom: str, folder: Path) -> None:
    # Outside PLUGINS, so that a worker never scans half a plugin.
    with tempfile.TemporaryDirectory(dir=PLUGINS.parent) as temporary:
        staged = Path(temporary) / folder.name
        staged.mkdir()
        (staged / "pom.xml").write_text(pom)
        options = [f"-DoutputDirectory={staged}", "-DincludeScope=runtime", f"-DexcludeGroupIds={PROVIDED_GROUPS}"]
        command = ["mvn", "-q", "-B", "-Dstyle.color=never", *options, COPY_DEPENDENCIES]
        done = subprocess.run(command, cwd=staged, capture_output=True, text=True)
        if done.returncode != 0:
            raise Failure(f"fetch the plugin {folder.name}: {done.stdout}{done.stderr}")
        shutil.rmtree(folder, ignore_errors=True)
        staged.rename(folder)


def project(coordinates: tuple[str, ...]) -> str:
    names = "<groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version>"
    dependencies = "".join(f"<dependency>{names.format(*each.split(':'))}</dependency>" for each in coordinates)
    return (
        f"<project><modelVersion>4.0.0</modelVersion>{names.format('klamm.compat', 'plugin', 1)}"
        f"<packaging>pom</packaging><dependencies>{dependencies}</dependencies></project>\n"
    )
