"""Prints the size of the image and the times to start and stop, beside their targets. A missed target is no failure."""

import os
import select
import signal
import statistics
import time
from collections.abc import Sequence

from compose_files import CLUSTER, FOLDER, create_topic, expect_clean_exits, produce, start, wait_until_healthy
from containers import Container, Engine, Mount, Spec
from containers.container import SECONDS_MAX
from containers.machine import run
from waiting import expect, until

NODE_ROUNDS, CLUSTER_ROUNDS = 15, 5
LAYER_COMPRESSIONS = {"gzip": 6, "zstd": 19}


def measure(engine: Engine) -> None:
    # Otherwise the nodes' fsyncs would wait for the files of the new image.
    os.sync()
    print(f"{'':44}{'median':>8}{'max':>8}{'target':>8}")
    measure_node(engine)
    measure_cluster(engine)
    measure_sizes(engine)


def measure_node(engine: Engine) -> None:
    first_starts, restarts, stops = [], [], []
    for index in range(NODE_ROUNDS):
        node = engine.create(Spec("kafka", mounts=[Mount(engine.volume(f"data-{index}"), "/var/lib/kafka/data")]))
        first_starts.append(start_ms(node))
        node.exec("kafka-console-producer", "--bootstrap-server", "localhost:9092", "--topic", "orders", input="record\n")
        stops.append(stop_ms([node]))
        restarts.append(start_ms(node))
        expect("the shutdown was clean", "clean_stop=true" in node.logs(), True)
        node.remove()
    report("ready with an empty volume, ms", first_starts, 100)
    report("ready after a restart, ms", restarts, 100)
    report("SIGTERM to one node, ms", stops, 1000)


def measure_cluster(engine: Engine) -> None:
    project = start(engine, FOLDER / "three-nodes.yaml")
    create_topic(engine, "kafka-1:9092")
    stops = []
    for _ in range(CLUSTER_ROUNDS):
        wait_until_healthy(project.up())
        produce(CLUSTER, "record")
        stops.append(stop_ms(list(project.containers.values())))
    report("SIGTERM to three nodes at once, ms", stops, 5000)


def measure_sizes(engine: Engine) -> None:
    archive = engine.folder / "image.tar.zst"
    run("zstd", "-19", "-T0", "-o", archive, engine.image.archive)
    report("archive for docker load, zstd -19, MB", [archive.stat().st_size / 1e6], 20)
    for name, level in LAYER_COMPRESSIONS.items():
        layout = engine.folder / name
        options = ["--disable-compression=false", f"--compression-format={name}", f"--compression-level={level}"]
        engine.image.export(layout, *options)
        size = sum(blob.stat().st_size for blob in layout.glob("blobs/*/*"))
        report(f"pushed by buildah, {name} level {level}, MB", [size / 1e6], 20)
    print(f"{'uncompressed, MB':44}{engine.image.archive.stat().st_size / 1e6:8.1f}")


def start_ms(node: Container) -> float:
    """The time from the start of the sandbox until the node reports that it serves clients."""
    node.start()
    until("the node is ready", lambda: " is ready: " in node.logs(), SECONDS_MAX, poll_seconds=0.001)
    return (time.monotonic() - node.started) * 1000


def stop_ms(nodes: Sequence[Container]) -> float:
    # `wait` polls with a backoff, which would add up to 50 ms.
    exits = [os.pidfd_open(node.pid) for node in nodes]
    started = time.monotonic()
    for node in nodes:
        node.signal(signal.SIGTERM)
    for descriptor in exits:
        select.select([descriptor], [], [], SECONDS_MAX)
        os.close(descriptor)
    elapsed = time.monotonic() - started
    expect_clean_exits({node.spec.name: node.wait() for node in nodes})
    return elapsed * 1000


def report(name: str, values: Sequence[float], target: int) -> None:
    median, worst = statistics.median(values), max(values)
    verdict = "met" if worst <= target else "met by the median" if median <= target else "MISSED"
    print(f"{name:44}{median:8.1f}{worst:8.1f}{target:8}  {verdict}")
