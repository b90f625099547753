"""Change capture with the converters of a schema registry."""

from concurrent.futures import ThreadPoolExecutor

from capture import EXAMPLE, typed, types_survive_capture
from cluster import free_ports
from process import Process
from stage import Check, Stage, expect

CONVERTERS = {"avro": "avro.AvroConverter", "protobuf": "protobuf.ProtobufConverter", "json-schema": "json.JsonSchemaConverter"}


def registry_of(stage: Stage, name: str) -> tuple[Process, str]:
    port = free_ports(1)
    command = [stage.klamm, "schema-registry", "start", "--port", port, "--bootstrap-server", stage.cluster.bootstrap]
    for key in ("kafkastore.topic", "schema.registry.group.id"):
        command += ["--override", f"{key}={name}"]
    return Process(stage.scratch, name, command), f"http://127.0.0.1:{port}"


def types_survive_each_format(stage: Stage) -> None:
    registry, url = registry_of(stage, "registry")
    with registry:
        for name, converter in CONVERTERS.items():
            table, settings = name.replace("-", "_"), {"": f"io.confluent.connect.{converter}", ".schema.registry.url": url}
            both = {f"{part}.converter{key}": value for part in ("key", "value") for key, value in settings.items()}
            types_survive_capture(stage, table, both)
            for connector in ("source", "sink"):
                stage.worker.delete(f"{table}-{connector}")


def example_survives_an_outage(stage: Stage) -> None:
    def run(name: str) -> None:
        registry, url = registry_of(stage, f"registry-{name}")
        with registry, typed(stage, EXAMPLE, FORMAT=name, SCHEMA_REGISTRY_URL=url) as query:
            expect("the copy", lambda: query("TABLE customers_copy ORDER BY id;"), query("TABLE customers ORDER BY id;"))
            registry.stop()
            query("ALTER TABLE customers ADD zip int; UPDATE customers SET zip = 8000 + id;")
            log = f"\\! grep -c -m1 'schema registry is unavailable' {query('SHOW unix_socket_directories;').split()[2]}/log"
            expect("the source waits", lambda: query(log), "1")
            registry.start()
            expect("the copy", lambda: query("TABLE customers_copy ORDER BY id;"), query("TABLE customers ORDER BY id;"))

    with ThreadPoolExecutor() as pool:
        list(pool.map(run, CONVERTERS))


CHECKS: list[Check] = [types_survive_each_format, example_survives_an_outage]
LONG_CHECKS: list[Check] = []
