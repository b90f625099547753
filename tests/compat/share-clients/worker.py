"""librdkafka's worker, as main.py describes it."""

import sys

from confluent_kafka import AcknowledgeType, ShareConsumer


def outcome_of(job, delivery_count):
    if job == "poison" or (job == "flaky" and delivery_count == 1):
        return AcknowledgeType.RELEASE
    return AcknowledgeType.REJECT if job == "invalid" else AcknowledgeType.ACCEPT


def main():
    bootstrap, name = sys.argv[1:]
    settings = {"bootstrap.servers": bootstrap, "group.id": name}
    consumer = ShareConsumer(settings | {"share.acknowledgement.mode": "explicit"})
    consumer.subscribe([name])
    count = 0
    while (records := list(consumer.poll(2))) or count == 0:
        for record in records:
            count += 1
            job = record.value().decode()
            print(record.offset(), job, record.delivery_count())
            consumer.acknowledge(record, outcome_of(job, record.delivery_count()))
        for error in filter(None, consumer.commit_sync().values()):
            print("refused", error)
    consumer.close()


if __name__ == "__main__":
    main()
