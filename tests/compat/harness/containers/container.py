"""A container: bubblewrap on an overlay of the image, in the network namespace of a host."""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar

from postgres import children
from waiting import Failure, until

from .image import Image
from .machine import run
from .network import Host, Network

T = TypeVar("T")

SECONDS_MAX = 120
SHOWN_LINES = 25
# The capabilities that root keeps: a subset of Docker's.
CAPABILITIES = ["CHOWN", "DAC_OVERRIDE", "FOWNER", "KILL", "SETGID", "SETUID", "SYS_CHROOT"]
# The machine's chroot sets the user. Bubblewrap's --uid would only rename root, who could then write to any volume.
SET_USER = "/dev/chroot"


@dataclass(frozen=True)
class Mount:
    """A file or directory of the machine, or a tmpfs if `source` is None."""

    source: Path | None
    target: str
    is_read_only: bool = False


@dataclass
class Spec:
    """The options of `docker run`. None selects the image's value."""

    name: str
    command: Sequence[str] | None = None
    environment: Mapping[str, object] = field(default_factory=dict)
    mounts: Sequence[Mount] = ()
    user: str | None = None
    groups: Sequence[int] = ()
    working_directory: str | None = None
    health_check: Sequence[str] | None = None
    is_read_only: bool = False
    # Shown in /sys/fs/cgroup, but not enforced: compare it with `peak_memory_bytes`.
    memory_bytes: int | None = None


class Container:
    """Created by `Engine`. Its writable layer survives `stop` and `start`."""

    def __init__(self, spec: Spec, image: Image, network: Network, host: Host, folder: Path) -> None:
        self.spec = spec
        self.host = host
        self.root = folder / "root"
        self.pid = 0
        # The monotonic time at which the sandbox was last started.
        self.started = 0.0
        self._config = image.config
        self._network = network
        self._folder = folder
        self._log = folder / "log"
        self._log_start = 0
        self._sandbox: subprocess.Popen[bytes] | None = None
        for name in ("root", "layer", "work", "cgroup"):
            (folder / name).mkdir(parents=True)
        self._log.touch()
        (folder / "cgroup/memory.max").write_text(f"{spec.memory_bytes or 'max'}\n")
        # Without `volatile`, unmounting would sync the machine's whole file system.
        layers = f"lowerdir={image.root},upperdir={folder}/layer,workdir={folder}/work,volatile"
        run("mount", "-t", "overlay", "-o", layers, "overlay", self.root)

    def start(self) -> None:
        self._log_start = self._log.stat().st_size
        reader, writer = os.pipe()
        command = [shutil.which("nsenter"), f"--net={self.host.namespace}", shutil.which("bwrap"), "--info-fd", writer]
        command += [*self._sandbox_options(), *self._set_user(None), *(self.spec.command or self._config["Cmd"])]
        self.started = time.monotonic()
        with open(self._log, "ab") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self._sandbox = subprocess.Popen(list(map(str, command)), env=self._environment(), pass_fds=[writer], **streams)
        os.close(writer)
        with open(reader) as pipe:
            information = pipe.read()
        if not information:
            raise Failure(f"{self.spec.name} cannot start\n{self.log_tail()}")
        self.pid = json.loads(information)["child-pid"]
        # Until bubblewrap has replaced itself with the command, `exec` would see the machine's root.
        name = Path(f"/proc/{self.pid}/comm")
        until("the sandbox is set up", lambda: not self.is_running or name.read_text() != "bwrap\n", poll_seconds=0.002)

    def signal(self, number: int) -> None:
        if self.is_running:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, number)

    def stop(self, timeout: float = SECONDS_MAX) -> int:
        """As `docker stop`: SIGTERM, then SIGKILL after `timeout` seconds. Returns the exit code."""
        self.signal(signal.SIGTERM)
        with contextlib.suppress(Failure):
            self.wait(timeout)
        return self.kill()

    def kill(self) -> int:
        self.signal(signal.SIGKILL)
        return self.wait()

    def remove(self) -> None:
        """Kills the container and discards its writable layer. Its log remains."""
        if self.is_running:
            self.kill()
        if self.root.is_mount():
            run("umount", "--lazy", self.root)
            shutil.rmtree(self._folder / "layer")

    def write(self, path: str, text: str, mode: int = 0o755) -> None:
        """As `docker cp`: creates a file of root in the writable layer, atomically."""
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        partial = file.with_name(f".{file.name}.partial")
        partial.write_text(text)
        partial.chmod(mode)
        partial.rename(file)

    def exec(self, *command: object, input: str = "", user: str | None = None) -> str:
        """Returns the output of a command that must succeed."""
        result = self.try_exec(*command, input=input, user=user)
        if result.returncode != 0:
            raise Failure(f"{self.spec.name}: {command} exited with {result.returncode}\n{result.stdout}{result.stderr}")
        return result.stdout

    def try_exec(self, *command: object, input: str = "", user: str | None = None) -> subprocess.CompletedProcess[str]:
        child = self.spawn(*command, user=user, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        try:
            output, errors = child.communicate(input, SECONDS_MAX)
        except subprocess.TimeoutExpired as late:
            raise Failure(f"{self.spec.name}: {command} timed out\n{late.stdout!r}\n{late.stderr!r}") from late
        return subprocess.CompletedProcess(command, child.returncode, output, errors)

    def spawn(self, *command: object, user: str | None = None, **options: Any) -> subprocess.Popen[str]:
        """Starts a command with the options of `Popen`. It ends with the container at the latest."""
        namespaces = ["--mount", "--uts", "--ipc", "--net", "--pid", "--root", f"--wdns={self._working_directory()}"]
        words = [shutil.which("nsenter"), "--target", self.pid, *namespaces, *self._set_user(user), *command]
        return subprocess.Popen(list(map(str, words)), env=self._environment(), text=True, **options)

    def wait(self, timeout: float = SECONDS_MAX) -> int:
        """Returns the exit code, which is 128 plus the signal's number if a signal ended the command."""
        try:
            return self._sandbox.wait(timeout)
        except subprocess.TimeoutExpired as late:
            raise Failure(f"{self.spec.name} does not exit\n{self.log_tail()}") from late

    def wait_until_healthy(self) -> None:
        self.wait_until("is healthy", self.is_healthy)

    def wait_for_log(self, pattern: str) -> re.Match[str]:
        return self.wait_until(f"logs {pattern}", lambda: re.search(pattern, self.logs()))

    def wait_until(self, what: str, is_true: Callable[[], T]) -> T:
        """As `until`, but fails at once if the container exits."""

        def check() -> T:
            exit_code, result = self.exit_code, is_true()
            if not result and exit_code is not None:
                raise Failure(f"{self.spec.name} exited with {exit_code} before it {what}\n{self.log_tail()}")
            return result

        return until(f"{self.spec.name} {what}", check, SECONDS_MAX, poll_seconds=0.1)

    @property
    def exit_code(self) -> int | None:
        return self._sandbox.poll() if self._sandbox else None

    @property
    def is_running(self) -> bool:
        return self._sandbox is not None and self.exit_code is None

    def is_healthy(self) -> bool:
        check = self.spec.health_check or health_command(self._config["Healthcheck"]["Test"])
        return self.is_running and self.try_exec(*check).returncode == 0

    def logs(self) -> str:
        """Standard output and standard error since the last start."""
        return self._log.read_bytes()[self._log_start :].decode(errors="replace")

    def log_tail(self) -> str:
        return "\n".join(self.logs().splitlines()[-SHOWN_LINES:])

    def peak_memory_bytes(self) -> int:
        """The peak resident memory of process 1 and its children, including evictable pages of the binary."""
        statuses = [Path(f"/proc/{pid}/status").read_text() for pid in (self.pid, *children(self.pid))]
        return sum(map(int, re.findall(r"VmHWM:\s*(\d+)", "".join(statuses)))) * 1024

    def _sandbox_options(self) -> list[object]:
        options: list[object] = ["--unshare-pid", "--as-pid-1", "--unshare-ipc", "--new-session", "--cap-drop", "ALL"]
        options += [word for name in CAPABILITIES for word in ("--cap-add", f"CAP_{name}")]
        options += ["--unshare-uts", "--hostname", self.host.hostname, "--bind", self.root, "/"]
        options += ["--proc", "/proc", "--dev", "/dev", "--dir", self._working_directory()]
        system = [
            Mount(None, "/dev/shm"),
            Mount(Path(shutil.which("chroot")), SET_USER, True),
            Mount(self._folder / "cgroup", "/sys/fs/cgroup", True),
            Mount(self._network.hosts_file, "/etc/hosts", True),
            Mount(self._network.resolver_file, "/etc/resolv.conf", True),
        ]
        for mount in sorted([*system, *self.spec.mounts], key=lambda mount: mount.target):
            # Bubblewrap would create missing parents for root only.
            options += ["--dir", Path(mount.target).parent]
            if mount.source is None:
                options += ["--perms", "1777", "--tmpfs", mount.target]
            else:
                options += ["--ro-bind" if mount.is_read_only else "--bind", mount.source, mount.target]
        if self.spec.is_read_only:
            options += ["--remount-ro", "/"]
        return [*options, "--chdir", self._working_directory()]

    def _set_user(self, user: str | None) -> list[str]:
        user_id, group, _ = self._account(user)
        return [SET_USER, f"--userspec={user_id}:{group}", f"--groups={','.join(map(str, self.spec.groups))}", "--skip-chdir", "/"]

    def _account(self, user: str | None) -> tuple[str, str, str]:
        """User id, group and home. As in Docker, a user whom the image does not know has group 0 and the home /."""
        name, _, group = (user or self.spec.user or self._config["User"]).partition(":")
        for line in (self.root / "etc/passwd").read_text().splitlines():
            login, _, user_id, group_id, _, home, _ = line.split(":")
            if name in (login, user_id):
                return user_id, group or group_id, home
        return name, group or "0", "/"

    def _environment(self) -> dict[str, str]:
        defaults = dict(variable.split("=", 1) for variable in self._config["Env"])
        given = {name: str(value) for name, value in self.spec.environment.items()}
        return {"HOSTNAME": self.host.hostname, "HOME": self._account(None)[2]} | defaults | given

    def _working_directory(self) -> str:
        return self.spec.working_directory or self._config["WorkingDir"]


def health_command(test: Sequence[str]) -> list[str]:
    """The command of a health check in Docker's notation."""
    kind, *words = test
    return {"CMD": words, "CMD-SHELL": ["/bin/sh", "-c", *words], "NONE": ["true"]}[kind]
