"""A bridge in the scenario's network namespace, with a further namespace for each host. No route leads outside."""

import contextlib
import itertools
import socket
import threading
from collections.abc import Sequence
from ipaddress import IPv4Network
from pathlib import Path

from .machine import run

_network_numbers = itertools.count(1)


class Host:
    """A network namespace with an address and names. The containers of a pod share one."""

    def __init__(self, names: Sequence[str], address: str, namespace: Path) -> None:
        self.hostname = names[0]
        self.names = list(dict.fromkeys(names))
        self.address = address
        self.namespace = namespace
        self._listeners: list[socket.socket] = []

    def publish(self, published_port: int, port: int) -> int:
        """Forwards a port of the scenario's loopback, as `docker run -p` does, and returns it. 0 picks a free port."""
        listener = socket.create_server(("127.0.0.1", published_port))
        self._listeners.append(listener)
        threading.Thread(target=_accept, args=(listener, (self.address, port)), daemon=True).start()
        return listener.getsockname()[1]

    def unpublish(self) -> None:
        while self._listeners:
            with self._listeners.pop() as listener:
                listener.shutdown(socket.SHUT_RDWR)


class Network:
    """The scenario reaches each host at its address, and the hosts reach the scenario at `gateway`."""

    def __init__(self, folder: Path) -> None:
        number = next(_network_numbers)
        self._folder = folder
        self._bridge = f"bridge{number}"
        self._addresses = IPv4Network(f"10.{number}.0.0/16").hosts()
        self.gateway = str(next(self._addresses))
        self.hosts: list[Host] = []
        self.hosts_file = folder / "hosts"
        self.resolver_file = folder / "resolv.conf"
        folder.mkdir(parents=True)
        self.hosts_file.touch()
        self.write_names()
        # Docker's address. Nothing listens there, so the lookup of an unknown name fails at once.
        self.resolver_file.write_text("nameserver 127.0.0.11\n")
        # Without a fixed MAC address, a bridge changes its own as ports come and go.
        commands = f"""link add name {self._bridge} address 02:00:00:00:00:{number:02x} up type bridge
            address add {self.gateway}/16 dev {self._bridge}"""
        run("ip", "-batch", "-", input=commands)

    def add(self, hostname: str, aliases: Sequence[str] = ()) -> Host:
        """A host with an address that no other host has had."""
        address = next(self._addresses)
        interface = f"veth{int(address):x}"
        host = Host([hostname, *aliases], str(address), self._folder / interface)
        host.namespace.touch()
        run("unshare", f"--net={host.namespace}", "true")
        peer = ["peer", "name", "eth0", "netns", host.namespace]
        run("ip", "link", "add", "name", interface, "master", self._bridge, "up", "type", "veth", *peer)
        commands = f"link set lo up\nlink set eth0 up\naddress add {address}/16 dev eth0"
        run("nsenter", f"--net={host.namespace}", "ip", "-batch", "-", input=commands)
        self.hosts.append(host)
        self.write_names()
        return host

    def remove(self, host: Host) -> None:
        host.unpublish()
        self.hosts.remove(host)
        self.write_names()
        run("umount", "--lazy", host.namespace)

    def share_names(self) -> None:
        """Lets the scenario's own clients resolve the hosts' names, which a Docker host cannot."""
        run("mount", "--bind", self.hosts_file, "/etc/hosts")

    def write_names(self) -> None:
        """Applies a change of a host's `names`. The first name is the canonical one."""
        lines = ["127.0.0.1 localhost", "::1 localhost", f"{self.gateway} host.docker.internal"]
        lines += [f"{host.address} {' '.join(host.names)}" for host in self.hosts]
        # Running containers have this inode mounted, and must never find it empty.
        with open(self.hosts_file, "r+") as file:
            file.write(("\n".join(lines) + "\n").ljust(self.hosts_file.stat().st_size, "\n"))


def _accept(listener: socket.socket, target: tuple[str, int]) -> None:
    with contextlib.suppress(OSError):
        while True:
            threading.Thread(target=_forward, args=(listener.accept()[0], target), daemon=True).start()


def _forward(client: socket.socket, target: tuple[str, int]) -> None:
    with contextlib.suppress(OSError), client, socket.create_connection(target) as server:
        requests = threading.Thread(target=_copy, args=(client, server), daemon=True)
        requests.start()
        _copy(server, client)
        requests.join()


def _copy(source: socket.socket, sink: socket.socket) -> None:
    with contextlib.suppress(OSError):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(1 << 16):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_WR)
