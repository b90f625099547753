"""Loopback servers for what the real ones cannot be made to do."""

import json
import select
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import BaseRequestHandler, ThreadingTCPServer
from typing import Any
from urllib.parse import parse_qsl, unquote

COMMIT_REQUEST = b"Q\0\0\0\x0bCOMMIT\0"


class CommitDropper(ThreadingTCPServer):
    """A proxy for PostgreSQL that disconnects instead of relaying every second commit's response."""

    daemon_threads = True

    def __init__(self, target_port: int) -> None:
        super().__init__(("127.0.0.1", 0), Relay)
        self.target_port = target_port
        self.commits = 0


class Relay(BaseRequestHandler):
    server: CommitDropper

    def handle(self) -> None:
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.server.target_port)) as target:
            while True:
                source = select.select([self.request, target], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                (self.request if source is target else target).sendall(data)
                if data == COMMIT_REQUEST:
                    self.server.commits += 1
                    if self.server.commits % 2:
                        target.recv(1 << 16)
                        return


class Amazon(ThreadingHTTPServer):
    """Records uploads, or refuses those to a bucket. It issues a role's name or a container's token as key id.

    It denies reading, and the bucket `unconditional` lacks conditional writes.
    As a proxy, it accepts a tunnel to any address, and answers in it itself.
    """

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), AmazonHandler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.uploads: dict[str, tuple[Message, bytes]] = {}
        self.refusals: dict[str, tuple[int, str]] = {}
        self.refused: dict[str, bytes] = {}
        self.tunnels: dict[str, str] = {}
        self.completions: dict[str, Message] = {}


class AmazonHandler(BaseHTTPRequestHandler):
    server: Amazon

    def do_CONNECT(self) -> None:
        self.server.tunnels[self.path] = self.headers["Proxy-Authorization"]
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        self.close_connection = False

    def do_GET(self) -> None:
        key = {"AccessKeyId": self.headers["Authorization"], "SecretAccessKey": "s", "Token": "token"}
        self.respond(200, json.dumps(key | {"Expiration": "2200-01-01T00:00:00Z"}))

    def do_HEAD(self) -> None:
        self.respond(403, "")

    def do_PUT(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if refusal := self.server.refusals.get(self.path.split("/")[1]):
            self.server.refused.setdefault(unquote(self.path), body)
            self.respond(refusal[0], f"<Error><Code>{refusal[1]}</Code></Error>")
        elif self.headers["If-None-Match"] and self.path.startswith("/unconditional/"):
            self.respond(501, "<Error><Code>NotImplemented</Code></Error>")
        elif self.headers["If-None-Match"] and unquote(self.path) in self.server.uploads:
            self.respond(412, "<Error><Code>PreconditionFailed</Code></Error>")
        else:
            self.server.uploads[unquote(self.path)] = (self.headers, body)
            self.respond(200, "")

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if "?upload" in self.path:
            if "?uploadId" in self.path:
                self.server.completions[self.path.split("/")[1]] = self.headers
            self.respond(200, "<Result><UploadId>1</UploadId><ETag>0</ETag></Result>")
            return
        form = dict(parse_qsl(body or self.path.partition("?")[2]))
        text = (
            f"<AccessKeyId>{form['RoleArn']}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
            "<SessionToken>token</SessionToken><Expiration>2200-01-01T00:00:00Z</Expiration>"
        )
        for element in ("Credentials", form["Action"] + "Result", form["Action"] + "Response"):
            text = f"<{element}>{text}</{element}>"
        self.respond(200, text)

    def respond(self, status: int, text: str) -> None:
        self.send_response(status)
        self.send_header("ETag", '"0"')
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_: object) -> None:
        """Keeps the output of the scenario clean."""


@contextmanager
def serving(server: Any) -> Iterator[Any]:
    with server:
        threading.Thread(target=server.serve_forever, args=[0.1]).start()
        try:
            yield server
        finally:
            server.shutdown()
