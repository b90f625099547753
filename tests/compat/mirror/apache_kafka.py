"""A single node of Apache Kafka on free ports."""

from node import formatted_node, free_addresses, single_properties

PROPERTIES = {
    "offsets.topic.num.partitions": 5,
    "transaction.state.log.num.partitions": 5,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "group.initial.rebalance.delay.ms": 0,
}


def apache_kafka(folder):
    """Its process, which is not started yet, and its address."""
    addresses = free_addresses(["PLAINTEXT", "CONTROLLER"])
    properties = single_properties(addresses) | PROPERTIES
    process = formatted_node("kafka", None, folder / "apache-kafka", properties, ["--standalone"])
    return process, addresses["PLAINTEXT"]
