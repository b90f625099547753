"""A growing file of numbered lines, which exactly-once sources copy to a topic each."""

import threading
from pathlib import Path

from topics import read
from waiting import Failure, until
from workers import Workers

EXACTLY_ONCE = {"exactly.once.source.support": "enabled"}
LINES_PER_WRITE = 5
WRITE_INTERVAL_SECONDS = 0.1


class Load:
    """Appends lines during its block. A source has the name of its topic."""

    def __init__(self, workers: Workers, source_count: int) -> None:
        self.workers = workers
        self.file = workers.scratch / f"{workers.group}.txt"
        self.sources = [f"{workers.group}{index}" for index in range(source_count)]
        self.line_count = 0
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._write)

    def __enter__(self) -> "Load":
        self.file.touch()
        for source in self.sources:
            self.workers.cluster.create_topic(source, 1)
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()

    def put_sources(self, batch_size: int = 2000) -> None:
        for source in self.sources:
            config = {"connector.class": "FileStreamSource", "file": self.file, "topic": source}
            # A transaction is open most of the time, so a new owner has one to abort.
            boundary = {"transaction.boundary": "interval", "transaction.boundary.interval.ms": 300}
            self.workers.put(source, config | boundary | {"batch.size": batch_size})

    def put_sink(self, source: str) -> None:
        config = {"connector.class": "FileStreamSink", "file": self._copy(source), "topics": source}
        self.workers.put(f"{source}-sink", config | {"consumer.override.isolation.level": "read_committed"})

    def verify(self) -> None:
        """Waits until all topics and sinks have the lines written so far, each once and in order."""
        count = self.line_count
        for source in self.sources:
            self._verify(source, count)

    def _verify(self, source: str, count: int) -> None:
        def is_complete(name: str, lines: list[str]) -> bool:
            for number, line in enumerate(lines):
                if line != str(number):
                    raise Failure(f"line {number} of {name} is {line!r}")
            return len(lines) >= count

        def topic_lines() -> list[str]:
            return [record.value for record in read(self.workers.cluster.bootstrap, source)]

        until(f"{source} has {count} lines", lambda: is_complete(source, topic_lines()))
        if f"{source}-sink" in self.workers.connectors:
            copy = self._copy(source)
            until(f"{copy} has {count} lines", lambda: is_complete(copy.name, copy.read_text().split("\n")[:-1]))

    def _copy(self, source: str) -> Path:
        return self.workers.scratch / f"{source}.copy"

    def _write(self) -> None:
        with open(self.file, "a", buffering=1) as file:
            while not self._stopped.wait(WRITE_INTERVAL_SECONDS):
                file.write("".join(f"{self.line_count + index}\n" for index in range(LINES_PER_WRITE)))
                self.line_count += LINES_PER_WRITE
