"""Data that an earlier container left, and volumes that cannot be used."""

import shutil
import subprocess
from pathlib import Path

from containers import Engine, Mount, Spec
from containers.machine import run
from process import KAFKA
from start_scripts import CLUSTER_ID
from steps import LOCAL, expect_record, expect_refusal, expect_text, folder_with, properties, start, write_record
from waiting import expect

DATA = "/var/lib/kafka/data"
# The configuration of apache/kafka without variables.
STATIC_NODE = {
    "node.id": 1,
    "process.roles": "broker,controller",
    "listeners": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": "1@localhost:9093",
}


def data_is_found_where_each_image_left_it(engine: Engine) -> None:
    data = engine.volume("data")
    environment = {f"KAFKA_{key.upper().replace('.', '_')}": value for key, value in STATIC_NODE.items()}
    kafka = start(engine, Spec("first", environment=environment, mounts=[Mount(data, DATA)]))
    write_record(kafka)
    kafka.stop()
    empty = Mount(engine.volume("empty"), DATA)
    for path in ("/tmp/kraft-combined-logs", "/tmp/kafka-logs", "/bitnami/kafka/data", "/kafka/kafka-logs-0123abcd"):
        kafka = start(engine, Spec("next", mounts=[Mount(data, path), empty]))
        expect_record(kafka)
        kafka.stop()
    expect_refusal(engine, Spec("both", mounts=[Mount(data, DATA), Mount(data, "/tmp/kafka-logs")]), "set KAFKA_LOG_DIRS")
    expect_refusal(engine, Spec("stranger", user="1001", mounts=[Mount(data, DATA)]), "--user 1000:1000")
    expect_refusal(engine, Spec("read-only", mounts=[Mount(data, DATA, True)]), "read-only; mount a writable volume")


def a_recreated_container_keeps_the_data_of_its_anonymous_volume(engine: Engine) -> None:
    kafka = start(engine, Spec("kafka"))
    write_record(kafka)
    kafka.stop()
    # Compose passes on the volumes that the image declares.
    expect_record(start(engine, Spec("kafka", mounts=kafka.spec.mounts)))


def the_anonymous_volumes_of_the_official_zookeeper_image_are_kept(engine: Engine) -> None:
    directories = {"ZOO_DATA_DIR": "/data", "ZOO_DATA_LOG_DIR": "/datalog"}
    first = start(engine, Spec("first", environment=directories | {"ZOO_MY_ID": "1"}))
    first.exec("zookeeper-shell", "localhost:2181", "create", "/kept", "content")
    first.stop()
    recreated = start(engine, Spec("recreated", environment={"ZOO_MY_ID": "1"}, mounts=first.spec.mounts))
    expect_text(recreated.exec("zookeeper-shell", "localhost:2181", "get", "/kept"), "content")


def a_volume_above_the_anonymous_volume_gets_the_data(engine: Engine) -> None:
    spec = Spec("kafka", mounts=[Mount(engine.volume("parent"), "/var/lib/kafka")])
    kafka = start(engine, spec)
    write_record(kafka)
    kafka.stop()
    expect_record(start(engine, spec))


def a_former_single_node_warns_that_new_voters_are_ignored(engine: Engine) -> None:
    single = start(engine, Spec("kafka"))
    single.stop()
    environment = {"KAFKA_NODE_ID": "1", "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@kafka:9093,2@kafka:9094,3@kafka:9095"}
    member = start(engine, Spec("kafka", environment=environment, mounts=single.spec.mounts))
    expect_text(member.logs(), "controller.quorum.voters is ignored")


def data_of_kafka_with_zookeeper_is_refused_and_kept(engine: Engine) -> None:
    files = {"meta.properties": f"version=0\nbroker.id=1001\ncluster.id={CLUSTER_ID}\n".encode()}
    data = folder_with(engine, files)
    data.chmod(0o777)
    expect_refusal(engine, Spec("kafka", mounts=[Mount(data, "/bitnami/kafka/data")]), "migrate that cluster to KRaft")
    expect("files", {file.name: file.read_bytes() for file in data.iterdir()}, files)


def unusable_volumes_are_refused(engine: Engine) -> None:
    expect_refusal(engine, Spec("no-volume", environment={"KAFKA_LOG_DIRS": "/tmp/kafka-logs"}, is_read_only=True), "read-only; mount a writable volume")
    folder = folder_with(engine, {})
    shutil.chown(folder, 1001, 0)
    for mode in (0o755, 0o700):
        folder.chmod(mode)
        for role, path in [("kafka", DATA), ("kafka", "/bitnami"), ("kafka", "/kafka"), ("zookeeper", "/data")]:
            expect_refusal(engine, Spec(role, environment={"KLAMM_ROLE": role}, mounts=[Mount(folder, path)]), "--user 1001:0")


def new_file_system_with_any_user_and_a_read_only_root(engine: Engine) -> None:
    for role, path in [("kafka", DATA), ("zookeeper", "/var/lib/zookeeper/data")]:
        folder = folder_with(engine, {})
        folder.chmod(0o775)
        (folder / "lost+found").mkdir(0o700)
        spec = Spec(role, ["/etc/confluent/docker/run"], {"KLAMM_ROLE": role}, [Mount(folder, path)], "1000620000", is_read_only=True)
        container = start(engine, spec)
        expect_text(container.logs(), "is lost", is_present=False)
        container.kill()
        container.start()
        container.wait_until_healthy()


def data_of_apache_kafka(engine: Engine) -> None:
    data = engine.volume("data")
    write_with_apache_kafka(engine, data)
    run("chown", "--recursive", "1000:1000", data)
    expect_record(start(engine, Spec("kafka", mounts=[Mount(data, "/tmp/kraft-combined-logs")])))


def write_with_apache_kafka(engine: Engine, data: Path) -> None:
    file = engine.folder / "server.properties"
    file.write_text(properties(STATIC_NODE | {"log.dirs": data}))
    run(KAFKA, "kafka-storage", "format", "-t", CLUSTER_ID, "-c", file)
    client = engine.run(Spec("client", ["sleep", "infinity"]))
    with subprocess.Popen(["nsenter", f"--net={client.host.namespace}", KAFKA, "kafka-server-start", file]) as kafka:
        try:
            client.exec("cub", "kafka-ready", *LOCAL, 1, 110)
            write_record(client)
        finally:
            kafka.terminate()


def download_apache_kafka() -> None:
    run(KAFKA, "kafka-storage", "random-uuid")


CHECKS = [
    data_is_found_where_each_image_left_it,
    a_recreated_container_keeps_the_data_of_its_anonymous_volume,
    the_anonymous_volumes_of_the_official_zookeeper_image_are_kept,
    a_volume_above_the_anonymous_volume_gets_the_data,
    a_former_single_node_warns_that_new_voters_are_ignored,
    data_of_kafka_with_zookeeper_is_refused_and_kept,
    unusable_volumes_are_refused,
    new_file_system_with_any_user_and_a_read_only_root,
]
