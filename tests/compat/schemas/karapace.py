"""An export from a proxy that responds as Karapace does."""

import json
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from registry import Registry
from waiting import expect


def path_for_klamm(path):
    """Karapace inverts `deleted` in `/schemas`, reports the global mode for each subject, and lacks Klamm's own routes."""
    if path.startswith("/schemas?"):
        return path.replace("deleted=true", "deleted=false") if "deleted=true" in path else path.replace("deleted=false", "deleted=true")
    return "/mode" if path.startswith("/mode/") else path.replace("/v1/", "/absent/")


def export_everything(node):
    with Registry(node, "karapace", {"kafkastore.topic": "karapace", "schema.registry.group.id": "karapace"}) as registry:
        for schema in ('"int"', '"long"'):
            registry.register("s", schema)
        registry.request("DELETE", "/subjects/s/versions/1")

        class Proxy(BaseHTTPRequestHandler):
            def do_GET(self):
                response = registry.request("GET", path_for_klamm(self.path))
                body = json.dumps(response).encode()
                code = response.get("error_code", 200) if isinstance(response, dict) else 200
                self.send_response_only(int(str(code)[:3]))
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        with ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
            threading.Thread(target=proxy.serve_forever, daemon=True).start()
            export = subprocess.check_output([node.klamm, "schemas", "export", "--url", f"http://127.0.0.1:{proxy.server_port}"])
            proxy.shutdown()
    lines = [json.loads(line) for line in export.splitlines()]
    expect("the versions", [(it["version"], it["deleted"]) for it in lines if it["kind"] == "version"], [(1, True), (2, False)])
    expect("the scopes with a mode", [it["subject"] for it in lines if it["kind"] == "mode"], [""])
    print("an export from Karapace has the soft-deleted version, and no inherited mode")
