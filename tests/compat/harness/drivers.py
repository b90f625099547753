"""Client programs that read one case per line and print one outcome per line."""

import subprocess
from pathlib import Path

from waiting import SECONDS_MAX, Failure

CLIENTS = Path(__file__).resolve().parent.parent / "clients"


def java(source, version, scratch):
    """Compiles a Java file against a release of Kafka's client, and returns its command."""
    subprocess.run([CLIENTS / "java/run", version, "--prepare"], check=True)
    jars = CLIENTS / f"java/target/{version}/libs/*"
    classes = scratch / f"classes-{version}"
    compiler = ["javac", "-J-XX:TieredStopAtLevel=1", "-Xlint:all", "-Werror"]
    subprocess.run([*compiler, "-cp", jars, "-d", classes, source], check=True)
    options = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
    # Standard output has the outcomes, so the JVM must not print its own warnings there.
    options += ["-Xlog:disable", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
    return ["java", *options, "-cp", f"{classes}:{jars}", source.stem]


def outcomes(command, cases, log):
    """Runs the cases, each a list of words. The driver's standard error goes to the file `log`."""
    lines = "".join(" ".join(map(str, case)) + "\n" for case in cases)
    with open(log, "w") as errors:
        try:
            done = subprocess.run(
                command,
                input=lines,
                stdout=subprocess.PIPE,
                stderr=errors,
                text=True,
                timeout=2 * SECONDS_MAX,
            )
        except subprocess.TimeoutExpired as late:
            raise Failure(f"the driver has timed out, see {log}") from late
    printed = done.stdout.splitlines()
    if done.returncode != 0 or len(printed) != len(cases):
        raise Failure(f"the driver exited with {done.returncode} after {printed}, see {log}")
    return printed
