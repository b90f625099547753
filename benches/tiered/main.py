"""Measures tiered storage, for `cargo xtask bench tiered`.

Arguments: KLAMM SCRATCH (klamm|kafka) SCENARIO RECORDS SECONDS. `kafka` selects the reference: rclone for `s3`, and none for
`live` and `idle`. Each scenario derives its size from RECORDS. Prints the figures as a JSON object.

At the full size:
- `directory` writes 1 GB in segments of 128 MB and tiers it afterwards, so the upload excludes the produce.
- `s3` reads such segments from SeaweedFS, through a proxy that delays each request.
- `restart` has 100 partitions with 10,000 remote segments each. Kafka may use a heap of 4 GB.
- `live` sends 2,000 records per second for 5 s beside each kind of work, which covers 100 partitions of 10 MB.
"""

import json
import mmap
import os
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/compat/tiering"))

from measured_node import MIB, RECORD_BYTES, Setup
from measuring import Figures, cpu_seconds
from process import Process
from waiting import Failure, expect

LOAD = Path(__file__).resolve().parent.parent / "load/run"
READERS = 100
WARM_UP_SECONDS = 1


def settle(size: int) -> None:
    """Empties the device's queue, and touches free memory for `size` bytes of page cache; see `touch_free_memory` of xtask."""
    os.sync()
    mmap.mmap(-1, 2 * size, flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()


def directory(setup: Setup) -> Figures:
    """Two topics of half the size warm the broker up."""
    with setup.on_directory() as node:

        def cycle(topic: str, records: int) -> Figures:
            node.fill(topic, records, segment_bytes=records * RECORD_BYTES // 8)
            settle(records * RECORD_BYTES)
            node.reset_peak_memory()
            before = cpu_seconds([node.process])
            node.tier([topic])
            uploaded = cpu_seconds([node.process])
            count = node.first_local_offset(topic)
            settle(count * RECORD_BYTES)
            read_s = node.read(topic, count)
            gigabytes = count * RECORD_BYTES / 1e9
            return {
                "upload_cpu_s_per_gb": (uploaded - before) / gigabytes,
                "read_cpu_s_per_gb": (cpu_seconds([node.process]) - uploaded) / gigabytes,
                "read_mb_per_s": gigabytes * 1000 / read_s,
                "peak_mib": node.peak_memory_mib(),
            }

        for topic in ("first", "second"):
            cycle(topic, setup.records // 2)
        return cycle("measured", setup.records)


def live(setup: Setup) -> Figures:
    """The latency comes from `benches/load`, because Klamm's tools round it to milliseconds."""
    seconds, topics = max(setup.seconds // 3, 1), [f"cold-{it}" for it in range(READERS)]
    records = max(setup.records // READERS, 3 * MIB // 2 // RECORD_BYTES)
    with setup.on_directory() as node:

        def beside(work: Callable[[], object]) -> tuple[float, float]:
            """The p99, and the percentage of its time that `work` has taken."""
            os.sync()
            written = node.local_bytes("live")
            options = ["--bootstrap", node.servers[1], "--topic", "live", "--seconds", seconds, "--warm-up", WARM_UP_SECONDS]
            with Process(setup.scratch, "latency", [LOAD, "latency", *options]) as load:
                node.until("live traffic flows", lambda: load.check() or node.local_bytes("live") > written)
                time.sleep(WARM_UP_SECONDS)
                started = time.monotonic()
                work()
                percent = min((time.monotonic() - started) / seconds, 1) * 100
                expect(f"the exit code of the load: {load.last_words()}", load.wait(seconds + 60), 0)
            figures = json.loads(load.output.read_text().splitlines()[-1])
            expect("lost records", figures["lost"], 0)
            return figures["p99_ms"], percent

        def read_all() -> None:
            """The readers yield the CPU, as if they had machines of their own."""
            counts = {it: node.first_local_offset(it) for it in topics}
            with ExitStack() as stack:
                commands = {it: ["nice", "-n", 19, *node.reader(it, count)] for it, count in counts.items()}
                for reader in [stack.enter_context(Process(setup.scratch, *it)) for it in commands.items()]:
                    expect(f"the exit code of {reader.name}", reader.wait(300), 0)
                    node.expect_read(reader.output.read_text(), counts[reader.name])

        node.create_topic_with("live", 1, {})
        for topic in topics:
            node.fill(topic, records, segment_bytes=records * RECORD_BYTES * 3 // 10)
        node.read(topics[0], 1)
        before_ms, _ = beside(lambda: None)
        uploads_ms, uploads_percent = beside(lambda: node.tier(topics))
        # One pass follows the other. This precedes the readers: a start removes their cached gigabyte, which stalls a virtual machine.
        node.restart_with({"klamm.scrub.interval.ms": 1000})
        scrubbing_ms, _ = beside(lambda: None)
        node.until("a pass has ended", lambda: "scrubbed log directory" in node.log())
        node.restart_with({"klamm.scrub.interval.ms": 0})
        after_ms, _ = beside(lambda: None)
        readers_ms, readers_percent = beside(read_all)
    alone_ms = (before_ms + after_ms) / 2
    return {
        "p99_ms": alone_ms,
        "uploads_ratio": uploads_ms / alone_ms,
        "uploads_percent": uploads_percent,
        "readers_ratio": readers_ms / alone_ms,
        "readers_percent": readers_percent,
        "scrubbing_ratio": scrubbing_ms / alone_ms,
    }


SCENARIOS: dict[str, Callable[[Setup], Figures]] = {it.__name__: it for it in (directory, live)}


def main() -> None:
    klamm, scratch, server, scenario, records, seconds = sys.argv[1:]
    if server == "kafka" and scenario in ("live", "idle"):
        raise Failure(f"{scenario} has no reference")
    setup = Setup(klamm, Path(scratch).resolve(), server == "kafka", int(records), int(seconds))
    print(json.dumps(SCENARIOS[scenario](setup)))


if __name__ == "__main__":
    main()
