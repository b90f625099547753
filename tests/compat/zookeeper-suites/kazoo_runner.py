"""Runs the tests in kazoo's package with pytest. worker.py describes the input and the output."""

import os
import sys
from pathlib import Path

import kazoo
import pytest
from kazoo.testing import KazooTestHarness

TESTS = Path(kazoo.__file__).parent / "tests"
OPTIONS = ["--quiet", "--capture=no", "--assert=plain", "--tb=short", "-p", "no:cacheprovider", f"--rootdir={TESTS}"]
OUTPUT = os.fdopen(os.dup(1), "w", buffering=1)


class Reporter:
    def __init__(self) -> None:
        self.with_server: set[str] = set()

    def pytest_itemcollected(self, item: pytest.Function) -> None:
        if item.config.option.collectonly:
            send("found", item.nodeid)
        if item.cls and issubclass(item.cls, KazooTestHarness):
            self.with_server.add(item.nodeid)

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:
            sys.exit(report.longreprtext)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed:
            send(report.outcome, report.nodeid, report.longreprtext.splitlines()[-1])
        elif report.when == "call":
            send("passed" if report.nodeid in self.with_server else "serverless", report.nodeid)


def send(outcome: str, node_id: str, message: str = "") -> None:
    """A group is a module, so that few ensembles start at once."""
    print(outcome, node_id.replace(".py::", "#"), message, file=OUTPUT)


if __name__ == "__main__":
    os.dup2(2, 1)
    for line in sys.stdin:
        command, *words = line.split()
        if command == "list":
            arguments = ["--collect-only", *(str(path) for word in words for path in TESTS.glob(f"{word}.py"))]
        else:
            arguments = [str(TESTS / word.replace("#", ".py::")) for word in words]
        if arguments != ["--collect-only"]:
            pytest.main(OPTIONS + arguments, [Reporter()])
        print("end", file=OUTPUT)
