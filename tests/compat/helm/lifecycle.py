"""Installation, rolling update, scaling, lost volumes and reinstallation."""

import re
import shutil

from containers.machine import run
from containers.pod import Object, Pod
from load import TOPIC, Load
from release import SINGLE_NODE, Release, expect_failure, metadata, render
from rendering import find
from waiting import expect, until


def rolling_update(release: Release) -> None:
    release.zones = ["east", "north", "west"]
    values = {"rack": {"podLabel": "topology.kubernetes.io/zone"}}
    release.upgrade(values)
    cluster_id = metadata().cluster_id
    expect("racks", re.findall("east|north|west", release.tool("cluster list-endpoints")), release.zones)
    release.tool("topics", f"--create --topic {TOPIC} --partitions 6")
    updated = check_isr_before_updates(release)
    values |= {"config": {"log.retention.bytes": 10737418240}}
    with Load() as load:
        release.apply(render(values))
        hold_first_update(release, load)
        expect("pods updated while the first is out of the ISR", updated, ["kafka-klamm-broker-2"])
        release.wait_for_rollout()
        release.upgrade(values | {"brokers": {"replicas": 4}})
        expect("pods updated by the upgrade and the scaling", updated, [f"kafka-klamm-broker-{each}" for each in (2, 1, 0)])
        load.wait_for_progress()
        expect("cluster", (metadata().cluster_id, sorted(metadata().brokers)), (cluster_id, [0, 1, 2, 3]))
        release.tool("topics", "--create --topic last --replica-assignment 3:0")
        scale_down(release, values)
    expect("voters", voters(release), [0, 1, 2])
    expect("the new setting", "retention.bytes=10737418240" in release.tool("configs", f"--describe --all --topic {TOPIC}"), True)
    release.stop()


def scale_down(release: Release, values: Object) -> None:
    """Removes broker 3 as Argo CD does, which runs the hooks that `helm template` renders."""
    # The free space of this machine's disk is not under test.
    objects = render(values | {"scaleDown": {"jobs": "always", "options": ["--max-disk-use=100"]}})

    def run_hook(name: str) -> None:
        container = release.start_job(find(objects, "Job", name)).container
        expect(f"the exit code of {name}", (container.wait(), container.logs()), (0, container.logs()))

    run_hook("pre-upgrade")
    partitions = [partition for topic in metadata().topics.values() for partition in topic.partitions.values()]
    expect("replicas of broker 3 before its pod stops", [each.id for each in partitions if 3 in each.replicas], [])
    release.apply(objects)
    release.wait_for_rollout()
    run_hook("post-upgrade")
    until("broker 3 is unregistered", lambda: "broker-3" not in release.tool("cluster list-endpoints", "--include-fenced-brokers"), 30)


def hold_first_update(release: Release, load: Load) -> None:
    """Keeps the first replaced pod from fetching until the rollout has had the chance to continue without it."""

    def change_block(pod: Pod, action: str) -> None:
        run("nsenter", f"--net={pod.host.namespace}", "ip", "rule", action, "dport", pod.port("internal"), "prohibit")

    release.before_start = lambda pod: change_block(pod, "add")
    release.reconcile()
    load.wait_for_progress()
    release.reconcile()
    release.before_start = lambda pod: None
    pod = release.broker(2)
    pod.container.wait_until("serves clients", lambda: pod.get("metrics", "/ready")[0] == 200)
    probe = ["sh", "-c", r'printf "GET /caught-up HTTP/1.0\r\n\r\n" | nc localhost 9404']
    # The balancer creates its topic at its first survey, which may come before or after the update.
    lags = [f"not in the ISR of {TOPIC}-0 and 5 more", "not in the ISR of _klamm_balancer-0 and 6 more"]
    pod.container.wait_until("reports its lag", lambda: any(lag in pod.container.exec(*probe) for lag in lags))
    release.reconcile()
    change_block(pod, "delete")


def dedicated_controllers(release: Release) -> None:
    values = {"controllers": {"dedicated": True}, "brokers": {"replicas": 4}, "rack": {"names": ["east", "west"]}}
    release.upgrade(values)
    expect("racks", re.findall("east|west", release.tool("cluster list-endpoints")), ["east", "west"] * 2)
    release.tool("topics", f"--create --topic {TOPIC} --partitions 6")
    updated = check_isr_before_updates(release)
    values |= {"image": {"tag": "next"}}
    with Load() as load:
        release.upgrade(values)
        scale_down(release, values | {"brokers": {"replicas": 3}})
        expect("updated pods", len(updated), 7)
        load.wait_for_progress()
        release.stop()
        release.wait_for_rollout()
        load.wait_for_progress()
    expect("voters", voters(release), [1000, 1001, 1002])


def lost_volumes(release: Release) -> None:
    """Every node loses its volume in turn. The user id is arbitrary, as on OpenShift."""
    release.upgrade({"podSecurityContext": {"runAsUser": 1000650000, "runAsGroup": None, "fsGroup": 1000650000}})
    release.tool("topics", f"--create --topic {TOPIC} --partitions 6")
    with Load() as load:
        for pod in list(release.pods.values()):
            release.delete([pod])
            shutil.rmtree(release.claim(f"data-{pod.name}"))
            release.wait_for_rollout()
            load.wait_for_progress()
        release.stop()
        release.wait_for_rollout()


def repair(release: Release) -> None:
    """With OnDelete, only the deleted pod gets a change. The other pods follow in a later rolling update."""
    release.upgrade({})
    release.tool("topics", f"--create --topic {TOPIC} --partitions 6")
    updated = check_isr_before_updates(release)
    values = {"image": {"tag": "next"}}
    with Load():
        release.delete([release.broker(0)])
        release.upgrade(values | {"updateStrategy": "OnDelete"})
        expect("pods stopped during the repair", updated, [])
        release.upgrade(values)
    expect("updated pods", updated, ["kafka-klamm-broker-2", "kafka-klamm-broker-1"])


def reinstallation(release: Release) -> None:
    """A pod refuses what would endanger its volume, and the right values find the data again."""

    def refuses(message: str, values: dict[str, object]) -> None:
        expect_failure(message, release.upgrade, SINGLE_NODE | values)
        # The last pod may be milliseconds old, and without a handler its process 1 would ignore SIGTERM.
        for pod in release.pods.values():
            pod.container.kill()
        release.delete(release.pods.values())

    refuses("check podSecurityContext.fsGroup", {"podSecurityContext": {"fsGroup": None}})
    release.upgrade(SINGLE_NODE)
    release.tool("topics", f"--create --topic {TOPIC}")
    release.stop()
    refuses("with 1-combined-controllers, but", {"brokers": {"replicas": 3}, "controllers": {"replicas": 3}})
    refuses("the volume belongs to cluster", {"clusterId": "4L6g3nShT-eMCtK--X86sw"})
    refuses("lacks the label of rack.podLabel", {"rack": {"podLabel": "topology.kubernetes.io/zone"}})
    for external, host in [({"host": "kafka-{id}.example"}, "kafka-0.example"), ({"hosts": ["fd00::1"]}, "fd00::1")]:
        release.upgrade(SINGLE_NODE | {"external": {"enabled": True, "port": 443} | external})
        found = metadata(f"{release.broker(0).host.address}:9095")
        expect("topics and address", (TOPIC in found.topics, found.brokers[0].host, found.brokers[0].port), (True, host, 443))


def check_isr_before_updates(release: Release) -> list[str]:
    """Returns the list to which the names of replaced pods are added."""
    updated: list[str] = []

    def check(pod: Pod) -> None:
        brokers = [name for name in updated if "broker" in name]
        if brokers and "broker" in pod.name:
            # The metadata of another broker may be a moment older than that of the last replaced one.
            last = release.pods[brokers[-1]]
            partitions = metadata(f"{last.host.address}:9092").topics[TOPIC].partitions.values()
            expect(f"ISR sizes before {pod.name} stops", {len(each.isrs) for each in partitions}, {3})
        updated.append(pod.name)

    release.before_update = check
    return updated


def voters(release: Release) -> list[int]:
    rows = (line.split() for line in release.tool("metadata-quorum", "describe --replication").splitlines())
    return sorted(int(row[0]) for row in rows if row[-1] in ("Leader", "Follower"))
