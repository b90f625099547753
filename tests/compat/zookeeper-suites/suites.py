"""Downloads each suite, and builds the command of its runner.

Without a binary of Klamm, a suite runs without adapters, on Apache ZooKeeper.
"""

import hashlib
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

import maven
from cluster import free_ports
from zookeeper import JAVA, VERSION, Apache

HERE = Path(__file__).resolve().parent
CURATOR_VERSION = "5.9.0"
CURATOR_MODULES = ("client", "framework", "recipes")
ARTIFACTS = (
    f"org.apache.zookeeper:zookeeper:{VERSION}:tests",
    "org.junit.jupiter:junit-jupiter:5.10.2",
    "org.junit.jupiter:junit-jupiter-api:5.10.2",
    "org.junit.platform:junit-platform-launcher:1.10.2",
    f"org.apache.curator:curator-test:{CURATOR_VERSION}",
    *(f"org.apache.curator:curator-{it}:{CURATOR_VERSION}{end}" for it in CURATOR_MODULES for end in ("", ":tests")),
    "com.fasterxml.jackson.core:jackson-databind:2.18.1",
    "junit:junit:4.13.2",
    "org.apache.commons:commons-collections4:4.4",
    "org.apache.commons:commons-math:2.2",
    "org.assertj:assertj-core:3.23.1",
    "org.awaitility:awaitility:4.1.0",
    "org.bouncycastle:bcprov-jdk18on:1.78",
    "org.hamcrest:hamcrest:2.2",
    "org.mockito:mockito-core:4.11.0",
)
KAZOO_PORT_COUNT = 30


@dataclass(frozen=True)
class Suite:
    name: str
    # The command of a runner that keeps its files in the given folder.
    command: Callable[[Path], list[str]]


def kazoo(klamm: Path | None) -> Suite:
    requirements = HERE / "requirements.txt"
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-deps"]
    packages = build([requirements], [*pip, "--requirement", requirements, "--target"])
    variables = [f"PYTHONPATH={packages}", "CI=true", f"ZOOKEEPER_VERSION={VERSION}"]
    if klamm:
        variables += [f"SUITE_SERVER={klamm}", f"PATH={HERE / 'bin'}:{os.environ['PATH']}", "ZOOKEEPER_CLASSPATH=."]
    else:
        variables += [f"ZOOKEEPER_CLASSPATH={Apache().class_path()}", f"JAVA_TOOL_OPTIONS={' '.join(JAVA[1:])}"]

    def command(folder: Path) -> list[str]:
        own = [f"TMPDIR={folder}", f"ZOOKEEPER_PORT_OFFSET={free_ports(KAZOO_PORT_COUNT)}"]
        return ["env", *variables, *own, sys.executable, str(HERE / "kazoo_runner.py")]

    return Suite("kazoo", command)


def zookeeper(klamm: Path | None) -> Suite:
    # ZooKeeper's build sets this digest, which is that of `super:test`.
    options = ["-Dzookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU="]
    if klamm:
        options.append("-Dzookeeper.serverCnxnFactory=klamm.ProcessFactory")
        # Two SASL tests set these only after the server has started.
        options += ["-Dzookeeper.letAnySaslUserDoX=anyone", "-Dzookeeper.superUser.1=other_super"]
    return junit("zookeeper", klamm, options)


def curator(klamm: Path | None) -> Suite:
    return junit("curator", klamm, [])


def junit(name: str, klamm: Path | None, options: list[str]) -> Suite:
    jars = Apache(artifacts=ARTIFACTS).class_path()
    sources = sorted(HERE.glob("adapters/*.java"))
    adapters = build(sources, ["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", jars, *sources, "-d"])
    # The first class of a name is used.
    class_path = f"{adapters}:{jars}" if klamm else f"{jars}:{adapters}"
    java = [*JAVA, "-ea", "-Xmx512m", "-Xlog:disable", "-cp", class_path, f"-Dsuite.server={klamm or ''}", *options]
    java.append("-Dorg.slf4j.simpleLogger.defaultLogLevel=error")
    runner = ["klamm.Runner", f"org.apache.{name}", *map(str, Path(jars).parent.glob(f"{name}-*-tests.jar"))]
    return Suite(name, lambda folder: [*java, f"-Djava.io.tmpdir={folder}", f"-Dbuild.test.dir={folder}", *runner])


def build(inputs: Iterable[Path], command: list[str | Path]) -> Path:
    """Appends an output folder to the command, and runs it once for each content of the inputs."""
    digest = hashlib.sha256(b"".join([sys.version.encode(), *map(Path.read_bytes, inputs)]))
    folder = maven.CACHE / f"zookeeper-suites-{digest.hexdigest()[:8]}"
    if not folder.exists():
        maven.CACHE.mkdir(exist_ok=True)
        with tempfile.TemporaryDirectory(dir=maven.CACHE) as temporary:
            subprocess.run([*command, Path(temporary, "output")], check=True)
            Path(temporary, "output").rename(folder)
    return folder
