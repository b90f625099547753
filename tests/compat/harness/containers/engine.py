"""The image, network, volumes and containers of a test."""

import secrets
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

from waiting import Failure

from .container import Container, Mount, Spec
from .image import Image
from .machine import is_isolated, run
from .network import Host, Network


class Engine:
    """Removes its containers at the end of its block, and prints their logs after a failure.

    Engines are independent of each other, but those with the same parent of `scratch` share the built image.
    """

    def __init__(self, klamm: Path | str, scratch: Path | str) -> None:
        if not is_isolated():
            raise Failure("call isolate() before creating an Engine")
        scratch = Path(scratch).resolve()
        self.image = Image(Path(klamm).resolve(), scratch.parent / "images")
        self.folder = Path(tempfile.mkdtemp(prefix="engine-", dir=scratch))
        self.network = Network(self.folder / "network")
        self.containers: list[Container] = []
        self._own_hosts: dict[str, Host] = {}

    def __enter__(self) -> "Engine":
        return self

    def __exit__(self, failure: type | None, *_: object) -> None:
        for container in self.containers:
            if failure and container.root.is_mount():
                print(f"--- {container.spec.name} (exit code {container.exit_code})\n{container.log_tail()}", file=sys.stderr)
            container.remove()
        for host in list(self.network.hosts):
            self.network.remove(host)

    def run(self, spec: Spec, host: Host | None = None) -> Container:
        container = self.create(spec, host)
        container.start()
        return container

    def create(self, spec: Spec, host: Host | None = None) -> Container:
        """Without `host`, the container gets a new host with its name, which replaces that of a predecessor."""
        if host is None:
            if (previous := self._own_hosts.get(spec.name)) in self.network.hosts:
                self.network.remove(previous)
            host = self._own_hosts[spec.name] = self.network.add(spec.name)
        unmounted = self.image.config["Volumes"].keys() - {mount.target for mount in spec.mounts}
        spec = replace(spec, mounts=[*spec.mounts, *(Mount(self.volume(secrets.token_hex(32)), path) for path in unmounted)])
        for mount in spec.mounts:
            # As in Docker, an empty named volume gets the content, owner and mode of its mount point.
            original = self.image.root / mount.target.lstrip("/")
            is_volume = mount.source is not None and mount.source.parent == self.folder / "volumes"
            if is_volume and original.is_dir() and not any(mount.source.iterdir()):
                run("cp", "--archive", "--no-target-directory", original, mount.source)
        folder = Path(tempfile.mkdtemp(prefix=f"{spec.name}-", dir=self.folder))
        container = Container(spec, self.image, self.network, host, folder)
        self.containers.append(container)
        return container

    def volume(self, name: str) -> Path:
        """The directory of a named volume. Any other directory is a bind mount, and keeps its owner and mode."""
        folder = self.folder / "volumes" / name
        folder.mkdir(parents=True, exist_ok=True)
        return folder
