"""The schema registry in place of Confluent's and Bitnami's."""

import json

from containers import Engine
from containers.compose import Project
from steps import HERE
from waiting import expect


def three_registries_share_their_schemas(engine: Engine) -> None:
    project = Project(engine, HERE / "registry.yaml").up()
    names = ["confluent", "old", "bitnami"]
    for name in names:
        project[name].wait_until_healthy()
    curl = project["kafka"]
    for number, name in enumerate(names, 1):
        body = json.dumps({"schema": json.dumps({"type": "fixed", "name": name, "doc": "größe", "size": 1})})
        post = ("-X", "POST", "-H", "Content-Type: application/json", "--data", body)
        expect("id", json.loads(curl.exec("curl", "-fsS", *post, f"http://{name}:8081/subjects/{name}/versions"))["id"], number)
    expect("subjects", json.loads(curl.exec("curl", "-s", "confluent:8081/subjects")), sorted(names))
    status = ("-s", "-o", "/dev/null", "-w", "%{http_code}")
    for arguments, expected in [
        ((*status, "old:8081/schemas/ids/9"), (0, "404")),
        (("-sf", "old:8081/schemas/ids/9"), (22, "")),
        ((*status, "old:1"), (7, "000")),
        (("-s", "https://old:8081"), (35, "")),
    ]:
        ran = curl.try_exec("curl", *arguments)
        expect(f"curl {arguments}", (ran.returncode, ran.stdout), expected)


CHECKS = [three_registries_share_their_schemas]
