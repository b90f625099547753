"""Builds and starts the Kafka Streams applications in tests/compat/streams."""

import shutil
import subprocess
from pathlib import Path

from locks import exclusive
from waiting import Failure

PROJECT = Path(__file__).resolve().parent.parent / "streams"
TARGET = PROJECT / "target"


@exclusive(TARGET)
def build():
    """Needs Maven. What it builds, and the jars from Maven Central, are kept in target."""
    built = TARGET / "built"
    sources = [PROJECT / "pom.xml", *PROJECT.glob("src/**/*.java")]
    if built.exists() and all(each.stat().st_mtime < built.stat().st_mtime for each in sources):
        return
    shutil.rmtree(TARGET, ignore_errors=True)
    maven = ["mvn", "-q", "-B", "-Dstyle.color=never", "-f", PROJECT / "pom.xml"]
    subprocess.run([*maven, "compile", "dependency:copy-dependencies"], check=True)
    built.touch()


def compare_topologies(java_arguments, rust_command):
    """Passes the output of a Java class's `describe` to a Rust program's `compare`."""
    description = printed_by(*java_arguments, "describe")
    if subprocess.run([*rust_command, "compare"], input=description, text=True).returncode != 0:
        raise Failure("the Java and the Rust topology differ")


def printed_by(class_name, *arguments):
    return subprocess.check_output(command(class_name, *arguments), text=True)


def command(class_name, *arguments):
    """The command that runs a class of the package klamm.streams."""
    java = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
    log = ["defaultLogLevel=warn", "showDateTime=true"]
    options = [f"-Dorg.slf4j.simpleLogger.{option}" for option in log]
    jars = ["-cp", f"{TARGET}/classes:{TARGET}/libs/*"]
    return [*java, *options, *jars, f"klamm.streams.{class_name}", *arguments]
