"""A pod as the kubelet runs it: variables, volumes, security context, probes and the grace period.

It has one container, which is never restarted: an exit fails the test.
"""

import re
import socket
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from waiting import Failure

from .container import Mount, Spec
from .engine import Engine

Object = dict[str, Any]

# Node ports are published on the scenario's loopback.
MACHINE_ADDRESS = "127.0.0.1"
PROBE_SECONDS_MAX = 30


class Pod:
    """Has a new IP address. `volumes` has the directory of each volume, or None for an emptyDir."""

    def __init__(self, engine: Engine, name: str, template: Object, labels: dict[str, str], volumes: dict[str, Path | None]) -> None:
        self.name = name
        self.template = template
        self.labels = template["metadata"]["labels"] | labels
        self.is_ready = False
        self.host = engine.network.add(name)
        spec = template["spec"]
        (self._definition,) = spec["containers"] + spec.get("initContainers", [])
        self.grace_seconds: int = spec["terminationGracePeriodSeconds"]
        context = spec["securityContext"] | self._definition["securityContext"]
        mounts = self._definition["volumeMounts"]
        environment = self._secret_variables(engine) | self._environment()
        container = Spec(
            name,
            command=[expand(word, environment) for word in self._definition["command"]],
            environment=environment,
            mounts=[Mount(volumes[mount["name"]], mount["mountPath"], mount.get("readOnly", False)) for mount in mounts],
            user=f"{context['runAsUser']}:{context.get('runAsGroup', 0)}",
            groups=[context["fsGroup"]] if "fsGroup" in context else [],
            is_read_only=context.get("readOnlyRootFilesystem", False),
            memory_bytes=self._memory_bytes(),
        )
        self.container = engine.create(container, self.host)

    def probe(self) -> None:
        """Updates `is_ready`."""
        if not self.container.is_running:
            raise Failure(f"pod {self.name} exited with {self.container.exit_code}\n{self.container.log_tail()}")
        probes = (self._definition.get(f"{kind}Probe") for kind in ("startup", "liveness", "readiness"))
        try:
            self.is_ready = all(self._passes(probe) for probe in probes if probe)
        except OSError:
            self.is_ready = False

    def get(self, port_name: str, path: str) -> tuple[int, str]:
        """The status and body of an HTTP response."""
        with closing(HTTPConnection(self.host.address, self.port(port_name), timeout=PROBE_SECONDS_MAX)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def port(self, name: str) -> int:
        return next(port["containerPort"] for port in self._definition["ports"] if port["name"] == name)

    def matches(self, selector: dict[str, str]) -> bool:
        return selector.items() <= self.labels.items()

    def _passes(self, probe: Object) -> bool:
        if "httpGet" in probe:
            return self.get(probe["httpGet"]["port"], probe["httpGet"]["path"])[0] == 200
        socket.create_connection((self.host.address, self.port(probe["tcpSocket"]["port"])), PROBE_SECONDS_MAX).close()
        return True

    def _secret_variables(self, engine: Engine) -> dict[str, str]:
        folders = [engine.folder / f"secret-{source['secretRef']['name']}" for source in self._definition.get("envFrom", [])]
        return {file.name: file.read_text() for folder in folders for file in folder.iterdir()}

    def _environment(self) -> dict[str, str]:
        variables: dict[str, str] = {}
        for variable in self._definition["env"]:
            if "valueFrom" in variable:
                value = self._field(variable["valueFrom"]["fieldRef"]["fieldPath"])
            else:
                value = expand(variable.get("value", ""), variables)
            variables[variable["name"]] = value
        return variables

    def _memory_bytes(self) -> int:
        limit = self._definition["resources"]["limits"]["memory"]
        return int(limit[:-2]) << {"Mi": 20, "Gi": 30}[limit[-2:]]

    def _field(self, path: str) -> str:
        if label := re.fullmatch(r"metadata\.labels\['(.*)'\]", path):
            return self.labels.get(label[1], "")
        return {"metadata.name": self.name, "status.podIP": self.host.address, "status.hostIP": MACHINE_ADDRESS}[path]


def expand(text: str, variables: dict[str, str]) -> str:
    """As the kubelet does, replaces $(NAME) with a known variable, and $$ with $."""
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: variables.get(found[1], found[0]) if found[1] else "$", text)
