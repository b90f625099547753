"""A PostgreSQL server on a free port, with logical replication, which can be killed."""

import copy
import json
import os
import pwd
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import certificates
from cluster import free_ports
from waiting import Failure, NotYet, until

STOP_SECONDS_MAX = 120
PSQL_CONNECTION_LOST = 2


class Postgres:
    """Runs in the block that it is used in. Its log is NAME.log in `scratch`.

    With a `password`, TCP clients log in with SCRAM. With `tls`, they must use TLS, and the
    server's certificate is signed by `certificates.CA`. `hba` replaces the rules for TCP clients.
    """

    host = "127.0.0.1"
    user = "postgres"

    def __init__(
        self,
        scratch: Path,
        name: str = "postgres",
        password: str | None = None,
        tls: bool = False,
        settings: dict[str, object] | None = None,
        hba: list[str] | None = None,
        certificate: str = "node.pem",
    ) -> None:
        self.log = scratch / f"{name}.log"
        self.password = password
        self.tls = tls
        self.certificate = certificate
        self.settings = settings or {}
        method = "scram-sha-256" if password else "trust"
        self.hba = hba or [f"{'hostssl' if tls else 'host'} all all 127.0.0.1/32 {method}"]
        self.port = free_ports(1)
        self.child: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> "Postgres":
        # Not in `scratch`, which the server's account may be unable to enter.
        self.data = Path(tempfile.mkdtemp(prefix="klamm-postgres-", dir="/tmp"))
        try:
            self._initialize()
            self.start()
            if self.password:
                self.sql(f"ALTER ROLE {self.user} PASSWORD {literal(self.password)}")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._signal(signal.SIGQUIT)
        shutil.rmtree(self.data, ignore_errors=True)

    def start(self) -> None:
        """Returns when the server accepts queries."""
        until("PostgreSQL starts", self._is_started, poll_seconds=0.1)

    def stop(self) -> None:
        """A fast shutdown, which waits for replication clients to confirm what they were sent."""
        self._signal(signal.SIGINT)

    def kill(self) -> None:
        """Sends SIGKILL to the server and its backends, as in a crash."""
        if self.child is None:
            return
        kill_children(self.child.pid)
        self._signal(signal.SIGKILL)

    def restart(self) -> None:
        self.stop()
        self.start()

    @contextmanager
    def standby(self, is_promoted: bool = True) -> Iterator[Callable[[], None]]:
        """Copies the stopped server with its slots. The result replaces it by that copy.

        Without a promotion, the copy keeps its timeline, as a restored volume does.
        """
        files = self.data.with_suffix(".standby")
        subprocess.run(["cp", "-a", self.data, files], check=True)

        def fail_over() -> None:
            self.kill()
            shutil.rmtree(self.data)
            files.rename(self.data)
            if is_promoted:
                (self.data / "standby.signal").touch()
            self.start()
            if is_promoted:
                self.sql("SELECT pg_promote()")

        try:
            yield fail_over
        finally:
            shutil.rmtree(files, ignore_errors=True)

    @contextmanager
    def replica(self) -> Iterator["Postgres"]:
        """A running standby of this server, which needs a rule for local replication connections."""
        replica = copy.copy(self)
        replica.port, replica.child = free_ports(1), None
        replica.data, replica.log = self.data.with_suffix(".replica"), self.log.with_suffix(".replica.log")
        backup = [program("pg_basebackup"), "-h", self.data, "-p", str(self.port), "-U", self.user]
        subprocess.run([*backup, "-D", replica.data, "-R", "-c", "fast"], check=True, cwd="/", **account())
        settings = f"port = {replica.port}\nunix_socket_directories = '{replica.data}'\nhot_standby_feedback = on\n"
        with open(replica.data / "postgresql.conf", "a") as file:
            file.write(settings)
        try:
            replica.start()
            yield replica
        finally:
            replica.__exit__()

    def jdbc_url(self, database: str = "postgres") -> str:
        return f"jdbc:postgresql://{self.host}:{self.port}/{database}"

    def source_config(self) -> dict[str, object]:
        """The keys with which the change capture connector reaches this server."""
        return {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
            "plugin.name": "pgoutput",
            "database.hostname": self.host,
            "database.port": self.port,
            "database.user": self.user,
            "database.password": self.password or "",
            "database.dbname": "postgres",
        }

    def sink_config(self) -> dict[str, object]:
        """The same for the sink connector."""
        return {
            "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector",
            "connection.url": self.jdbc_url(),
            "connection.user": self.user,
            "connection.password": self.password or "",
            "connection.backoff.ms": 100,
        }

    def psql_command(self, database: str = "postgres") -> list[str]:
        """A psql that reads statements from its standard input, and stops at the first error."""
        options = ["-XAtq", "-v", "ON_ERROR_STOP=1", "-h", str(self.data), "-p", str(self.port)]
        return [program("psql"), *options, "-U", self.user, "-d", database]

    def sql(self, statements: str, database: str = "postgres") -> str:
        """Runs statements with autocommit. Returns a line per row, with `|` between columns."""
        command = self.psql_command(database)
        done = subprocess.run(command, input=statements, capture_output=True, encoding="utf-8")
        if done.returncode != 0:
            kind = NotYet if done.returncode == PSQL_CONNECTION_LOST else Failure
            raise kind(f"{statements[:200]}: {done.stderr.strip()}")
        return done.stdout.removesuffix("\n")

    def rows(self, query: str, database: str = "postgres") -> list[dict[str, Any]]:
        """The rows of a query, as JSON objects."""
        return json.loads(self.sql(f"SELECT json_agg(r_) FROM ({query}) r_", database) or "[]")

    def _initialize(self) -> None:
        give_to_server(self.data)
        options = ["--no-sync", "--no-locale", "-E", "UTF8", "-A", "trust", "-U", self.user]
        if self._spawn("initdb", *options).wait() != 0:
            raise Failure(f"initdb: {self.log.read_text()}")
        settings = {
            "listen_addresses": self.host,
            "port": self.port,
            "unix_socket_directories": self.data,
            "wal_level": "logical",
            "max_replication_slots": 128,
            "max_wal_senders": 32,
            "shared_buffers": "32MB",
            "dynamic_shared_memory_type": "mmap",
            "timezone": "UTC",
            # The page cache survives a killed process.
            "fsync": "off",
        }
        if self.tls:
            for name in (self.certificate, "ca.crt"):
                shutil.copy(certificates.FOLDER / name, self.data)
                (self.data / name).chmod(0o600)
                give_to_server(self.data / name)
            settings |= {"ssl": "on", "ssl_ca_file": "ca.crt"}
            settings |= {"ssl_cert_file": self.certificate, "ssl_key_file": self.certificate}
        with open(self.data / "postgresql.conf", "a") as file:
            for key, value in (settings | self.settings).items():
                file.write(f"{key} = {literal(str(value))}\n")
        (self.data / "pg_hba.conf").write_text("\n".join(["local all all trust", *self.hba, ""]))

    def _is_started(self) -> bool:
        if self.child is not None and self.child.poll() is not None:
            self.child = None
            last_words = self.log.read_text(errors="replace")[-600:]
            # Killed backends hold the shared memory until they have exited.
            if "is still in use" not in last_words:
                raise Failure(f"PostgreSQL has ended: {last_words}")
        if self.child is None:
            self.child = self._spawn("postgres")
        return self.sql("SELECT 1") == "1"

    def _spawn(self, name: str, *arguments: str) -> subprocess.Popen[bytes]:
        command = [program(name), "-D", self.data, *arguments]
        with open(self.log, "a") as log:
            return subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/", **account()
            )

    def _signal(self, number: int) -> None:
        if self.child is not None:
            self.child.send_signal(number)
            self.child.wait(STOP_SECONDS_MAX)
            self.child = None


def literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def identifier(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def program(name: str) -> str:
    """A program in `POSTGRES_BIN`, of the newest server in Debian's layout, or else from PATH."""
    if folder := os.environ.get("POSTGRES_BIN"):
        return str(Path(folder, name))
    installed = Path("/usr/lib/postgresql").glob("*/bin/postgres")
    newest = max(installed, key=lambda path: float(path.parts[-3]), default=None)
    found = newest.with_name(name) if newest else shutil.which(name)
    if found is None:
        raise Failure(f"{name} not found: install PostgreSQL (apt-get install postgresql)")
    return str(found)


def install_recent() -> Path:
    """The programs of a recent server. As root, they must be outside the home folder."""
    folder = Path("/opt" if os.geteuid() == 0 else Path.home() / ".cache", "klamm-postgres")
    if not (folder / "bin/postgres").exists():
        subprocess.run(["micromamba", "create", "-qy", "-p", folder, "-c", "conda-forge", "postgresql>=18"], check=True)
    return folder / "bin"


def kill_children(pid: int) -> None:
    """Pauses a process, so that it forks no more children, and kills its children."""
    os.kill(pid, signal.SIGSTOP)
    for child in children(pid):
        with suppress(ProcessLookupError):
            os.kill(child, signal.SIGKILL)


def children(pid: int) -> list[int]:
    """The ids of the child processes of a process."""
    found = []
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            if int(stat.read_bytes().rpartition(b")")[2].split()[1]) == pid:
                found.append(int(stat.parent.name))
    return found


def account() -> dict[str, Any]:
    """The arguments of `Popen` for the server's account. PostgreSQL refuses to run as root."""
    if os.geteuid() != 0:
        return {}
    nobody = pwd.getpwnam("nobody")
    return {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}


def give_to_server(path: Path) -> None:
    if owner := account():
        os.chown(path, owner["user"], owner["group"])
