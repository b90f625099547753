"""Runs a shell to its end, or converses with it."""

import os
import pty
import select
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from waiting import Failure
from zookeeper import JAVA, WAIT_SECONDS_MAX, Apache

ENVIRONMENT = os.environ | {"TZ": "UTC", "LC_ALL": "C.UTF-8", "TERM": "xterm"}
Result = subprocess.CompletedProcess[str]


@dataclass(frozen=True)
class Shell:
    # The arguments before the connect string.
    command: tuple[str, ...]

    @staticmethod
    def java() -> "Shell":
        options = ("-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", Apache().class_path())
        return Shell((*JAVA, *options, "org.apache.zookeeper.ZooKeeperMain", "-server"))

    @staticmethod
    def linked(klamm: Path, link: Path, *options: str) -> "Shell":
        link.symlink_to(klamm)
        return Shell((str(link), *options))

    def run(self, *arguments: object, script: str = "", **environment: str) -> Result:
        return subprocess.run(
            [*self.command, *map(str, arguments)],
            input=script,
            env=ENVIRONMENT | environment,
            capture_output=True,
            encoding="utf-8",
            timeout=WAIT_SECONDS_MAX,
            check=False,
        )

    @contextmanager
    def at_terminal(self, *arguments: str) -> Iterator["Terminal"]:
        ours, theirs = pty.openpty()
        command = [*self.command, *arguments]
        with subprocess.Popen(command, stdin=theirs, stdout=theirs, stderr=theirs, env=ENVIRONMENT) as child:
            try:
                yield Terminal(child, ours)
            finally:
                child.kill()
                os.close(ours)
                os.close(theirs)


@dataclass
class Terminal:
    child: subprocess.Popen[bytes]
    descriptor: int
    unread: bytes = b""

    def type(self, keys: str, *outputs: str) -> None:
        os.write(self.descriptor, keys.encode())
        self.wait_for(*outputs)

    def wait_for(self, *outputs: str) -> None:
        """Skips to the end of each text in turn."""
        for output in map(str.encode, outputs):
            while output not in self.unread:
                if not select.select([self.descriptor], [], [], WAIT_SECONDS_MAX)[0]:
                    raise Failure(f"no {output!r} in {self.unread!r}")
                self.unread += os.read(self.descriptor, 65536)
            self.unread = self.unread.partition(output)[2]


def expect(result: Result, code: int, stdout: str = "", stderr: str = "") -> None:
    """Checks the exit code, and that each stream contains its text."""
    if result.returncode != code or stdout not in result.stdout or stderr not in result.stderr:
        found = (result.returncode, result.stdout[-2000:], result.stderr[-2000:])
        raise Failure(f"{result.args}: {found} instead of {(code, stdout[-2000:], stderr)}")
