"""Runs source and sink tasks through the REST API: main.py KLAMM SCRATCH

Kafka's worker runs the same cases, the results are compared, and the two workers continue from
each other's offsets file.
"""

import sys
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import sinks
import sources
from case import Case
from cluster import Cluster
from connect_worker import Worker
from waiting import Failure

Check = Callable[[Case], None]

SOURCES = [sources.lines_and_offsets, sources.created_topics]
AT_LEAST_ONCE = [
    *SOURCES,
    sources.own_offsets_topic,
    sources.skipped_large_record,
    sinks.group_offsets,
    sinks.dead_letters,
    sinks.matched_topics,
]
EXACTLY_ONCE = [*SOURCES, sources.interval_transactions, sources.records_for_offsets_topic]
# Kafka's worker behaves differently in these cases.
ONLY_KLAMM = [
    sources.moved_offsets,
    sources.replaced_file,
    sources.rejected_large_record,
    sources.invalid_topic,
    sources.source_pipe,
    sources.provided_file_name,
    sinks.invalid_record,
    sinks.rejected_dead_letter,
    sinks.incomplete_line,
    sinks.blocked_pipe,
]
# Kafka 4.3.1 times out when it resets an exactly-once connector that has its own offsets topic.
ONLY_KLAMM_EXACTLY_ONCE = [
    sources.own_offsets_topic,
    sources.rejected_large_record,
    sources.restarts_under_load,
    sources.transaction_timeouts,
]
SETTINGS = {
    "offset.flush.interval.ms": 200,
    "consumer.heartbeat.interval.ms": 200,
    "config.providers": "file",
    "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
}


def main() -> None:
    klamm, scratch = sys.argv[1], Path(sys.argv[2]).resolve()
    results = []
    for program in [klamm, None]:
        folder = scratch / ("klamm" if program else "kafka")
        folder.mkdir(parents=True)
        plain = AT_LEAST_ONCE + (ONLY_KLAMM if program else [])
        exact = EXACTLY_ONCE + (ONLY_KLAMM_EXACTLY_ONCE if program else [])
        with Cluster(klamm, folder, 1) as cluster, ThreadPoolExecutor() as pool:
            standalone = pool.submit(offsets_file, [klamm, program, klamm], cluster, folder)
            exactly_once = pool.submit(run_cases, program, cluster, folder / "enabled", exact)
            results.append(run_cases(program, cluster, folder / "disabled", plain) | exactly_once.result())
            standalone.result()
    for name, expected in results[-1].items():
        for ours, kafkas in zip(results[0][name], expected, strict=True):
            if ours != kafkas:
                raise Failure(f"{name}:\nKlamm: {ours}\nKafka: {kafkas}")
    print(f"{len(results[0])} cases passed, {len(results[-1])} of them as in Kafka")


def run_cases(program: str | None, cluster: Cluster, folder: Path, checks: Sequence[Check]) -> dict[str, list[str]]:
    """Runs the cases on one worker, whose `exactly.once.source.support` is the name of the folder."""
    folder.mkdir()
    mode = {"group.id": folder.name, "exactly.once.source.support": folder.name}
    with Worker(program, folder, "worker", {**cluster.application_properties(), **SETTINGS, **mode}) as worker:

        def run(check: Check) -> tuple[str, list[str]]:
            case = Case(f"{folder.name}-{check.__name__}", cluster, worker, folder)
            check(case)
            return case.name, case.observations

        worker.wait_until_healthy()
        with ThreadPoolExecutor(len(checks)) as pool:
            return dict(pool.map(run, checks))


def offsets_file(programs: Sequence[str | None], cluster: Cluster, folder: Path) -> None:
    """Each standalone worker continues where the previous one has committed at its shutdown."""
    properties = {**cluster.application_properties(), "offset.flush.interval.ms": 3_600_000}
    lines = []
    for program in programs:
        lines.append(f"line {len(lines)}")
        with Worker(program, folder, "standalone", properties, standalone=[]) as worker:
            for name in ("first", "second"):
                case = Case(name, cluster, worker, folder)
                case.append(lines[-1] + "\n")
                case.source({})
                case.wait("values", lambda case=case: [record.value for record in case.read()], lines)
            if len(lines) == 1:
                sinks.commit_at_pause(Case("paused", cluster, worker, folder))
            worker.stop()


if __name__ == "__main__":
    main()
