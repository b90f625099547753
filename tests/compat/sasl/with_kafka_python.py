"""The driver for kafka-python: with_kafka_python.py CA. README.md describes its protocol."""

import logging
import multiprocessing
import os
import re
import sys
import uuid
from contextlib import closing

from kafka import KafkaConsumer, KafkaProducer, TopicPartition

TIMEOUT_SECONDS = 60
PARTITION = TopicPartition("logins", 0)
# The client discards a response that it reads together with the end of the connection. Timing
# therefore decides whether it reports the server's error or a disconnect, on Kafka too.
REJECTION = "SaslAuthenticationFailedError|UnsupportedSaslMechanismError|socket disconnected"


def exchange(protocol, address, mechanism, user, password):
    settings = {
        "bootstrap_servers": address,
        "security_protocol": protocol,
        "ssl_cafile": sys.argv[1],
        "sasl_mechanism": mechanism,
        "sasl_plain_username": user,
        "sasl_plain_password": password,
    }
    value = uuid.uuid4().bytes
    with closing(KafkaProducer(**settings)) as producer:
        offset = producer.send(PARTITION.topic, value).get(TIMEOUT_SECONDS).offset
    timeouts = {"consumer_timeout_ms": TIMEOUT_SECONDS * 1000, "fetch_max_wait_ms": 50}
    with closing(KafkaConsumer(**settings, **timeouts)) as consumer:
        consumer.assign([PARTITION])
        consumer.seek(PARTITION, offset)
        record = next(consumer, None)
    return "ok" if record and record.value == value else "the record was not consumed"


class FirstFailure(logging.Handler):
    """Ends the process at the first failed login. The client only logs it, and then retries."""

    def emit(self, record):
        if record.msg.startswith("Bootstrap connection to %s failed"):
            error = str(record.args[1])
            print("the login is rejected" if re.search(REJECTION, error) else error, flush=True)
            os._exit(0)


def run(words):
    logging.getLogger("kafka").addHandler(FirstFailure())
    print(exchange(*words), flush=True)


for line in sys.stdin.read().splitlines():
    process = multiprocessing.get_context("fork").Process(target=run, args=[line.split()])
    process.start()
    process.join()
