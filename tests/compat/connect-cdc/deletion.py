"""`klamm connectors delete` names a source's slot, and drops it only on request."""

import os
import pty
import subprocess

from capture import NO_SCHEMAS, Capture
from pipeline import Servers, expect


def check(servers: Servers) -> None:
    with servers.worker("deletion", False, NO_SCHEMAS) as worker:
        worker.wait_until_healthy()
        for case in (answers, neighbors, unreachable):
            with Capture(servers, worker, f"deletion_{case.__name__}") as capture:
                capture.start()
                case(capture, servers.klamm)
        expect("a false alarm in the log", "Failed to send" in worker.log(), False)


def delete(capture: Capture, klamm: str, *arguments: str, answer: str | None = None, code: int = 0) -> str:
    """Returns all output. With `answer`, the command runs at a terminal."""
    command = [klamm, "connectors", "delete", "--url", capture.worker.url, *arguments]
    if answer is None:
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        output = result.stdout
    else:
        person, terminal = pty.openpty()
        os.write(person, f"{answer}\n".encode())
        result = subprocess.run(command, stdin=terminal, stdout=terminal, stderr=terminal, text=True, check=False)
        output = os.read(person, 1 << 16).decode()
        os.close(terminal)
        os.close(person)
    expect(output, result.returncode, code)
    return output


def expect_objects(capture: Capture, slots: int, publications: int) -> None:
    found = capture.sql("""SELECT count(*) FROM pg_replication_slots WHERE database = current_database()
        UNION ALL SELECT count(*) FROM pg_publication""")
    expect("the slots and publications", found.split(), [str(slots), str(publications)])


def answers(capture: Capture, klamm: str) -> None:
    for answer in (None, "n"):
        output = delete(capture, klamm, capture.name, answer=answer)
        expect(output, f"SELECT pg_drop_replication_slot('{capture.name}')" in output, True)
        expect_objects(capture, 1, 1)
        capture.put()
        capture.worker.wait_for(capture.name)
    delete(capture, klamm, capture.name, answer="y")
    expect_objects(capture, 0, 0)


def neighbors(capture: Capture, klamm: str) -> None:
    """Stopped connectors share the slot or the publication, and another client has a slot."""
    for name, keys in (("twin", {}), ("sibling", {"slot.name": "sibling"}), ("own", {"slot.name": "own", "publication.name": "own"})):
        capture.stop()
        capture.worker.put(name, capture.config | keys | {"topic.prefix": name})
        capture.worker.wait_for(name)
        capture.worker.stop_connector(name)
    expect_objects(capture, 3, 2)
    output = delete(capture, klamm, "--drop-slot", "twin", code=1)
    expect(output, f"connector {capture.name} uses it too" in output, True)
    delete(capture, klamm, "twin")
    delete(capture, klamm, "--drop-slot", "own", "sibling")
    expect_objects(capture, 1, 1)
    capture.sql("SELECT pg_create_logical_replication_slot('foreign_slot', 'pgoutput')")
    output = delete(capture, klamm, "--drop-slot", capture.name)
    expect(output, "another client may need it" in output, True)
    expect_objects(capture, 1, 1)
    capture.sql("SELECT pg_drop_replication_slot('foreign_slot')")


def unreachable(capture: Capture, klamm: str) -> None:
    capture.postgres.sql(f"ALTER DATABASE {capture.name} ALLOW_CONNECTIONS false")
    delete(capture, klamm, "--drop-slot", capture.name, code=1)
    capture.worker.wait_for(capture.name)
    output = delete(capture, klamm, capture.name)
    expect(output, f"replication slot {capture.name}" in output, True)
