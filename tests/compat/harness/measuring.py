"""For the benchmarks: the options of a measured JVM, and the CPU time and memory of processes and their children."""

import os
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from postgres import children
from process import Process

Figures = dict[str, float]

RUNS_MIN, RUNS_MAX = 3, 6
# Kafka's default, which a single Klamm node needs in order to omit fsync too.
WITHOUT_FSYNC = {"log.flush.interval.messages": 2**63 - 1}
KAFKA_COLLECTOR = (
    "-XX:-UseSerialGC -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent"
)


def java_variables(heap: str = "-Xms1G -Xmx1G") -> dict[str, str]:
    """Returns the variables that give a JVM the garbage collector of Kafka's start scripts, and by default a broker's heap.

    The harness's own defaults save memory instead: they select the serial collector and turn the optimizing compiler off.
    """
    return {"KAFKA_HEAP_OPTS": heap, "KAFKA_OPTS": KAFKA_COLLECTOR}


def steady(processes: Sequence[Process], count: int, work: Callable[[], Figures]) -> Figures:
    """Repeats `work` until the CPU time falls by less than a tenth, and returns the figures of the last run."""
    runs: list[Figures] = []
    while len(runs) < RUNS_MIN or (len(runs) < RUNS_MAX and runs[-1]["cpu_us"] < 0.9 * runs[-2]["cpu_us"]):
        cpu_before, started = cpu_seconds(processes), time.monotonic()
        figures = work()
        cpu_us = (cpu_seconds(processes) - cpu_before) * 1e6 / count
        runs.append({"cpu_us": cpu_us, "per_s": count / (time.monotonic() - started), **figures})
    return {**runs[-1], "resident_mib": resident_mib(processes)}


def cpu_seconds(processes: Sequence[Process]) -> float:
    return sum(int(fields[11]) + int(fields[12]) for fields in _statistics(processes)) / os.sysconf("SC_CLK_TCK")


def resident_mib(processes: Sequence[Process]) -> float:
    return sum(int(fields[21]) for fields in _statistics(processes)) * os.sysconf("SC_PAGE_SIZE") / 2**20


def _statistics(processes: Sequence[Process]) -> list[list[str]]:
    """The fields of each /proc/PID/stat after the name."""
    pids = [pid for process in processes for pid in (process.child.pid, *children(process.child.pid))]
    return [Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in pids]
