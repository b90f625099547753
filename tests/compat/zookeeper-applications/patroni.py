"""Patroni replaces a failed PostgreSQL primary, and only a failed one.

Replication is synchronous, so no committed row may be lost. There are never two primaries.
"""

import json
import os
import shutil
import signal
import subprocess
import tempfile
from contextlib import ExitStack, suppress
from pathlib import Path

import postgres
from cluster import free_ports
from failovers import Failovers
from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from process import Process
from waiting import Failure, NotYet, until
from zookeeper import HOST, Ensemble

SCOPE = "database"
PRIMARY_FAILURES = 2
QUERY_SECONDS_MAX = 120
BOOTSTRAP = {
    "dcs": {
        "ttl": 20,
        "loop_wait": 2,
        "retry_timeout": 9,
        "synchronous_mode": True,
        "synchronous_mode_strict": True,
        "postgresql": {"use_pg_rewind": True},
    },
    "initdb": ["no-sync", "no-locale", {"auth": "trust"}],
}


class Member(Process):
    """Patroni and its PostgreSQL server."""

    def __init__(self, folder: Path, home: Path, name: str, hosts: str, port: int) -> None:
        self.port, self.data = port, home / name
        database, api = ({"listen": f"{HOST}:{it}", "connect_address": f"{HOST}:{it}"} for it in (port, port + 1))
        database |= {
            "data_dir": self.data,
            "bin_dir": Path(postgres.program("postgres")).parent,
            "pgpass": home / f"{name}.pgpass",
            "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
            "basebackup": ["no-sync", {"checkpoint": "fast"}],
            "parameters": {
                "unix_socket_directories": home,
                "shared_buffers": "16MB",
                "dynamic_shared_memory_type": "mmap",
                "fsync": "off",
            },
        }
        config = {
            "scope": SCOPE,
            "name": name,
            "zookeeper": {"hosts": hosts.split(",")},
            "restapi": api,
            "postgresql": database,
            "bootstrap": BOOTSTRAP,
            "watchdog": {"mode": "off"},
        }
        path = home / f"{name}.yml"
        path.write_text(json.dumps(config, default=str))
        command = ["env", "-C", home, "patroni", path]
        if account := postgres.account():
            command = ["setpriv", "--reuid", account["user"], "--regid", account["group"], "--clear-groups", *command]
        super().__init__(folder, name, command, HOME=str(home), PYTHONPATH="")

    def kill(self) -> None:
        """A crash of the host. PostgreSQL is not a child of Patroni, and would survive it."""
        if self.child is None:
            return
        super().kill()
        with suppress(FileNotFoundError, ProcessLookupError):
            # The id is negative during a recovery in single-user mode.
            pid = abs(int((self.data / "postmaster.pid").read_text().split()[0]))
            if Path(f"/proc/{pid}/cwd").samefile(self.data):
                postgres.kill_children(pid)
                os.kill(pid, signal.SIGKILL)

    def sql(self, statement: str) -> str:
        self.check()
        command = [postgres.program("psql"), "-XAtq", "-h", HOST, "-p", str(self.port), "-U", "postgres"]
        done = subprocess.run([*command, "-c", statement], capture_output=True, text=True, timeout=QUERY_SECONDS_MAX)
        if done.returncode != 0:
            raise NotYet(f"{self.name}: {done.stderr.strip()}")
        return done.stdout.strip()

    def is_primary(self) -> bool:
        with suppress(NotYet):
            return self.sql("SELECT pg_is_in_recovery()") == "f"
        return False


class Database:
    def __init__(self, members: list[Member], zookeeper: KazooClient) -> None:
        self.members, self.zookeeper = members, zookeeper
        self.row_count = 0

    def write(self) -> None:
        """Commits a row, and waits until all running members have all rows, and Patroni has
        published the primary's new position in ZooKeeper."""
        primary = self.primary()
        position = int(primary.sql("SELECT pg_current_wal_lsn() - '0/0'"))
        primary.sql(f"CREATE TABLE IF NOT EXISTS numbers (n int); INSERT INTO numbers VALUES ({self.row_count})")
        self.row_count += 1

        def is_replicated() -> bool:
            self.primary()
            counts = {int(it.sql("SELECT count(*) FROM numbers")) for it in self.members if it.child}
            return counts == {self.row_count} and self._read("status")["optime"] > position

        until(f"all members have {self.row_count} rows", is_replicated, poll_seconds=1)

    def primary(self) -> Member:
        return until("a primary has a synchronous standby", self._find_primary, poll_seconds=1)

    def timeline(self) -> int:
        """Each promotion begins a timeline."""
        return int(self.primary().sql("SELECT pg_walfile_name(pg_current_wal_lsn())")[:8], 16)

    def _find_primary(self) -> Member | None:
        primaries = {member.name: member for member in self.members if member.is_primary()}
        if len(primaries) > 1:
            raise Failure(f"two primaries: {list(primaries)}")
        state = self._read("sync")
        return primaries.get(state["leader"]) if state.get("sync_standby") else None

    def _read(self, key: str) -> dict:
        try:
            return json.loads(self.zookeeper.retry(self.zookeeper.get, f"/service/{SCOPE}/{key}")[0] or "{}")
        except NoNodeError as error:
            raise NotYet(f"Patroni has not written {key}") from error


def run(folder: Path, ensemble: Ensemble, failovers: Failovers) -> str:
    if shutil.which("patroni") is None:
        raise Failure("patroni not found: apt-get install patroni python3-kazoo")
    with ExitStack() as stack:
        # Not in `folder`, which PostgreSQL's account may be unable to enter.
        home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="klamm-patroni-", dir="/tmp")))
        postgres.give_to_server(home)
        port = free_ports(6)
        members = [Member(folder, home, f"member{it}", ensemble.hosts, port + 2 * it) for it in range(3)]
        database = Database(list(map(stack.enter_context, members)), stack.enter_context(ensemble.client()))
        database.write()
        for _ in range(PRIMARY_FAILURES):
            fail_primary(database, failovers)
            keep_primary(database, failovers)
    return f"{database.row_count} rows, {PRIMARY_FAILURES} failed primaries"


def fail_primary(database: Database, failovers: Failovers) -> None:
    primary = database.primary()
    primary.kill()
    with failovers.leader_killed():
        database.write()
    primary.start()
    with failovers.leader_killed():
        database.write()


def keep_primary(database: Database, failovers: Failovers) -> None:
    timeline = database.timeline()
    for _ in range(failovers.rounds // PRIMARY_FAILURES):
        with failovers.leader_killed():
            database.write()
    if database.timeline() != timeline:
        raise Failure("a failover of ZooKeeper has demoted the primary")
