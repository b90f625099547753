"""A proxy on a loopback port with the latency and the bandwidth of a distant network, which can fail."""

import queue
import socket
import threading
import time
from contextlib import suppress
from weakref import WeakSet

CHUNK_BYTES = 1 << 16


class Link:
    """Forwards to `target_port`. Each direction of each connection has the whole bandwidth."""

    def __init__(self, target_port: int, round_trip_seconds: float, bytes_per_second: float) -> None:
        self.target_port = target_port
        self.round_trip_seconds = round_trip_seconds
        self.bytes_per_second = bytes_per_second
        # The start of each chunk that a client has sent.
        self.requests: list[bytes] = []
        # While this is clear, the link is cut: data and the ends of connections wait.
        self.is_up = threading.Event()
        self.is_up.set()
        self.sockets: WeakSet[socket.socket] = WeakSet()
        self.sockets_lock = threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def reset(self) -> None:
        """Closes all connections, and drops the data in transit."""
        with self.sockets_lock:
            for each in self.sockets:
                with suppress(OSError):
                    each.shutdown(socket.SHUT_RDWR)

    def kafka_requests(self, *api_keys: int) -> list[int]:
        """The keys of these requests, in order. Pipelined requests that share a chunk count as one."""
        prefixes = [bytes([0, key, 0]) for key in api_keys]
        return [head[5] for head in self.requests if head[0] == 0 and head[4:7] in prefixes]

    def _accept(self) -> None:
        while True:
            client = self.listener.accept()[0]
            try:
                server = socket.create_connection(("127.0.0.1", self.target_port))
            except OSError:
                client.close()
                continue
            with self.sockets_lock:
                self.sockets |= {client, server}
            for direction in (client, server, True), (server, client, False):
                threading.Thread(target=self._read, args=direction, daemon=True).start()

    def _read(self, source: socket.socket, target: socket.socket, is_client: bool) -> None:
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        chunks: queue.Queue[tuple[float, bytes]] = queue.Queue()
        threading.Thread(target=self._deliver, args=(chunks, target), daemon=True).start()
        with suppress(OSError):
            while chunk := source.recv(CHUNK_BYTES):
                if is_client:
                    self.requests.append(chunk[:8])
                time.sleep(len(chunk) / self.bytes_per_second)
                chunks.put((time.monotonic() + self.round_trip_seconds / 2, chunk))
        chunks.put((0, b""))

    def _deliver(self, chunks: queue.Queue[tuple[float, bytes]], target: socket.socket) -> None:
        with suppress(OSError):
            for due, chunk in iter(chunks.get, (0, b"")):
                time.sleep(max(due - time.monotonic(), 0))
                self.is_up.wait()
                target.sendall(chunk)
            self.is_up.wait()
            target.shutdown(socket.SHUT_RDWR)
