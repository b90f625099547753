"""Runs a Compose file as `docker-compose config` reads it. Call `tool("docker-compose")` before `isolate`.

All services share one network and are never restarted. A key that is not implemented is an error.
"""

import json
import secrets
import signal
from graphlib import TopologicalSorter
from pathlib import Path
from typing import Any

from waiting import Failure, expect

from .container import Container, Mount, Spec, health_command
from .engine import Engine
from .machine import run, tool

Service = dict[str, Any]

IMPLEMENTED_KEYS = {
    *("image", "command", "entrypoint", "environment", "user", "group_add", "working_dir", "healthcheck", "depends_on"),
    *("hostname", "container_name", "networks", "ports", "volumes", "tmpfs", "read_only", "mem_limit"),
}
IGNORED_KEYS = {"expose", "labels", "pull_policy", "restart", "stop_grace_period"}


class Project:
    """`variables` are substituted in the file. `project[name]` is the container of a service."""

    def __init__(self, engine: Engine, file: Path, **variables: str) -> None:
        assignments = [f"{name}={value}" for name, value in variables.items()]
        text = run("env", *assignments, tool("docker-compose"), "--file", file, "config", "--format", "json")
        # The output is itself a Compose file, so its dollar signs are still escaped.
        self._model = json.loads(text.replace("$$", "$"))
        self._engine = engine
        self.services: dict[str, Service] = self._model["services"]
        self.containers: dict[str, Container] = {}
        for name, service in self.services.items():
            expect(f"unsupported keys of {name}", service.keys() - IMPLEMENTED_KEYS - IGNORED_KEYS, set())
            expect(f"image of {name}", service["image"].removesuffix(":latest"), "klamm")

    def __getitem__(self, name: str) -> Container:
        return self.containers[name]

    def up(self) -> "Project":
        """As `up --detach`: waits only for the conditions of `depends_on`."""
        for wave in self._waves():
            for name in wave:
                for dependency, options in self.services[name].get("depends_on", {}).items():
                    self._wait_for(self[dependency], options["condition"])
                if name not in self.containers:
                    self.containers[name] = self._create(name, self.services[name])
                if not self[name].is_running:
                    self[name].start()
        return self

    def stop(self) -> dict[str, int]:
        """Stops dependent services first, and independent services at once. Returns the exit codes."""
        exit_codes = {}
        for wave in reversed(self._waves()):
            for name in wave:
                self[name].signal(signal.SIGTERM)
            exit_codes |= {name: self[name].wait() for name in wave}
        return exit_codes

    def down(self) -> dict[str, int]:
        """As `stop`, and removes the containers. Named volumes remain."""
        exit_codes = self.stop()
        for container in self.containers.values():
            container.remove()
            self._engine.network.remove(container.host)
        self.containers.clear()
        return exit_codes

    def _waves(self) -> list[tuple[str, ...]]:
        order = TopologicalSorter({name: service.get("depends_on", {}) for name, service in self.services.items()})
        order.prepare()
        waves = []
        while wave := order.get_ready():
            waves.append(wave)
            order.done(*wave)
        return waves

    @staticmethod
    def _wait_for(container: Container, condition: str) -> None:
        if condition == "service_healthy":
            container.wait_until_healthy()
        elif condition == "service_completed_successfully" and container.wait() != 0:
            raise Failure(f"{container.spec.name} exited with {container.exit_code}\n{container.log_tail()}")

    def _create(self, name: str, service: Service) -> Container:
        aliases = [name, service.get("container_name", f"{self._model['name']}-{name}-1")]
        aliases += [alias for network in service["networks"].values() for alias in (network or {}).get("aliases", [])]
        # Docker's default host name is the id of the container.
        host = self._engine.network.add(service.get("hostname", secrets.token_hex(6)), aliases)
        for port in service.get("ports", []):
            host.publish(int(port.get("published", 0)), port["target"])
        test = service.get("healthcheck", {}).get("test")
        temporary = [Mount(None, entry.partition(":")[0]) for entry in service.get("tmpfs", [])]
        spec = Spec(
            name,
            command=(service.get("entrypoint") or []) + (service.get("command") or []),
            environment={key: value for key, value in service.get("environment", {}).items() if value is not None},
            mounts=[*map(self._mount, service.get("volumes", [])), *temporary],
            user=service.get("user"),
            groups=list(map(int, service.get("group_add", []))),
            working_directory=service.get("working_dir"),
            health_check=health_command(test) if test else None,
            is_read_only=service.get("read_only", False),
            memory_bytes=int(service.get("mem_limit", 0)) or None,
        )
        return self._engine.create(spec, host)

    def _mount(self, volume: dict[str, Any]) -> Mount:
        source = None
        if volume["type"] == "bind":
            source = Path(volume["source"])
        elif volume["type"] == "volume":
            name = self._model["volumes"][volume["source"]]["name"] if "source" in volume else secrets.token_hex(32)
            source = self._engine.volume(name) / volume.get("volume", {}).get("subpath", "")
        return Mount(source, volume["target"], volume.get("read_only", False))
