"""Scaling with Helm's commands alone. Helm works on a real API server, whose pods run in the model."""

import re

import api_server
from containers.pod import Object
from control_plane import ControlPlane
from load import TOPIC, Load
from release import BOOTSTRAP, Release, expect_failure, metadata
from security import AWKWARD, USERS, issue_certificate, login
from waiting import expect, until

# The balancer then fills a new broker within seconds, but does not heal during the test's short outages.
CONFIG = {"klamm.balancer.failure.threshold.ms": 15000, "offsets.topic.num.partitions": 3}


def up_and_down(release: Release) -> None:
    """A secured cluster grows, twice refuses to shrink, shrinks, grows again on a kept volume, and is rolled back."""
    security = {"ssl.ca.pem": issue_certificate(release)["ca.crt"]} | login("SCRAM-SHA-512", "admin", AWKWARD)
    release.set_secret("users", USERS)
    values = {
        "config": CONFIG,
        # Only broker 3 is in another rack, so a scale-down is refused after broker 4 has been drained.
        "rack": {"names": ["east", "east", "east", "west"]},
        "tls": {"existingSecret": "tls"},
        "sasl": {"existingSecret": "users"},
        "authorization": {"enabled": True, "superUsers": ["User:admin"]},
    }
    with api_server.started(release.folder / "api-server") as server:
        cluster = checked_control_plane(release, server, security)
        cluster.upgrade(values | {"brokers": {"replicas": 4}})
        release.tool("topics", f"--create --topic {TOPIC} --partitions 6")
        with Load(security=security) as load:
            cluster.upgrade(values | {"brokers": {"replicas": 5}})
            expect("the hooks of a scale-up", cluster.hooks, {})
            wait_until_filled(release, security)
            pods = dict(release.pods)

            release.tool("topics", "--create --topic wide --replication-factor 4")
            expect_failure("a topic has 4 replicas, but only 3 brokers would remain", cluster.upgrade, values)
            release.tool("topics", "--delete --topic wide")
            expect_failure("would span fewer racks", cluster.upgrade, values)
            expect("broker 4 was drained first", "Broker 4 has no replicas" in cluster.hooks["pre-upgrade"].container.logs(), True)
            cluster.reconcile()
            expect("the pods after the refusals", release.pods, pods)
            until("no broker is cordoned", lambda: not cordoned(release), 30)
            expect("orders to drain", "Order to drain" in release.tool("cluster balance", "--status"), False)

            values |= {"scaleDown": {"options": ["--allow-fewer-racks"]}}
            cluster.upgrade(values)
            expect("the remaining pods", list(release.pods.values()), list(pods.values())[:3])
            wait_until_registered(release, 3)
            load.wait_for_progress()

            cluster.upgrade(values | {"brokers": {"replicas": 4}})
            release.tool("topics", "--create --topic last --replica-assignment 3:0")
            cluster.helm("rollback", "kafka")
            wait_until_registered(release, 3)
            load.wait_for_progress()


def interrupted(release: Release) -> None:
    """A scale-down continues after Helm's timeout. Without a running broker, only a scale-down is blocked."""
    values = {"config": CONFIG}
    with api_server.started(release.folder / "api-server") as server:
        cluster = checked_control_plane(release, server, {})
        cluster.upgrade(values | {"brokers": {"replicas": 4}})
        release.tool("topics", f"--create --topic {TOPIC} --partitions 6")
        with Load():
            release.tool("cluster balance", "--pause")
            expect_failure("pre-upgrade", cluster.upgrade, values, "--timeout=3s")
            until("the Job continues to drain", lambda: cordoned(release) == [3], 60)
            first = cluster.hooks["pre-upgrade"]
            expect_failure("pre-upgrade", cluster.upgrade, values, "--timeout=3s")
            expect("the first Job's exit code, and the pods", (first.container.exit_code, len(release.pods)), (143, 4))
            release.tool("cluster balance", "--resume")
            cluster.upgrade(values)
            wait_until_registered(release, 3)

        # From here on no pod runs, because the model no longer follows the StatefulSet.
        release.stop()
        release.reconcile = lambda: True
        cluster.before_scaling = lambda count: None
        cluster.upgrade(values | {"logLevel": "debug"})
        expect("the hooks of an upgrade that keeps the brokers", cluster.hooks, {})
        cluster.helm("rollback", "kafka")
        expect("the hooks of a rollback", list(cluster.hooks), ["pre-rollback", "post-rollback"])
        cluster.upgrade(values | {"brokers": {"replicas": 4}})
        expect_failure("does not list its brokers", cluster.upgrade, values)


def checked_control_plane(release: Release, server: api_server.ApiServer, security: Object) -> ControlPlane:
    """Returns a control plane that fails if it has to remove a broker with replicas."""

    def check(count: int) -> None:
        if count < len(release.pods):
            expect("brokers with replicas when the pods are removed", brokers_with_replicas(security), set(range(count)))

    cluster = ControlPlane(release, server)
    cluster.before_scaling = check
    return cluster


def brokers_with_replicas(security: Object, topic: str | None = None) -> set[int]:
    topics = [found for name, found in metadata(BOOTSTRAP, security).topics.items() if topic in (None, name)]
    return {broker for found in topics for partition in found.partitions.values() for broker in partition.replicas}


def wait_until_filled(release: Release, security: Object) -> None:
    until("every broker has replicas", lambda: len(brokers_with_replicas(security, TOPIC)) == len(release.pods), 120, poll_seconds=1)
    until("the moves end", lambda: "No partition reassignments" in release.tool("reassign-partitions", "--list"), 120)


def wait_until_registered(release: Release, count: int) -> None:
    """The tool asks a broker, whose metadata may be a moment older than the controller's."""

    def registered() -> int:
        return release.tool("cluster list-endpoints", "--include-fenced-brokers").count("kafka-klamm-broker-")

    until(f"{count} brokers are registered", lambda: registered() == count == len(release.pods), 30)


def cordoned(release: Release) -> list[int]:
    brokers = re.split(r"configs for broker (?=\d)", release.tool("configs", "--describe --entity-type brokers"))[1:]
    return [int(text.split()[0]) for text in brokers if "cordoned.log.dirs=*" in text]
