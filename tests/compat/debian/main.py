"""The Debian package: main.py KLAMM SCRATCH DIST

Checks the package in DIST with lintian, then installs, runs, upgrades and purges it under a real systemd.
Needs root on Debian, with lintian, mmdebstrap and systemd-container.
"""

import re
import shutil
import sys
from pathlib import Path

from machine import Machine, booted, run
from waiting import Failure, expect, until

CONFIG = "/etc/klamm/server.properties"
TOPIC = "--bootstrap-server 127.0.0.1:9092 --topic orders"
TOOLS = "/usr/lib/klamm/bin"


def write_next_version(package: Path, scratch: Path, path: Path) -> None:
    tree = scratch / "next"
    run("dpkg-deb", "--raw-extract", package, tree)
    control = tree / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: .*", r"\g<0>+next", control.read_text()))
    run("dpkg-deb", "-Znone", "--build", tree, path)


def expect_records(machine: Machine) -> None:
    consume = f"{TOOLS}/kafka-console-consumer {TOPIC} --from-beginning --max-messages 3 --timeout-ms 60000"
    expect("the records", machine.sh(f"{consume} 2>/dev/null | sort").split(), ["1", "2", "3"])


def expect_manual(machine: Machine) -> None:
    """The links between the user's pages resolve. The package has neither the sources nor `internals`."""
    manual = (machine.root / "usr/share/doc/klamm/docs").resolve()
    expect("the first page", (manual / "install/debian.md").is_file(), True)
    for page in manual.rglob("*.md"):
        prose = re.sub(r"(?ms)^```.*?^```", "", page.read_text())
        for link in re.findall(r"\]\(([^):#\s]+)[)#]", prose):
            target = (page.parent / link).resolve()
            if target.is_relative_to(manual) and not target.is_relative_to(manual / "internals"):
                expect(f"{link} in {page.name}", target.exists(), True)


def installation_starts_nothing(machine: Machine) -> None:
    machine.sh("dpkg --install /opt/first.deb")
    expect("the unit", (machine.unit("ActiveState"), machine.unit("UnitFileState")), ("inactive", "disabled"))
    owners = machine.sh("stat --format %U:%G:%a /etc/klamm /var/lib/klamm").split()
    expect("the owners", owners, ["root:klamm:750", "klamm:klamm:750"])
    expect("systemd's warnings", machine.sh("systemd-analyze verify klamm.service"), "")
    machine.sh("systemd-analyze security --offline=true --threshold=20 /lib/systemd/system/klamm.service")
    machine.sh("man --where klamm klamm-topics")
    expect_manual(machine)


def a_started_unit_is_ready(machine: Machine) -> None:
    machine.sh("systemctl enable --now klamm; runuser --user klamm klamm server status")
    machine.sh(f"{TOOLS}/kafka-topics.sh {TOPIC} --create; seq 3 | klamm console-producer {TOPIC}")
    expect_records(machine)
    expect("warnings", re.findall(".* (?:WARN|ERROR) .*", machine.sh("journalctl --unit klamm")), [])


def the_registry_keeps_a_schema_across_a_restart(machine: Machine) -> None:
    expect("systemd's warnings", machine.sh("systemd-analyze verify klamm-schema-registry.service"), "")
    machine.sh("""
        systemctl enable --now klamm-schema-registry
        echo '"long"' >/tmp/id.avsc
        klamm schemas register ids /tmp/id.avsc
        systemctl restart klamm-schema-registry
    """)
    expect("the schema", machine.sh("klamm schemas get ids").strip(), '"long"')


def a_node_is_not_restarted_outside_its_unit(machine: Machine) -> None:
    pid = machine.unit("MainPID")
    refusal = machine.sh("! runuser --user klamm klamm server restart")
    expect(refusal, ("systemctl restart" in refusal, machine.unit("MainPID")), (True, pid))


def a_killed_node_is_restarted(machine: Machine) -> None:
    machine.sh(f"kill -KILL {machine.unit('MainPID')}")
    until("the restart", lambda: (machine.unit("NRestarts"), machine.unit("ActiveState")) == ("1", "active"))
    expect_records(machine)


def an_upgrade_keeps_process_and_configuration(machine: Machine) -> None:
    pid = machine.unit("MainPID")
    machine.sh(f"echo num.io.threads=4 >>{CONFIG}")
    expect("the advice", "systemctl restart" in machine.sh("dpkg --install /opt/next.deb"), True)
    expect("the process", machine.unit("MainPID"), pid)
    machine.sh(f"grep num.io.threads=4 {CONFIG}; systemctl restart klamm")
    expect_records(machine)


def another_cluster_id_prevents_the_start(machine: Machine) -> None:
    machine.sh("systemctl stop klamm; echo CLUSTER_ID=$(klamm storage random-uuid) >>/etc/default/klamm")
    machine.expect_failed_start("belongs to cluster")
    machine.sh("sed --in-place /^CLUSTER_ID/d /etc/default/klamm; systemctl start klamm")


def a_missing_disk_is_not_formatted(machine: Machine) -> None:
    machine.sh("systemctl stop klamm; mv /var/lib/klamm /srv/disk")
    expect("the result of the stop", machine.unit("Result"), "success")
    machine.expect_failed_start("check that its disks are mounted")
    expect("formatted directories", machine.sh("find /var/lib/klamm -name meta.properties"), "")


def other_directories_need_a_drop_in(machine: Machine) -> None:
    machine.sh(f"sed --in-place s,/var/lib/klamm/,/srv/disk/, {CONFIG}")
    machine.expect_failed_start("Read-only file system")
    drop_ins = machine.root / "etc/systemd/system/klamm.service.d"
    drop_ins.mkdir()
    (drop_ins / "disks.conf").write_text("[Service]\nReadWritePaths=-/srv/disk\n")
    machine.sh("systemctl daemon-reload; systemctl reset-failed; systemctl start klamm")
    expect_records(machine)
    machine.sh("systemctl stop klamm; rm -r /var/lib/klamm; mv /srv/disk /var/lib/klamm")
    machine.sh(f"sed --in-place s,/srv/disk/,/var/lib/klamm/, {CONFIG}; systemctl start klamm")
    shutil.rmtree(drop_ins)


def a_reinstallation_says_how_to_start(machine: Machine) -> None:
    machine.sh("dpkg --remove klamm")
    expect("the advice", "systemctl enable --now" in machine.sh("dpkg --install /opt/next.deb"), True)
    machine.sh(f"grep num.io.threads=4 {CONFIG}; systemctl enable --now klamm")
    expect_records(machine)


def a_purge_keeps_the_data(machine: Machine) -> None:
    machine.sh("dpkg --purge klamm")
    expect("the process", machine.unit("MainPID"), "0")
    left = machine.sh("find /etc /usr /var/lib -name '*klamm*' -prune | sort").split()
    expect("what is left", left, ["/var/lib/klamm", "/var/lib/klamm-service"])
    machine.sh("dpkg --install /opt/next.deb")
    a_missing_disk_is_not_formatted(machine)
    machine.sh("rm -r /var/lib/klamm; mv /srv/disk /var/lib/klamm; systemctl start klamm")
    expect_records(machine)


def an_emptied_node_starts_a_secured_cluster(machine: Machine) -> None:
    """The steps of docs/install/debian.md."""
    machine.sh("""
        systemctl stop klamm
        rm -r /var/lib/klamm/data /var/lib/klamm-service/formatted
        cd /root
        klamm security setup secured --node 1@127.0.0.1 >steps
        mv secured/node-1 /etc/klamm
        chown -R klamm: /etc/klamm/node-1
        cp /etc/klamm/node-1/server.properties /etc/klamm
        runuser --user klamm -- sh -c "$(grep '^klamm storage format' steps)"
        systemctl enable --now klamm
        klamm topics --bootstrap-server 127.0.0.1:9092 --command-config secured/admin.properties --list
    """)


def main(scratch: Path, package: Path) -> None:
    if missing := [tool for tool in ["lintian", "mmdebstrap", "systemd-nspawn"] if not shutil.which(tool)]:
        raise Failure(f"install {', '.join(missing)}")
    run("lintian", "--allow-root", "--fail-on", "error,warning", package)
    with booted(scratch) as machine:
        shutil.copy(package, machine.root / "opt/first.deb")
        write_next_version(package, scratch, machine.root / "opt/next.deb")
        for check in [
            installation_starts_nothing,
            a_started_unit_is_ready,
            the_registry_keeps_a_schema_across_a_restart,
            a_node_is_not_restarted_outside_its_unit,
            a_killed_node_is_restarted,
            an_upgrade_keeps_process_and_configuration,
            another_cluster_id_prevents_the_start,
            a_missing_disk_is_not_formatted,
            other_directories_need_a_drop_in,
            a_reinstallation_says_how_to_start,
            a_purge_keeps_the_data,
            an_emptied_node_starts_a_secured_cluster,
        ]:
            # The checks together could exceed the limit of five starts in 10 s.
            machine.sh("systemctl reset-failed")
            check(machine)
            print("ok:", check.__name__.replace("_", " "), flush=True)


if __name__ == "__main__":
    main(Path(sys.argv[2]).resolve(), next(Path(sys.argv[3]).resolve().glob("*.deb")))
