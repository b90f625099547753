"""A large cluster, a slow link and a small memory limit."""

from containers.machine import run
from containers.pod import Pod
from lifecycle import check_isr_before_updates, voters
from load import TOPIC, Load
from release import SINGLE_NODE, Release, metadata
from waiting import expect


def twelve_brokers(release: Release) -> None:
    hosts = [f"kafka-{each}.example" for each in range(12)]
    values = {"brokers": {"replicas": 12}, "external": {"enabled": True, "type": "NodePort", "hosts": hosts}}
    # With so many partitions, each record is a batch of its own. A higher rate saturates twelve unoptimized brokers on two cores.
    update_under_load(release, values, 3000, records_per_second=50)
    brokers = metadata(f"{release.broker(11).host.address}:9095").brokers.values()
    expect("addresses", sorted((each.id, each.host, each.port) for each in brokers), [(n, hosts[n], 30091 + n) for n in range(12)])
    expect("voters", voters(release), [0, 1, 2])
    release.stop()


def slow_link(release: Release) -> None:
    def limit_bandwidth(pod: Pod) -> None:
        run("nsenter", f"--net={pod.host.namespace}", *"tc qdisc add dev eth0 root tbf rate 4mbit burst 8kb latency 500ms".split())

    release.before_start = limit_bandwidth
    update_under_load(release, {"brokers": {"replicas": 4}}, 60, records_per_second=1000)
    release.stop()


def small_memory(release: Release) -> None:
    """The cleaner's buffer follows the limit, unless `config` sets it."""
    key, memory = "log.cleaner.dedupe.buffer.size", {"memory": "64Mi"}
    values = SINGLE_NODE | {"brokers": {"replicas": 1, "resources": {"requests": memory, "limits": memory}}}
    for config, size in [({}, 8 << 20), ({key: 4 << 20}, 4 << 20)]:
        release.upgrade(values | {"config": config})
        expect(f"{key} is {size}", f" {key}={size} " in release.tool("configs", "--describe --all --broker 0"), True)


def update_under_load(release: Release, values: dict[str, object], partition_count: int, records_per_second: int) -> None:
    """Every pod must complete its controlled shutdown."""
    release.upgrade(values)
    release.tool("topics", f"--create --topic {TOPIC} --partitions {partition_count}")
    pods, updated = list(release.pods.values()), check_isr_before_updates(release)
    with Load(records_per_second=records_per_second):
        release.upgrade(values | {"image": {"tag": "next"}})
    expect("updated pods", updated, [pod.name for pod in reversed(pods)])
    for pod in pods:
        expect(f"warnings of {pod.name}", [line for line in pod.container.logs().splitlines() if "stop node:" in line], [])
