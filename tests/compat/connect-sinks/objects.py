"""Checks of the S3 sink that can share a worker and a store."""

import base64
import random
from email.message import Message

from cluster import free_ports
from connect_worker import connector_path
from stage import JSON_FORMAT, PARTITIONER, Stage, expect
from waiting import until

BYTE_ARRAYS = {
    "format.class": "io.confluent.connect.s3.format.bytearray.ByteArrayFormat",
    "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
}


def default_layout_over_tls(stage: Stage) -> None:
    stage.produce("layout", [(None, {"n": n}) for n in range(5)])
    stage.s3_sink("layout", {"flush.size": 2, "store.url": stage.s3.tls_url, "schema.compatibility": "NONE"})
    assert stage.objects("layout", 4) == {
        "partition=0/layout+0+0000000000.json": b'{"n":0}\n{"n":1}\n',
        "partition=0/layout+0+0000000002.json": b'{"n":2}\n{"n":3}\n',
    }


def odd_fields_keys_and_tombstones(stage: Stage) -> None:
    stage.produce("fields", [("k", {"a": "../x 'y\"?#ü"}), ("k", {"b": 1}), ("gone", None)])
    config = {"partitioner.class": PARTITIONER.format("Field"), "partition.field.name": "a", "s3.compression.type": "gzip"}
    for part in ("keys", "headers"):
        config |= {f"store.kafka.{part}": "true", f"{part}.format.class": JSON_FORMAT}
    stage.s3_sink("fields", config)
    stage.expect_failure("fields", "topic 'fields', partition 0, offset 1", "partition.field.name")
    stage.s3_sink("fields", config | {"errors.tolerance": "all", "behavior.on.null.values": "write"})
    found = stage.objects("fields", 3)
    assert len(found) == 6, found
    assert found["a=..%2Fx 'y\"?#ü/fields+0+0000000000.headers.json.gz"] == b'[{"key":"h","value":"v"}]\n'
    assert found["tombstone/fields+0+0000000002.keys.json.gz"] == b'"gone"\n'


def multipart_upload(stage: Stage) -> None:
    values = [random.Random(n).randbytes(500_000) for n in range(24)]
    stage.produce("parts", [(None, value) for value in values])
    config = stage.s3_config("parts") | BYTE_ARRAYS | {"flush.size": 24, "s3.part.size": 5 << 20, "format.bytearray.separator": "\r\n"}
    for name in ("parts", "same-replay"):
        stage.worker.put(name, config)
        expect(name, lambda name=name: stage.committed(name), 24)
    stage.worker.put("other-replay", config | {"flush.size": 13})
    stage.expect_failure("other-replay", "exists with other contents", "topics.dir")
    assert stage.objects("parts", 24) == {"partition=0/parts+0+0000000000.bin": b"\r\n".join([*values, b""])}


def write_only_bucket_resumes_and_refuses_a_replay(stage: Stage) -> None:
    """The first upload arrives, but its response is an error, and its task is stopped."""
    config = stage.s3_config("blind") | {"store.url": stage.amazon.url, "s3.bucket.name": "blind", "flush.size": 2}
    stage.produce("blind", [(None, n) for n in range(4)])
    stage.amazon.refusals["blind"] = (500, "InternalError")
    stage.worker.put("blind", config | {"retry.backoff.ms": 5000})
    path = "/blind/topics/blind/partition=0/blind+0+0000000000.json"
    expect("the upload", lambda: path in stage.amazon.refused, True)
    stage.worker.stop_connector("blind")
    stage.amazon.uploads[path] = (Message(), stage.amazon.refused[path])
    del stage.amazon.refusals["blind"]
    stage.worker.call("PUT", connector_path("blind", "/resume"))
    expect("the offset", lambda: stage.committed("blind"), 4)
    # A refused upload has stored nothing, so the restarted task must not take the old object for it.
    stage.amazon.refusals["blind"] = (403, "AccessDenied")
    stage.worker.put("blind-replay", config | {"flush.size": 3})
    stage.expect_failure("blind-replay", "AccessDenied")
    del stage.amazon.refusals["blind"]
    for _ in ("replay", "restart"):
        stage.expect_failure("blind-replay", "lacks s3:GetObject to compare")
        stage.worker.stop_connector("blind-replay")
        stage.worker.call("PUT", connector_path("blind-replay", "/resume"))
    assert [body for name, (_, body) in stage.amazon.uploads.copy().items() if name.startswith("/blind/")] == [b"0\n1\n", b"2\n3\n"]


def recreated_topic_overwrites_nothing(stage: Stage) -> None:
    """The old object is a multipart upload, and the connector keeps running."""
    values = [random.Random(n).randbytes(500_000) for n in range(12)]
    stage.produce("archive", [(None, value) for value in values])
    stage.s3_sink("archive", BYTE_ARRAYS | {"flush.size": 12, "s3.part.size": 5 << 20})
    archived = stage.objects("archive", 12)
    stage.cluster.tool("topics", "--delete", "--topic", "archive")
    stage.produce("archive", [(None, b"new")] * 12)
    stage.expect_failure("archive", "belongs to an earlier topic")
    assert stage.objects("archive", 0) == archived


def refusing_store_loses_nothing(stage: Stage) -> None:
    stage.produce("refused", [(None, n) for n in range(3)])
    stage.s3_sink("refused", {"aws.secret.access.key": "wrong"})
    stage.expect_failure("refused", "SignatureDoesNotMatch")
    stage.amazon.refusals["refusing"] = (403, "AccessDenied")
    stage.s3_sink("refused", {"store.url": stage.amazon.url, "s3.bucket.name": "refusing", "errors.tolerance": "all"})
    stage.expect_failure("refused", "AccessDenied")
    stage.amazon.refusals["refusing"] = (507, "StorageFull")
    until("the store is full", lambda: "StorageFull" in stage.worker.log())
    del stage.amazon.refusals["refusing"]
    expect("the offset", lambda: stage.committed("refused"), 3)
    bodies = [body for path, (_, body) in stage.amazon.uploads.copy().items() if path.startswith("/refusing/")]
    assert bodies == [b"0\n", b"1\n", b"2\n"], bodies


def late_upload_equals_its_replacement(stage: Stage) -> None:
    """An upload without a successful response may still arrive, at any time."""
    config = {"store.url": stage.amazon.url, "s3.bucket.name": "late", "timezone": "GMT+8"}
    config |= {"partitioner.class": PARTITIONER.format("TimeBased"), "path.format": "mmssSSS", "partition.duration.ms": 1}
    stage.produce("late", [(None, n) for n in range(3)])
    stage.amazon.refusals["late"] = (403, "AccessDenied")
    stage.s3_sink("late", config | {"flush.size": 2})
    stage.expect_failure("late", "AccessDenied")
    stage.s3_sink("late", config | {"flush.size": 3})
    del stage.amazon.refusals["late"]
    expect("the offset", lambda: stage.committed("late"), 3)
    stored = {path: body for path, (_, body) in stage.amazon.uploads.copy().items()} | stage.amazon.refused
    lines = [line for path, body in stored.items() if path.startswith("/late/") for line in body.split()]
    assert sorted(lines) == [b"0", b"1", b"2"], lines


def credentials_and_encryption(stage: Stage) -> None:
    (stage.scratch / "aws-credentials").write_text("[default]\naws_access_key_id=profile\naws_secret_access_key=s\n")
    (stage.scratch / "aws-token").write_text("token")
    stage.produce("signed", [(None, 1)])
    encryption, key = "x-amz-server-side-encryption", base64.b64encode(bytes(32)).decode()
    for identity, provider, setting, header, value in [
        ("environment", "EnvironmentVariable", "s3.ssea.name", encryption, "AES256"),
        ("profile", "Profile", "s3.sse.kms.key.id", f"{encryption}-aws-kms-key-id", "kms-key"),
        ("web", "WebIdentityToken", "s3.sse.customer.key", f"{encryption}-customer-key", key),
        ("container", "Container", "s3.ssea.name", encryption, "AES256"),
        ("role", "AwsAssumeRole", "s3.acl.canned", "x-amz-acl", "private"),
    ]:
        config = {name: it for name, it in stage.s3_config("signed").items() if not name.startswith("aws.")}
        config |= {"store.url": stage.amazon.url, "s3.bucket.name": identity, setting: value}
        config["s3.credentials.provider.class"] = f"{provider}CredentialsProvider"
        config["s3.credentials.provider.sts.role.arn"] = "role" if identity == "role" else ""
        stage.worker.put(identity, config)
        path = f"/{identity}/topics/signed/partition=0/signed+0+0000000000.json"
        headers, _ = until(path, lambda path=path: stage.amazon.uploads.get(path))
        assert f"Credential={identity}/" in headers["Authorization"] and headers[header] == value, str(headers)


def endpoint_variable_and_proxy(stage: Stage) -> None:
    """Nothing listens at the second store's URL, so only the tunnel can deliver its object."""
    stage.produce("routed", [(None, 1)])
    store = f"127.0.0.1:{free_ports(1)}"
    proxy = {"s3.proxy.url": stage.amazon.url, "s3.proxy.user": "u", "s3.proxy.password": "p@%41"}
    for bucket, url in {"variable": "", "proxied": f"http://{store}"}.items():
        stage.worker.put(bucket, stage.s3_config("routed") | proxy | {"store.url": url, "s3.bucket.name": bucket})
        until(bucket, lambda bucket=bucket: any(path.startswith(f"/{bucket}/") for path in stage.amazon.uploads.copy()))
    login = "Basic " + base64.b64encode(b"u:p@%41").decode()
    assert stage.amazon.tunnels == dict.fromkeys((stage.amazon.url.removeprefix("http://"), store), login)


def customer_key_completes_an_upload(stage: Stage) -> None:
    stage.produce("keyed_parts", [(None, "x" * 900_000)] * 8)
    config = {"store.url": stage.amazon.url, "s3.bucket.name": "parts", "flush.size": 8, "s3.part.size": 5 << 20}
    stage.s3_sink("keyed_parts", config | {"s3.sse.customer.key": base64.b64encode(bytes(32)).decode(), "s3.send.digest": True})
    headers = until("the completion", lambda: stage.amazon.completions.get("parts"))
    assert headers["x-amz-server-side-encryption-customer-key-md5"] == "cLyPS3KoaSFGi/joRB3OUQ==", str(headers)
    assert headers["If-None-Match"] == "*", str(headers)


def unsupported_s3_input(stage: Stage) -> None:
    stage.expect_rejection(stage.s3_config("t") | {"s3.credentials.provider.sts.region": "x"}, "does not support")
    stage.s3_sink("misspelt_s3", {"topic.dir": "x"})
    stage.expect_log("topic.dir is unknown (did you mean topics.dir?)")
    stage.expect_rejection(stage.s3_config("t") | {"s3.object.tagging": True}, "s3.object.tagging")


CHECKS = [
    default_layout_over_tls,
    odd_fields_keys_and_tombstones,
    multipart_upload,
    write_only_bucket_resumes_and_refuses_a_replay,
    recreated_topic_overwrites_nothing,
    refusing_store_loses_nothing,
    late_upload_equals_its_replacement,
    credentials_and_encryption,
    endpoint_variable_and_proxy,
    customer_key_completes_an_upload,
    unsupported_s3_input,
]
