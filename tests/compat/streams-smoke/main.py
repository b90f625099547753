"""The smoke test of Kafka Streams in a mixed group: main.py KLAMM SCRATCH CHECKER [VARIANT]...

CHECKER is the example `checker` of klamm-streams, which contains client.rs. Apache Kafka's driver
writes the input and verifies the results, while two Java and two Rust clients are killed and
restarted in turn. In a streams group, so are three nodes.
"""

import itertools
import sys
import time
from pathlib import Path

import java_streams
from clients import Clients
from cluster import Cluster
from streams_group import BROKER, STREAMS_PROTOCOL
from waiting import Failure, until

EXACTLY_ONCE = {"processing.guarantee": "exactly_once_v2"}
VARIANTS = {
    "exactly_once_v2": EXACTLY_ONCE,
    "at_least_once": {"processing.guarantee": "at_least_once"},
    "streams_group": EXACTLY_ONCE | STREAMS_PROTOCOL,
}
DAY_SECONDS = 24 * 3600
INPUT_SECONDS_MAX = 400
# The driver waits up to 10 minutes for open transactions, and up to 6 for the results.
DRIVER_SECONDS_MAX = 1000


def is_far_from_midnight():
    """The driver expects all its input in one daily window."""
    return time.time() % DAY_SECONDS < DAY_SECONDS - INPUT_SECONDS_MAX


def has_written_input(driver):
    if "INPUT-WRITTEN" in driver.output.read_text():
        return True
    driver.check()
    return False


def kill_in_turn(clients, driver, node_count):
    """Kills every client, and more until the input ends. Returns the kills during the input."""
    kills = 0
    for turn, victim in enumerate(itertools.cycle(clients.instances)):
        clients.await_commit(victim, lambda: has_written_input(driver))
        is_input_over = has_written_input(driver)
        if is_input_over and turn >= len(clients.instances):
            break
        kills += not is_input_over
        clients.crash(victim)
        if node_count > 1:
            node = turn % node_count + 1
            clients.cluster.kill(node)
            clients.await_commit(victim, lambda: has_written_input(driver))
            clients.cluster.start(node)
    return kills


def verdict(driver, guarantee):
    """What the driver has found, if the guarantee allows it."""
    code = driver.wait(DRIVER_SECONDS_MAX)
    report = driver.output.read_text().partition("Result Verification")[2]
    lines = report.splitlines()
    if code == 0 and "SUCCESS" in lines:
        if guarantee == "at_least_once" or "PROCESSED-MORE-THAN-GENERATED" not in lines:
            return "SUCCESS"
    # Under at-least-once the driver allows for duplicates everywhere but in suppressed results,
    # which a client repeats if it is killed between writing them and committing.
    repeats = report.count("non-unique result:")
    is_complete = "ALL-RECORDS-DELIVERED" in lines and "PROCESSED-MORE-THAN-GENERATED" in lines
    if guarantee == "at_least_once" and is_complete and 0 < repeats == report.count("fail:"):
        return "correct, with repeated suppressed results"
    summary = "\n".join(line[:200] for line in lines if not line.startswith("\t"))
    raise Failure(f"{guarantee}: the driver exited with {code}\n{summary}\n{driver.last_words()}")


def main():
    klamm, scratch, program = sys.argv[1], Path(sys.argv[2]).resolve(), sys.argv[3]
    java_streams.build()
    java_streams.compare_topologies(["Smoke"], [program, "smoke-client"])
    topics = java_streams.printed_by("Smoke", "topics").split()
    for variant in sys.argv[4:] or VARIANTS:
        folder = scratch / variant
        folder.mkdir()
        node_count = 3 if "group.protocol" in VARIANTS[variant] else 1
        with (
            Cluster(klamm, folder, node_count, BROKER) as cluster,
            Clients(cluster, folder, VARIANTS[variant]) as clients,
        ):
            clients.start_all(program, topics)
            until("midnight has passed", is_far_from_midnight, 2 * INPUT_SECONDS_MAX)
            driver = clients.start_driver()
            kills = kill_in_turn(clients, driver, node_count)
            result = verdict(driver, VARIANTS[variant]["processing.guarantee"])
            clients.check()
        print(f"streams smoke, {variant}: {result}; {kills} kills during the input", flush=True)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {Path(sys.argv[2]).resolve()}")
