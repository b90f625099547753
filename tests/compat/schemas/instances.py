"""Several instances of a registry, under faults, beside a foreign one, and secured."""

import json
import os
import re
import random
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from http.client import HTTPException

from confluent_kafka import Consumer, Producer

from certificates import CA, pem
from cluster import free_ports
from karapace import export_everything
from link import Link
from registry import Node, Registry
from waiting import SECONDS_MAX, expect, until


def fixed(size):
    return json.dumps({"type": "fixed", "name": "F", "size": size}, separators=(",", ":"))


class Writers:
    """Threads that register schemas at any instance, and remember what was acknowledged."""

    def __init__(self, registries):
        self.registries, self.acknowledged, self.stopping = registries, [], threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(random.Random(seed),)) for seed in range(6)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def write(self, choices):
        while not self.stopping.wait(0.02):
            subject, schema = f"s{choices.randrange(20)}", fixed(choices.randrange(100_000))
            with suppress(OSError, HTTPException):
                response = choices.choice(self.registries).register(subject, schema, seconds=1)
                if "id" in response:
                    self.acknowledged.append((subject, response["version"], response["id"], schema))

    def wait_for_progress(self):
        count = len(self.acknowledged) + 10
        until("writes are acknowledged", lambda: len(self.acknowledged) > count, poll_seconds=0.02)


def writer_among(registries):
    """The instance whose last change of role made it the writer."""

    def is_writer(registry):
        log = registry.output.read_text().rpartition("Server started")[2]
        return log.rfind("is the writer") > log.rfind("forwards changes")

    return until("one is the writer", lambda: len(found := list(filter(is_writer, registries))) == 1 and found[0])


def survive_faults(node, count):
    choices, slowest = random.Random(0), {}
    with ExitStack() as running:
        level = {"schema.compatibility.level": "none"}
        registries = [running.enter_context(Registry(node, f"registry-{it}", level)) for it in range(3)]
        with Writers(registries) as writers:
            for fault in range(count):
                writers.wait_for_progress()
                victim = writer_among(registries) if fault % 4 < 2 else choices.choice(registries)
                is_kill, began = fault % 2 == 0, time.monotonic()
                victim.kill() if is_kill else victim.child.send_signal(signal.SIGSTOP)
                writers.wait_for_progress()
                kind, seconds = "kill" if is_kill else "pause", time.monotonic() - began
                slowest[kind] = max(slowest.get(kind, 0), round(seconds, 1))
                print(f"{time.strftime('%T')} writes have resumed {seconds:.1f} s after a {kind} of {victim.name}", flush=True)
                victim.start() if is_kill else victim.child.send_signal(signal.SIGCONT)
                until("it serves again", lambda it=victim: it.request("GET", "/") == {})
        for registry in registries:
            served = [(it["subject"], it["version"], it["id"], it["schema"]) for it in registry.request("GET", "/schemas")]
            expect(f"{registry.name} has lost", set(writers.acknowledged) - set(served), set())
            meanings = {(id_, schema) for _, _, id_, schema in served}
            expect("ids and schemas", [len(set(column)) for column in zip(*meanings, strict=True)], [len(meanings)] * 2)
    print(f"{len(writers.acknowledged)} schemas have survived {count} faults; the longest outages in seconds: {slowest}")


def resume_a_former_writer(node):
    """It gets a request while it is paused, and misses a tombstone that compaction then removes."""
    own = {"kafkastore.topic": "paused", "schema.registry.group.id": "paused"}
    with Registry(node, "paused", own) as paused, Registry(node, "active", own) as active:
        if writer_among([paused, active]) is active:
            paused, active = active, paused
        brief = "delete.retention.ms=1,segment.ms=100,min.cleanable.dirty.ratio=0,max.compaction.lag.ms=100"
        servers = ("--bootstrap-server", node.addresses("PLAINTEXT"))
        subprocess.run([node.klamm, "configs", *servers, "--alter", "--topic", "paused", "--add-config", brief], check=True)
        expect("an id", paused.register("gone", '"int"')["id"], 1)
        paused.child.send_signal(signal.SIGSTOP)
        for level in ("NONE", "FULL"):
            expect("a change", active.request("PUT", "/config", {"compatibility": level}), {"compatibility": level})
        for query in ("", "?permanent=true"):
            expect("a deletion", active.request("DELETE", f"/subjects/gone{query}"), [1])

        def is_compacted():
            active.request("PUT", "/mode", {"mode": "READWRITE"})
            reading = ("--topic", "paused", "--partition", "0", "--offset", "earliest", "--timeout-ms", "500")
            command = [node.klamm, "console-consumer", *servers, *reading, "--formatter-property", "print.key=true"]
            keys = subprocess.run(command, capture_output=True, text=True).stdout
            return "MODE" in keys and "gone" not in keys

        until("the tombstone is removed", is_compacted)
        paused.child.send_signal(signal.SIGCONT)
        until("it has forgotten the subject", lambda: paused.request("GET", "/subjects") == [], 30)
        expect("the next id", paused.register("new", '"long"')["id"], 2)
        expect("the level", paused.request("GET", "/config"), {"compatibilityLevel": "FULL"})
    print("a former writer repeats no change, and replays what compaction has overtaken")


def take_over(node):
    """A consumer stands for the foreign registry: any other protocol in the group excludes ours."""
    servers = {"bootstrap.servers": node.addresses("PLAINTEXT")}
    producer = Producer(servers)
    value = {"subject": "old", "version": 3, "id": 41, "schema": '{"type": "int"}', "deleted": False}
    producer.produce("foreign", key='{"keytype":"SCHEMA","subject":"old","version":3,"magic":1}', value=json.dumps(value))
    producer.produce("foreign", key="garbage", value="")
    producer.flush(SECONDS_MAX)
    registry = Registry(node, "successor", {"kafkastore.topic": "foreign", "schema.registry.group.id": "foreign"})
    registry.start()
    expect("the exit code with retention", registry.wait(SECONDS_MAX), 1)
    subprocess.run([node.klamm, *registry.last_words().rpartition("Run: klamm")[2].split()], check=True)

    foreign = Consumer(servers | {"group.id": "foreign"})
    foreign.subscribe(["foreign"])
    until("the foreign member has joined", lambda: (foreign.poll(0.1), foreign.assignment())[1])
    with registry:
        expect("a known schema", registry.register("old", '"int"')["id"], 41)
        expect("a change", registry.register("old", '"long"')["error_code"], 42205)
        foreign.close()
        expect("the next id", until("it accepts changes", lambda: registry.register("old", '"long"').get("id")), 42)
        expect("the garbage is reported", "offset 1 of topic foreign" in registry.output.read_text(), True)
    print("a foreign topic is refused without compaction, then read, then taken over")


def forward_securely(node):
    folder = node.scratch
    (folder / "passwords").write_text("alice: secret,admin\nbob: secret,guest\n")
    module = "org.eclipse.jetty.jaas.spi.PropertyFileLoginModule"
    (folder / "jaas.conf").write_text(f'Props {{ {module} required file="{folder / "passwords"}"; }};')
    (folder / "a.avsc").write_text('"int"')
    basic = {"authentication.method": "BASIC", "authentication.realm": "Props", "authentication.roles": "admin"}
    common = pem("node") | basic | {"kafkastore.topic": "secured", "schema.registry.group.id": "secured"}
    options = f"-Djava.security.auth.login.config={folder / 'jaas.conf'}"
    with ExitStack() as running:
        for is_eligible in ("true", "false"):
            url = f"https://localhost:{free_ports(1)}"
            own = {"listeners": url, "leader.eligibility": is_eligible}
            running.enter_context(Registry(node, f"secured-{is_eligible}", common | own, SCHEMA_REGISTRY_OPTS=options))
        command = [node.klamm, "schemas", "register", "--url", url, "--ca-file", CA, "s", folder / "a.avsc"]
        for user, expected in [("alice:wrong", "Unauthorized"), ("bob:secret", "Unauthorized"), ("alice:secret", "id 1")]:
            done = subprocess.run(command, env=os.environ | {"KLAMM_SCHEMA_REGISTRY_USER": user}, capture_output=True, text=True)
            expect(f"{user}: {done}", expected in done.stdout + done.stderr, True)
    print("a change is forwarded over TLS with the credentials of its user")


def limit_and_audit_users(node):
    passwords = node.scratch / "users"
    passwords.write_text("admin=first\nreader=first\n")
    keys = {"klamm.rest.password.file": passwords, "klamm.rest.readonly.users": "reader"}
    with Registry(node, "audited", keys | {"kafkastore.topic": "audited", "schema.registry.group.id": "audited"}) as registry:

        def run(user, command, schema):
            (node.scratch / "n.avsc").write_text(schema)
            words = [node.klamm, "schemas", command, "--url", registry.url, "s", node.scratch / "n.avsc"]
            done = subprocess.run(words, env=os.environ | {"KLAMM_SCHEMA_REGISTRY_USER": user}, capture_output=True, text=True)
            return done.stdout + done.stderr

        expect("a change", "id 1" in run("admin:first", "register", '"int"'), True)
        expect("a known version", "id 1" in run("reader:first", "register", '"int"'), True)
        expect("a check", "accepts" in run("reader:first", "check", '"long"'), True)
        expect("a reader's change", "may only read" in run("reader:first", "register", '"long"'), True)
        for line in ('"admin" from .* was made: register version 1 of "s"', '"reader" from .* was refused'):
            until(line, lambda it=line: re.search(it, registry.output.read_text()))
        passwords.write_text("admin=second\n")
        until("the new password works", lambda: "accepts" in run("admin:second", "check", '"long"'))
        passwords.write_text("")
        until("the file is refused", lambda: "Unauthorized" in run("admin:first", "check", '"long"') and "users remain" in registry.output.read_text())
        expect("the previous user", "accepts" in run("admin:second", "check", '"long"'), True)
    print("changes are logged, a read-only user makes none, and an empty password file locks nobody out")


def restore(klamm, scratch, is_overtaken):
    """The broker returns to a copy. Its log may then grow past the position of a paused instance."""
    level = {"schema.compatibility.level": "none"}
    with Node(klamm, scratch, ["klamm"]) as node, Registry(node, "witness", level) as witness, ExitStack() as running:
        broker, data, copy = node.processes[1], node.folders[1] / "data", scratch / "copy"
        witness.register("s", fixed(1))
        broker.stop()
        subprocess.run(["cp", "-a", data, copy], check=True)
        broker.start()
        lost = until("a schema is registered", lambda: witness.register("s", fixed(2)).get("id"))
        if is_overtaken:
            witness.child.send_signal(signal.SIGSTOP)
        broker.stop()
        shutil.rmtree(data)
        copy.rename(data)
        broker.start()
        if is_overtaken:
            other = running.enter_context(Registry(node, "other", level))
            for size in range(3, 9):
                until("it is registered", lambda it=size: other.register("t", fixed(it)).get("id"))
            witness.child.send_signal(signal.SIGCONT)
        until("the loss is reported", lambda: "has lost records" in witness.output.read_text())
        expect("the last copy", witness.request("GET", f"/schemas/ids/{lost}")["schema"], fixed(2))
        expect("a change", witness.register("s", fixed(9))["error_code"], 50001)
    print(f"a restored topic is noticed{', although it has grown since' if is_overtaken else ''}")


class DistantNode(Node):
    """Its clients are told to connect through a link."""

    def properties(self, node):
        self.link = Link(self.port(node, "PLAINTEXT"), 0, 1e9)
        return super().properties(node) | {"advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.link.port}"}


def use_a_slow_link(klamm, scratch):
    settings = {"schema.compatibility.level": "none", "kafkastore.timeout.ms": 8000}
    with DistantNode(klamm, scratch, ["klamm"]) as node, Registry(node, "a", settings) as a, Registry(node, "b", settings) as b:
        writer = writer_among([a, b])
        node.link.round_trip_seconds = 0.2
        # More changes than fit into the timeout. None may be cut off, since that loses the claim.
        with ThreadPoolExecutor(60) as pool:
            responses = list(pool.map(lambda size: writer.register("load", fixed(size)), range(60)))
        expect("the outcomes", {it.get("message") for it in responses}, {None, "The change was not made: earlier ones take too long"})
        expect("the versions", len(writer.request("GET", "/subjects/load/versions")), sum("id" in it for it in responses))

        # The follower needs longer for this record than it waits for the end offset.
        follower = b if writer is a else a
        large = json.dumps({"type": "fixed", "name": "F", "size": 1, "doc": "x" * 600_000})
        writer.register("large", fixed(1))
        node.link.bytes_per_second = 400_000
        expect("the version", writer.register("large", large)["version"], 2)
        expect("the follower's versions", follower.request("GET", "/subjects/large/versions"), [1, 2])
    print("over a slow link, excess changes are refused before they begin, and reads are current")


def check(klamm, scratch, count):
    restore(klamm, scratch / "restored", is_overtaken=False)
    restore(klamm, scratch / "overtaken", is_overtaken=True)
    use_a_slow_link(klamm, scratch / "distant")
    with Node(klamm, scratch, ["klamm"]) as node:
        forward_securely(node)
        limit_and_audit_users(node)
        export_everything(node)
        take_over(node)
        resume_a_former_writer(node)
        survive_faults(node, int(count))
