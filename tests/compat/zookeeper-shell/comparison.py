"""Transcripts of shells, without the values that differ between runs."""

import difflib
import re
from collections.abc import Iterable
from pathlib import Path

from shells import Result, Shell
from waiting import Failure

# Java prints events from another thread, even within a line, so they are compared separately.
EVENT = re.compile(r"\n(WATCHER::|WatchedEvent .*)\n")
VARIABLE = re.compile(r"0x[1-9a-f]\w*|(?<=zxid: )\d+|\w{3} \w{3} \d\d [\d:]{8} UTC 2\d{3}|127\.0\.0\.1:\d+")


def of_script(shell: Shell, servers: str) -> list[str]:
    script = Path(__file__).with_name("script.txt").read_text(encoding="utf-8")
    result = shell.run(servers, script=re.sub("(?m)^#.*", "", script).replace("SERVERS", servers))
    # In Java, the Closed event races with the next session and with the exit.
    events = [it for it in EVENT.findall(result.stdout) if "path:/" in it]
    return streams(result) + [VARIABLE.sub("*", event) for event in events]


def of_commands(shell: Shell, servers: str, commands: Iterable[str]) -> list[str]:
    """Starts a shell for each command."""
    return [line for it in commands for line in (f"$ {it}", *streams(shell.run(servers, *it.split())))]


def streams(result: Result) -> list[str]:
    text = f"{EVENT.sub('', result.stdout)}# stderr\n{result.stderr}# exit={result.returncode}"
    return VARIABLE.sub("*", text).split("\n")


def compare(java: list[str], ours: list[str], server: str) -> None:
    if java != ours:
        raise Failure("\n".join(difflib.unified_diff(java, ours, "Java", f"Klamm's shell on {server}", lineterm="")))
