"""The mistakes of clients, as the log and the metrics show them."""

import socket
from contextlib import ExitStack, suppress
from pathlib import Path

from certificates import FOLDER
from commands import run
from reports import metrics
from waiting import until
from zookeeper import HOST, Ensemble, Klamm


def check_wrong_protocol(klamm: Path, folder: Path) -> None:
    """The log names a misspelled word and an HTTP request, and does not repeat the warning."""
    with Ensemble(Klamm(klamm), folder) as ensemble:
        server = ensemble.servers[0]
        for word in ["rouk"] * 50 + ["GET /metrics HTTP/1.1\r\n\r\n"]:
            assert server.word(word) == ""
        ensemble.stop()
        log = server.log()
        assert log.count("`rouk` is not a four-letter word") == log.count("the client uses HTTP") == 1, log


def check_rejections(klamm: Path, folder: Path) -> None:
    """Failed TLS handshakes, rejected connections and expired sessions are counted."""
    store = {"ssl.keyStore.location": FOLDER / "stores/node.p12", "ssl.keyStore.password": "store-secret"}
    trust = {"ssl.trustStore.location": FOLDER / "stores/ca.p12", "ssl.trustStore.password": "store-secret"}
    keys = {"client.portUnification": "true", "maxClientCnxns": 10, "maxSessionTimeout": 4000}
    with Ensemble(Klamm(klamm), folder, keys=store | trust | keys) as ensemble:
        server = ensemble.servers[0]
        shell = (folder, klamm, "zookeeper", "shell", server.address, "ls", "/")
        run(*shell)
        flags = " ".join(f"-Dzookeeper.{key}={value}" for key, value in (trust | {"client.secure": "true"}).items())
        output = run(*shell, code=1, CLIENT_JVMFLAGS=flags)
        found = metrics(server)
        assert found["auth_failed_count"] > 0 and found["unsuccessful_handshake"] > 0, found
        assert "check ssl.keyStore.location" in output and "majority" not in output, output
        with ExitStack() as stack, suppress(ConnectionError):
            sockets = [stack.enter_context(socket.create_connection((HOST, server.port), 60)) for _ in range(11)]
            sockets[-1].recv(1)
        for name in ("connection_rejected", "stale_sessions_expired"):
            until(name, lambda name=name: metrics(server).get(name), 60)
