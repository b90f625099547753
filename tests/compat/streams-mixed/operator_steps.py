"""What `streams-groups` and `streams-application-reset` do with a streams group."""

from waiting import Failure

REPARTITION = "purchases-countries-repartition"


def expect(what, actual, expected):
    if actual != expected:
        raise Failure(f"{what}: expected {expected}, got {actual}")


def is_refused(cluster, *command):
    try:
        cluster.tool(*command)
    except Failure:
        return True
    return False


def internal_topics(shop):
    names = shop.cluster.tool("topics", "--list").split()
    return {name for name in names if name.startswith(f"{shop.id}-")}


def lags(shop):
    return {(row["topic"], row["partition"]): row for row in shop.tool("--describe")}


def check_running(shop):
    """The tools show the group, and leave it alone."""
    expect("the groups", shop.cluster.tool("streams-groups", "--list").split(), [shop.id])
    expect("the partitions with a lag", set(lags(shop)), shop.partitions)
    nodes = shop.tool("--describe", "--topology")
    sources = {topic for node in nodes if node["type"] == "source" for topic in node["topics"]}
    expect("the topics of the sources", sources, set(shop.INPUTS))
    before = internal_topics(shop)
    shop.tool("--delete", "--delete-all-internal-topics")
    reset = ("streams-application-reset", "--application-id", shop.id)
    expect("a reset of a running application is refused", is_refused(shop.cluster, *reset), True)
    expect("the internal topics", internal_topics(shop), before)


def check_stopped(shop):
    shop.until("the group is empty", lambda: not shop.tool("--describe", "--members"))
    reset = ("--reset-offsets", "--to-earliest", "--execute")
    of_source = ("--group", shop.id, "--all-input-topics", "--delete-internal-topic", "views")
    is_kept = is_refused(shop.cluster, "streams-groups", *reset, *of_source)
    expect("the deletion of a source topic is refused", is_kept, True)
    shop.tool(*reset, "--input-topic", "views:0,1")
    at_start = {each for each, row in lags(shop).items() if row["currentOffset"] == 0}
    expect("the reset partitions", at_start, {("views", 0), ("views", 1)})
    shop.tool("--delete-offsets", "--all-input-topics")
    expect("the partitions of a stopped group", set(lags(shop)), shop.partitions)
    topics = {topic for (topic, _), row in lags(shop).items() if row["currentOffset"] is not None}
    expect("the topics with offsets", ("views" in topics, REPARTITION in topics), (False, True))
    plan = shop.tool(*reset, "--all-input-topics")
    expect("the reset of partitions without offsets", {row["topic"] for row in plan}, set(shop.INPUTS) - {REPARTITION})
    shop.tool("--delete", "--delete-all-internal-topics")
    shop.until("the internal topics are deleted", lambda: not internal_topics(shop))
    expect("the groups", shop.cluster.tool("streams-groups", "--list"), "")
