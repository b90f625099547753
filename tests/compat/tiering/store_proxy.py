"""An HTTP proxy in front of an object store on a loopback port, which adds delay and faults."""

import http.client
import threading
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

# Answers with 503, and forwards nothing.
BUSY = "busy"
# Answers as S3 does to expired credentials, and forwards nothing.
EXPIRED = "expired"
# Closes the connection, and forwards nothing.
RESET = "reset"
# Leaves the request unanswered until `release`, and then closes the connection.
SILENCE = "silence"
# Sends half of the response's body, and continues like SILENCE.
HANG = "hang"
# Forwards the request, and closes the connection without a response.
LOSE_RESPONSE = "lose response"
# The status and the code of each error.
ERRORS = {BUSY: (503, "SlowDown"), EXPIRED: (400, "ExpiredToken")}


class StoreProxy(ThreadingHTTPServer):
    """Runs in the block that it is used in. `fault` maps a method and a path to one of the above, or None."""

    request_queue_size = 128

    def __init__(self, store_port, delay_seconds=0.02):
        super().__init__(("127.0.0.1", 0), Handler)
        self.store_port, self.delay_seconds = store_port, delay_seconds
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.fault = lambda _method, _path: None
        self.requests, self.released = [], threading.Event()
        # The server-side encryption that the requests for new objects have asked for.
        self.encryptions = set()

    def __enter__(self):
        threading.Thread(target=self.serve_forever).start()
        return self

    def __exit__(self, *_):
        self.release()
        self.shutdown()
        self.server_close()

    def release(self):
        """Ends all faults."""
        self.fault = lambda _method, _path: None
        released, self.released = self.released, threading.Event()
        released.set()

    def count(self, fault, method=None):
        return sum(it == fault and method in (None, its_method) for its_method, _, it in self.requests)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass

    def forward(self):
        proxy, size = self.server, int(self.headers.get("Content-Length", 0))
        body, released = self.rfile.read(size), proxy.released
        fault = proxy.fault(self.command, self.path) if len(body) == size else RESET
        proxy.requests.append((self.command, self.path, fault))
        if self.path.endswith(("?uploads", "?uploads=")) or (self.command == "PUT" and "?" not in self.path):
            proxy.encryptions.add(self.headers.get("x-amz-server-side-encryption"))
        released.wait(None if fault == SILENCE else proxy.delay_seconds)
        self.close_connection = fault not in (None, *ERRORS)
        if fault in ERRORS:
            status, code = ERRORS[fault]
            self.respond(status, [], f"<Error><Code>{code}</Code><Message>The request is refused.</Message></Error>".encode())
        elif fault not in (RESET, SILENCE):
            with closing(http.client.HTTPConnection("127.0.0.1", proxy.store_port)) as store:
                # The signature covers the header Host, so that stays.
                store.request(self.command, self.path, body or None, dict(self.headers))
                response = store.getresponse()
                content = response.read()
            if fault != LOSE_RESPONSE:
                self.respond(response.status, response.getheaders(), content, is_halved=fault == HANG)
            if fault == HANG:
                released.wait()

    def respond(self, status, headers, content, is_halved=False):
        self.send_response_only(status)
        own = {name.lower(): value for name, value in headers if name.lower() not in ("transfer-encoding", "connection")}
        for name, value in ({"content-length": len(content)} | own).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(content[: len(content) // 2] if is_halved else content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward
