"""Fetches artifacts and their dependencies with Maven, once, into tests/compat/.kafka.

Coordinates are GROUP:ARTIFACT:VERSION, or GROUP:ARTIFACT:VERSION:CLASSIFIER.
"""

import fcntl
import hashlib
import shutil
import subprocess
import tempfile
from pathlib import Path

from waiting import Failure

CACHE = Path(__file__).resolve().parent.parent / ".kafka"
COPY_DEPENDENCIES = "org.apache.maven.plugins:maven-dependency-plugin:3.6.0:copy-dependencies"
LOGGING = ("org.slf4j:slf4j-api:2.0.13", "org.slf4j:slf4j-simple:2.0.13")


def class_path(*coordinates: str) -> str:
    """A class path with these artifacts, which log to standard error through slf4j-simple."""
    digest = hashlib.sha256(" ".join(coordinates).encode()).hexdigest()[:8]
    name = "-".join([*coordinates[0].split(":")[1:3], digest])
    return f"{fetch(CACHE / 'jars' / name, coordinates + LOGGING, 'ch.qos.logback')}/*"


def fetch(folder: Path, coordinates: tuple[str, ...], excluded_groups: str) -> Path:
    """Fills and returns a folder two levels below CACHE."""
    pom = project(coordinates)
    folder.parent.mkdir(parents=True, exist_ok=True)
    with open(folder.parent.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "pom.xml").exists() or (folder / "pom.xml").read_text() != pom:
            download(pom, folder, excluded_groups)
    return folder


def download(pom: str, folder: Path, excluded_groups: str) -> None:
    # Outside the folder's parent, so that a Connect worker never scans half a plugin.
    with tempfile.TemporaryDirectory(dir=CACHE) as temporary:
        staged = Path(temporary) / folder.name
        staged.mkdir()
        (staged / "pom.xml").write_text(pom)
        options = [f"-DoutputDirectory={staged}", "-DincludeScope=runtime", f"-DexcludeGroupIds={excluded_groups}"]
        command = ["mvn", "-q", "-B", "-Dstyle.color=never", *options, COPY_DEPENDENCIES]
        done = subprocess.run(command, cwd=staged, capture_output=True, text=True)
        if done.returncode != 0:
            raise Failure(f"fetch {folder.name}: {done.stdout}{done.stderr}")
        shutil.rmtree(folder, ignore_errors=True)
        staged.rename(folder)


def project(coordinates: tuple[str, ...]) -> str:
    dependencies = "".join(f"<dependency>{elements(each)}</dependency>" for each in coordinates)
    return (
        f"<project><modelVersion>4.0.0</modelVersion>{elements('klamm.compat:plugin:1')}"
        f"<packaging>pom</packaging><dependencies>{dependencies}</dependencies></project>\n"
    )


def elements(coordinate: str) -> str:
    tags = ("groupId", "artifactId", "version", "classifier")
    return "".join(f"<{tag}>{text}</{tag}>" for tag, text in zip(tags, coordinate.split(":"), strict=False))
