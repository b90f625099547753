"""The classic tutorial: ZooKeeper, a broker, and Kafka's tools typed into `docker exec -i kafka bash`."""

from pathlib import Path

from compose_files import consume, expect_clean_exits, start
from containers import Engine
from waiting import expect

SERVER = "--bootstrap-server localhost:9092"
PRODUCER = f"/bin/kafka-console-producer {SERVER} --topic greetings"
CONSUMER = f"/bin/kafka-console-consumer {SERVER} --topic greetings --group readers --from-beginning"


def check(engine: Engine) -> None:
    project = start(engine, Path(__file__).with_name("tutorial.yaml"))

    def enter(line: str) -> list[str]:
        return project["kafka"].exec("bash", input=f"{line}\n").strip().splitlines()

    expect("ZooKeeper", enter("echo srvr | nc zookeeper 2181 | grep Mode"), ["Mode: standalone"])
    created = enter(f"/bin/kafka-topics {SERVER} --create --topic greetings --partitions 1 --replication-factor 1")
    expect("creation", created, ["Created topic greetings."])
    expect("topics", enter(f"/bin/kafka-topics {SERVER} --list"), ["greetings"])
    enter(f"{PRODUCER}\nhello\ngrüezi")
    expect("records", enter(f"{CONSUMER} --max-messages 2"), ["hello", "grüezi"])
    enter(f"{PRODUCER}\nagain")
    row = enter(f"/bin/kafka-consumer-groups {SERVER} --describe --group readers")[-1]
    expect("offsets and lag", row.split()[:6], ["readers", "greetings", "0", "2", "3", "1"])

    expect_clean_exits(project.stop())
    project.up()["kafka"].wait_until_healthy()
    expect("records after a restart", enter(f"{CONSUMER} --max-messages 1"), ["again"])
    outside = consume({"bootstrap.servers": "localhost:9092"}, "greetings", 3)
    expect("records at the published port", outside, ["hello", "grüezi", "again"])
