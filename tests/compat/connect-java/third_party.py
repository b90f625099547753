"""Debezium's source and JDBC sink, and MirrorMaker 2's connectors, from their usual configurations."""

import os
import signal

from confluent_kafka import Consumer, Producer, TopicPartition

import java_plugins
from cluster import Cluster
from connect_worker import JSON_CONVERTER
from postgres import Postgres
from stage import Stage, expect, hosts, time_kill
from topics import read
from waiting import until

DEBEZIUM_JDBC = "io.debezium:debezium-connector-jdbc:3.2.0.Final"
BYTES_CONVERTER = "org.apache.kafka.connect.converters.ByteArrayConverter"
PASSWORD = "open-sesame"


def check_debezium(stage: Stage) -> None:
    plugins = stage.scratch / "debezium-plugins"
    plugins.mkdir()
    (plugins / "source").symlink_to(java_plugins.debezium())
    (plugins / "sink").mkdir()
    for jar in java_plugins.fetch("debezium-jdbc", DEBEZIUM_JDBC).glob("*.jar"):
        # Hibernate finds Kafka's Jackson modules, which do not work with a second copy of Jackson.
        if not jar.name.startswith("jackson-"):
            (plugins / "sink" / jar.name).symlink_to(jar)
    converters = {"key.converter": JSON_CONVERTER, "value.converter": JSON_CONVERTER}
    # Kafka's default discovery, and the JVM's default compilers.
    properties = {"plugin.path": plugins, "plugin.discovery": None, **converters}
    with (
        stage.worker("debezium", properties, KAFKA_OPTS="") as worker,
        Postgres(stage.scratch, password=PASSWORD) as database,
    ):

        def change(statements: str) -> None:
            database.sql(statements)
            expected = database.sql("TABLE items ORDER BY id")
            until("the copy is in sync", lambda: database.sql("TABLE copy ORDER BY id") == expected)

        database.sql("CREATE TABLE items (id serial PRIMARY KEY, name text); INSERT INTO items (name) VALUES ('a')")
        database.sql("CREATE TABLE copy (id int PRIMARY KEY, name text)")
        worker.put("source", source_config(database))
        worker.put("sink", sink_config(database))
        change("INSERT INTO items (name) VALUES ('b'), ('c')")
        change("UPDATE items SET name = 'ä' WHERE id = 1; DELETE FROM items WHERE id = 2")
        until("the source commits", lambda: worker.offsets("source"))
        for end in ("source", "sink"):
            time_kill(worker, f"plugins/{end}", f"Debezium's {end}", lambda: change("INSERT INTO items DEFAULT VALUES"))
        worker.put("source", {**source_config(database), "klamm.runtime": "native"})
        until("Debezium's task stops", lambda: "Stopping task source-0" in worker.log())
        change("INSERT INTO items (name) VALUES ('built in')")
        [child] = hosts(worker, "PostgresConnector")
        os.kill(child, signal.SIGKILL)
        change("INSERT INTO items (name) VALUES ('built in, after a kill')")


def source_config(database: Postgres) -> dict[str, object]:
    return {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "database.hostname": database.host,
        "database.port": database.port,
        "database.user": database.user,
        "database.password": PASSWORD,
        "database.dbname": "postgres",
        "plugin.name": "pgoutput",
        "table.include.list": "public.items",
        "topic.prefix": "shop",
    }


def sink_config(database: Postgres) -> dict[str, object]:
    return {
        "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
        "connection.url": database.jdbc_url(),
        "connection.username": database.user,
        "connection.password": PASSWORD,
        "topics": "shop.public.items",
        "collection.name.format": "copy",
        "insert.mode": "upsert",
        "delete.enabled": True,
        "primary.key.mode": "record_key",
    }


def check_mirror_maker(stage: Stage) -> None:
    (stage.scratch / "east").mkdir()
    west = stage.cluster.bootstrap
    with (
        stage.worker("mirror", {"plugin.path": None}, KAFKA_OPTS="") as worker,
        Cluster(stage.klamm, stage.scratch / "east", 1) as east,
    ):
        fill_topic(east, "orders")
        for kind in ("Source", "Checkpoint", "Heartbeat"):
            connector = f"org.apache.kafka.connect.mirror.Mirror{kind}Connector"
            worker.put(kind, {"connector.class": connector, **mirror_config(east.bootstrap, west)})
            worker.wait_for(kind)
        [jvm] = hosts(worker)
        until("records are mirrored", lambda: read(west, "east.orders") == read(east.bootstrap, "orders"))
        until("heartbeats arrive", lambda: read(west, "heartbeats"))
        until("checkpoints arrive", lambda: read(west, "east.checkpoints.internal"))
        fill_topic(east, "later")
        until("a new topic is mirrored", lambda: read(west, "east.later") == read(east.bootstrap, "later"))
        expect(read(west, "east.orders"), read(east.bootstrap, "orders"))
        expect(hosts(worker), [jvm])

        def mirror_record() -> None:
            producer = Producer({"bootstrap.servers": east.bootstrap})
            producer.produce("later", "last")
            producer.flush()
            until("the record is mirrored", lambda: read(west, "east.later")[-1].value == "last")

        time_kill(worker, "mirror", "MirrorMaker", mirror_record)


def fill_topic(cluster: Cluster, topic: str) -> None:
    """Writes 100 records, and commits an offset among them."""
    cluster.create_topic(topic, 1)
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for number in range(100):
        producer.produce(topic, f"value {number}", f"key {number}", headers={"number": str(number)})
    producer.flush()
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "billing"})
    consumer.commit(offsets=[TopicPartition(topic, 0, 50)], asynchronous=False)
    consumer.close()


def mirror_config(source: str, target: str) -> dict[str, object]:
    topics = ("", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.")
    return {
        "source.cluster.alias": "east",
        "target.cluster.alias": "west",
        "source.cluster.bootstrap.servers": source,
        "target.cluster.bootstrap.servers": target,
        "topics": "orders,later",
        "offset.lag.max": 0,
        "refresh.topics.interval.seconds": 1,
        "emit.checkpoints.interval.seconds": 1,
        **{f"{part}.converter": BYTES_CONVERTER for part in ("key", "value", "header")},
        **{f"{topic}replication.factor": 1 for topic in topics},
    }
