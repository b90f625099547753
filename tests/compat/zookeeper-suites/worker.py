"""A process that runs tests one at a time. A test's name is GROUP#TEST.

    list PATTERN...   is answered by `found NAME` for each test of the groups that match
    run NAME...       is answered by `OUTCOME NAME MESSAGE` for each invocation of a test

Each answer ends with the line `end`. All other output goes to the log.
"""

import os
import shutil
import signal
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path
from threading import Timer
from typing import NamedTuple

from suites import Suite

TEST_SECONDS_MAX = 300
# A test with several invocations has the first of these outcomes that occurs.
OUTCOMES = ("failed", "passed", "serverless", "skipped")


class Result(NamedTuple):
    outcome: str
    name: str
    message: str


class Worker:
    """The process starts on demand, also after `kill`."""

    def __init__(self, suite: Suite, scratch: Path) -> None:
        self.suite = suite
        self.folder = Path(tempfile.mkdtemp(prefix=f"{suite.name}-", dir=scratch))
        self.log = self.folder.with_suffix(".log")
        self.child: subprocess.Popen[str] | None = None

    def find(self, patterns: list[str]) -> list[str]:
        return sorted({result.name for result in self.exchange("list", patterns)})

    def run(self, names: list[str]) -> list[Result]:
        results = {name: Result("failed", name, "no result") for name in names}
        for result in sorted(self.exchange("run", names), key=lambda it: -OUTCOMES.index(it.outcome)):
            results[result.name] = result
        return list(results.values())

    def exchange(self, command: str, words: list[str]) -> list[Result]:
        child = self.child = self.child or self.start()
        print(command, *words, file=child.stdin, flush=True)
        results = []
        while True:
            watchdog = Timer(TEST_SECONDS_MAX, self.kill)
            watchdog.daemon = True
            watchdog.start()
            line = child.stdout.readline()
            watchdog.cancel()
            if not line:
                self.kill()
            if line in ("", "end\n"):
                return results
            results.append(Result(*line.rstrip("\n").split(" ", 2)))

    def start(self) -> subprocess.Popen[str]:
        self.folder.mkdir(exist_ok=True)
        with open(self.log, "a") as log:
            return subprocess.Popen(
                self.suite.command(self.folder),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                cwd=self.folder,
                text=True,
                start_new_session=True,
            )

    def kill(self) -> None:
        """Also kills the servers that tests have left, and deletes their data."""
        child, self.child = self.child, None
        if child is not None:
            with suppress(ProcessLookupError):
                os.killpg(child.pid, signal.SIGKILL)
            child.wait()
        shutil.rmtree(self.folder, ignore_errors=True)
