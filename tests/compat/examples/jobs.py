"""Watches the workers of examples/jobs: jobs.py BOOTSTRAP

All ten workers must take part, and each job must have exactly the deliveries that the README says.
Needs `klamm` in the PATH, and what the example needs.
"""

import re
import sys
from collections import defaultdict
from pathlib import Path

from program import BUILD_SECONDS_MAX, Program

RUN = Path(__file__).parents[3] / "examples/jobs/run"
WORKER_COUNT = 10
JOB_COUNT = 300
# Maven ends the first build without a line feed, so a result may follow other text.
RESULT = re.compile(r"((?:java|rust)-\d): job (\d+), delivery (\d+): (\w+)")


def read(lines):
    """The workers that have reported, and the deliveries of each job."""
    workers, deliveries = set(), defaultdict(list)
    for found in filter(None, map(RESULT.search, lines)):
        worker, job, delivery, result = found.groups()
        workers.add(worker)
        deliveries[int(job)].append((int(delivery), result))
    return workers, deliveries


def expected(job):
    if job % 25 == 0:
        return [(1, "rejected")]
    return [(1, "failed"), (2, "done")] if job % 7 == 0 else [(1, "done")]


def main(bootstrap):
    jobs = range(1, JOB_COUNT + 1)

    def is_done(lines):
        workers, deliveries = read(lines)
        are_finished = all(len(deliveries[job]) >= len(expected(job)) for job in jobs)
        return len(workers) == WORKER_COUNT and are_finished

    with Program(RUN, BOOTSTRAP_SERVERS=bootstrap) as queue:
        queue.until_line(": job ", BUILD_SECONDS_MAX)
        queue.until(is_done, 120)
        _, deliveries = read(queue.lines)
        queue.interrupt()
    wrong = {job: deliveries[job] for job in jobs if deliveries[job] != expected(job)}
    assert not wrong, wrong
    print(f"jobs: {WORKER_COUNT} workers have finished {JOB_COUNT} jobs")


main(*sys.argv[1:])
