"""The ways in which plugins are installed. None has a ServiceLoader manifest, as with most older plugins."""

import re
import zipfile
from pathlib import Path

from stage import SUFFIX, Stage, expect, hosts
from topics import read
from waiting import until


def check_plugin_path(stage: Stage) -> None:
    hub, other = stage.scratch / "hub components", stage.scratch / "other"
    for version in ("1.0", "2.0"):
        pack(stage, hub / f"counter-{version}/lib/counter.jar", "Counter", version=version)
        (hub / f"counter-{version}/manifest.json").write_text("{}")
    pack(stage, hub / "counter-1.0/lib/beside.jar", "Database")
    pack(stage, hub / "uber.jar", "Gauge", "Database")
    pack(stage, other / "transform/shout.jar", "Shout")
    pack(stage, other / "unused/unused.jar", "Vault", "Database")
    shared = stage.scratch / "shared"
    pack(stage, shared / "shared.jar", "Database")
    properties = {"plugin.path": f"{hub}, {other},{stage.scratch / 'missing'}", "plugin.discovery": None}
    with stage.worker("layouts", properties, CLASSPATH=f"{shared}/*") as worker:
        shout = {"transforms": "a", "transforms.a.type": "probe.Shout", "transforms.a.leak.file": other / "none"}
        stage.start_counter(worker, "old", {"connector.plugin.version": "1.0", "value.converter": "Gauge", **shout})
        stage.start_counter(worker, "latest")
        expect([worker.wait_for(name)["connector"]["version"] for name in ("old", "latest")], ["1.0", "2.0"])
        records = until("records arrive", lambda: read(stage.cluster.bootstrap, "old"))
        expect(records[0].value, f"1{SUFFIX} of 1")
        [jvm] = hosts(worker)
        drivers = re.findall(rf"driver of .*/(\w+)\.jar pid={jvm} ", worker.log())
        expect(sorted(drivers), ["beside", "shared", "uber"])


def check_libs(stage: Stage) -> None:
    libs = stage.scratch / "kafka/libs"
    pack(stage, libs / "counter.jar", "Counter")
    for jar in stage.kafka_home.glob("libs/*.jar"):
        (libs / jar.name).symlink_to(jar)
    properties = {"klamm.java.kafka.home": libs.parent, "plugin.path": None, "plugin.discovery": None}
    with stage.worker("libs", properties) as worker:
        stage.start_counter(worker, "libs")
        stage.wait_for_progress("libs")


def pack(stage: Stage, jar: Path, *classes: str, version: str = "1.0") -> None:
    jar.parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(jar, "w") as archive:
        archive.writestr("META-INF/MANIFEST.MF", f"Implementation-Version: {version}\n")
        if "Database" in classes:
            archive.writestr("META-INF/services/java.sql.Driver", "probe.Database")
        for name in classes:
            for file in stage.scratch.glob(f"plugins/probe/probe/{name}*.class"):
                archive.write(file, f"probe/{file.name}")
