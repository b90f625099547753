"""The common part of the workloads: threads that run until the results are compared."""

import threading
import traceback
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Hashable, Iterable

from confluent_kafka import Producer

from machines import Cluster
from waiting import SECONDS_MAX, Failure, NotYet, expect, until


class Loop:
    """Repeats a step in a thread, and keeps the first error."""

    def __init__(self, step: Callable[[], None], interval_seconds: float) -> None:
        self.step, self.interval_seconds = step, interval_seconds
        self.error: str | None = None
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def check(self) -> None:
        if self.error:
            raise Failure(self.error)

    def stop(self) -> None:
        self.is_over.set()
        self.thread.join(SECONDS_MAX)
        self.check()
        expect("a thread is still running", self.thread.is_alive(), False)

    def _run(self) -> None:
        try:
            while not self.is_over.wait(self.interval_seconds):
                self.step()
        except Exception:
            self.error = traceback.format_exc()


class Workload(ABC):
    """A subclass starts its clients when it is created."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.name = type(self).__name__
        self.loops: list[Loop] = []

    @abstractmethod
    def progress(self) -> dict[str, int]:
        """Returns counters that keep rising while the workload is well."""

    @abstractmethod
    def compare(self) -> str:
        """Stops the input, compares the output with it, and returns a summary."""

    def repeat(self, step: Callable[[], None], interval_seconds: float) -> Loop:
        self.loops.append(Loop(step, interval_seconds))
        return self.loops[-1]

    def check(self) -> None:
        for loop in self.loops:
            loop.check()

    def until(self, what: str, is_true: Callable[[], object]) -> None:
        until(f"{self.name}: {what}", lambda: self.check() or is_true(), poll_seconds=0.5)

    def wait_for_progress(self, before: dict[str, int]) -> None:
        def has_progressed() -> bool:
            if stalled := {name: count for name, count in self.progress().items() if count <= before[name]}:
                raise NotYet(f"these counters do not rise: {stalled}")
            return True

        self.until("there is progress", has_progressed)

    def settings(self, **others: object) -> dict[str, object]:
        """Returns the settings of a client. An underscore in a name stands for a dot."""
        return self.cluster.librdkafka_settings() | {name.replace("_", "."): value for name, value in others.items()}

    def producer(self) -> Producer:
        return Producer(self.settings(enable_idempotence=True))


def send(producer: Producer, topic: str, values: Iterable[bytes]) -> None:
    """Returns when all records are acknowledged."""
    errors = []
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: error and errors.append(str(error)))
    expect(f"the unsent records of {topic}, and the errors", (producer.flush(SECONDS_MAX), errors), (0, []))


def expect_same(what: str, found: Iterable[Hashable], expected: Iterable[Hashable]) -> None:
    """Compares two collections in any order. A duplicate is a difference."""
    found_counts, expected_counts = Counter(found), Counter(expected)
    missing, surplus = expected_counts - found_counts, found_counts - expected_counts
    if missing or surplus:
        raise Failure(
            f"{what}: {missing.total()} of {expected_counts.total()} are missing, such as {list(missing)[:5]}, "
            f"and {surplus.total()} are too many, such as {list(surplus)[:5]}"
        )
