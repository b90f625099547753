"""Opens a transaction that no coordinator knows: hanging.py SASL_PORT TOPIC

The broker must lead partition 0 and must not verify transactions. The user is alice, and the
transactional id is the topic's name.
"""

import sys

from wire_format import Connection, batch

PRODUCER_ID = 1 << 40
# Later versions add the partition to the transaction.
PRODUCE_VERSION = 9


def main(port: int, topic: str) -> int:
    data = [{"Name": topic, "PartitionData": [{"Records": batch(PRODUCER_ID)}]}]
    fields = {"TransactionalId": topic, "Acks": -1, "TimeoutMs": 30_000, "TopicData": data}
    response = Connection(port, "127.0.0.1", "alice", "alice-secret").send("Produce", fields, PRODUCE_VERSION)
    return response["Responses"][0]["PartitionResponses"][0]["ErrorCode"]


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), sys.argv[2]))
