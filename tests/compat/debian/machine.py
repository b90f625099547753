"""A fresh Debian system, booted by systemd-nspawn with a network of its own."""

import platform
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from process import Process
from waiting import SECONDS_MAX, Failure, NotYet, until

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive"}


def run(*command: str | Path, environment: dict[str, str] | None = None) -> str:
    """Returns the output of a command that has to succeed."""
    ran = subprocess.run(
        command,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=3 * SECONDS_MAX,
        check=False,
    )
    if ran.returncode != 0:
        raise NotYet(f"{command} exited with {ran.returncode}:\n{ran.stdout}")
    return ran.stdout.strip()


class Machine:
    def __init__(self, root: Path, init_pid: str) -> None:
        self.root = root
        self.init_pid = init_pid

    def sh(self, script: str) -> str:
        return run("nsenter", "--all", "--target", self.init_pid, "sh", "-ec", script, environment=ENVIRONMENT)

    def unit(self, name: str) -> str:
        """A property of klamm.service."""
        return self.sh(f"systemctl show --value --property {name} klamm")

    def expect_failed_start(self, message: str) -> None:
        self.sh("if systemctl start klamm; then exit 1; fi; systemctl stop klamm; journalctl --sync")
        log = self.sh("journalctl --unit klamm --lines 20")
        if message not in log:
            raise Failure(f"no {message!r} in:\n{log}")


def find_init(nspawn: Process) -> str | None:
    nspawn.check()
    children = Path(f"/proc/{nspawn.child.pid}/task/{nspawn.child.pid}/children").read_text().split()
    return next((pid for pid in children if Path(f"/proc/{pid}/comm").read_text() == "systemd\n"), None)


@contextmanager
def booted(scratch: Path) -> Iterator[Machine]:
    """The release is the host's, because the program is linked against the host's C library."""
    root = scratch / "root"
    release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    run("unshare", "--mount", "mmdebstrap", "--variant=apt", "--include=adduser,man-db,systemd", release, root)
    options = ["--boot", "--private-network", "--register=no", "--keep-unit", "--link-journal=no"]
    with Process(scratch, "nspawn", ["systemd-nspawn", *options, "--directory", root]) as nspawn:
        try:
            machine = Machine(root, until("systemd starts", lambda: find_init(nspawn)))
            until("the system is up", lambda: machine.sh("systemctl is-active multi-user.target"))
            yield machine
        finally:
            nspawn.stop()
