"""SeaweedFS as an S3 server on free loopback ports, which can be killed."""

import http.client
import json
import shutil
import subprocess
from pathlib import Path
from urllib.parse import quote
from xml.etree import ElementTree

import certificates
from cluster import free_ports
from locks import exclusive
from process import Process
from waiting import Failure, NotYet, until

INSTALLATION = Path(__file__).resolve().parent.parent / ".kafka/seaweedfs"
RESPONSE_SECONDS_MAX = 120


class Seaweed:
    """Runs in the block that it is used in; entering does not wait, `create_bucket` does.

    Writing needs a signature with the access key. `tls_url` has a certificate of `certificates.CA`.
    """

    bucket = "bucket"
    access_key = "test-access-key"
    secret_key = "test-secret-key"

    def __init__(self, scratch: Path) -> None:
        data = scratch / "seaweed"
        data.mkdir()
        key = {"accessKey": self.access_key, "secretKey": self.secret_key}
        identities = [
            {"name": "sink", "credentials": [key], "actions": ["Write", "Read", "List"]},
            {"name": "anonymous", "actions": ["Read", "List"]},
        ]
        (data / "s3.json").write_text(json.dumps({"identities": identities}))
        names = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]
        names.append("s3.port.https")
        self.ports = {name: port for port, name in enumerate(names, free_ports(len(names)))}
        self.url = f"http://127.0.0.1:{self.ports['s3.port']}"
        self.tls_url = f"https://127.0.0.1:{self.ports['s3.port.https']}"
        options = self.ports | {
            "dir": data,
            "ip": "127.0.0.1",
            "ip.bind": "127.0.0.1",
            "master.telemetry": "false",
            "master.electionTimeout": "1s",
            "master.volumeSizeLimitMB": 1024,
            "volume.max": 32,
            "volume.minFreeSpace": 0,
            "s3": "true",
            "s3.config": data / "s3.json",
            "s3.port.iceberg": 0,
            "s3.cert.file": certificates.FOLDER / "node.pem",
            "s3.key.file": certificates.FOLDER / "node.pem",
        }
        arguments = [f"-{name}={value}" for name, value in options.items()]
        self.process = Process(scratch, "seaweed", [program(), "-logtostderr", "server", *arguments])

    def __enter__(self) -> "Seaweed":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self) -> None:
        self.process.start()

    def kill(self) -> None:
        self.process.kill()
        # The server also listens on Unix sockets that are named after its ports.
        for port in self.ports.values():
            for socket in Path("/tmp").glob(f"seaweedfs-*-{port}.sock"):
                socket.unlink(missing_ok=True)

    def create_bucket(self) -> None:
        until("SeaweedFS starts", lambda: [self._request("filer", "POST", f"/buckets/{self.bucket}/")])
        until("the bucket exists", lambda: [self.names("")])

    def sink_config(self) -> dict[str, object]:
        """The keys with which the S3 sink writes JSON to the bucket."""
        return {
            "connector.class": "io.confluent.connect.s3.S3SinkConnector",
            "storage.class": "io.confluent.connect.s3.storage.S3Storage",
            "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
            "store.url": self.url,
            "s3.bucket.name": self.bucket,
            "aws.access.key.id": self.access_key,
            "aws.secret.access.key": self.secret_key,
        }

    def names(self, prefix: str) -> list[str]:
        """The sorted names of the objects that begin with `prefix`."""
        names, query = [], f"/{self.bucket}?list-type=2&prefix={quote(prefix)}"
        continuation = ""
        while True:
            page = ElementTree.fromstring(self._request("s3", "GET", query + continuation))
            names += [key.text or "" for key in page.iterfind("{*}Contents/{*}Key")]
            if page.findtext("{*}IsTruncated") != "true":
                return sorted(names)
            continuation = "&continuation-token=" + quote(page.findtext("{*}NextContinuationToken", ""))

    def read(self, name: str) -> bytes:
        return self._request("s3", "GET", f"/{self.bucket}/{quote(name)}")

    def write(self, name: str, content: bytes) -> None:
        self._request("filer", "PUT", f"/buckets/{self.bucket}/{quote(name)}", content)

    def delete(self, name: str) -> None:
        self._request("filer", "DELETE", f"/buckets/{self.bucket}/{quote(name)}")

    def _request(self, service: str, method: str, path: str, body: bytes | None = None) -> bytes:
        self.process.check()
        connection = http.client.HTTPConnection("127.0.0.1", self.ports[f"{service}.port"], RESPONSE_SECONDS_MAX)
        try:
            connection.request(method, path, body)
            response = connection.getresponse()
            if response.status >= 300:
                raise NotYet(f"{method} {path}: {response.status} {response.read()!r}")
            return response.read()
        finally:
            connection.close()


@exclusive(INSTALLATION)
def program() -> str:
    """`weed` from PATH, or else from conda-forge."""
    if found := shutil.which("weed"):
        return found
    installed = INSTALLATION / "bin/weed"
    if not installed.exists():
        if not shutil.which("micromamba"):
            raise Failure("install SeaweedFS (weed) or micromamba")
        subprocess.run(["micromamba", "create", "-qy", "-p", INSTALLATION, "-c", "conda-forge", "seaweedfs"], check=True)
    return str(installed)
