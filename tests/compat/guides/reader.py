"""Follows one page as a reader would: reader.py KLAMM FOLDER PAGE

main.py starts this program in its own network, process and mount namespaces. The commands therefore
run word for word, with the default ports and paths, and all their processes end with this program.
"""

import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

from blocks import Block, Command, blocks, given_scripts
from waiting import Failure, NotYet, until

ROOT = Path(__file__).parents[3]
# A page may use these folders of the checkout.
COPIED_FOLDERS = ("config", "examples", "packaging")
# A page may write to these folders. The changes go to an overlay, and never reach the machine.
SYSTEM_FOLDERS = ("/etc", "/mnt", "/opt", "/srv", "/tmp", "/var")
COMMAND_SECONDS_MAX = 120
RETRY_SECONDS_MAX = 60
# A cluster takes a moment to reach a state, so a command that only reads is repeated until it shows that state.
READS = re.compile(
    r"[ -](list|describe|health|status|consume|show|lag|metrics|verify|get|ls)\b|^(ls|cat|grep) "
    r"|^curl (?!.*(-X|-d |--data|--json))|^psql .*SELECT",
    re.DOTALL,
)
# Each command gets a new shell. The variables and the working directory carry over through a file.
SHELL = """. "$KLAMM_GUIDE_STATE"
trap 'code=$?; { export -p; printf "cd %q\\n" "$PWD"; } >"$KLAMM_GUIDE_SAVE"; exit $code' EXIT
set -a -e
"""


class Reader:
    def __init__(self, klamm: Path, folder: Path) -> None:
        self.folder = folder
        self.state = folder / "state.sh"
        self.command_count = 0
        for name in ("bin", "home", "work"):
            (folder / name).mkdir()
        (folder / "bin/klamm").symlink_to(klamm)
        files = subprocess.check_output(["git", "ls-files", *COPIED_FOLDERS], cwd=ROOT, text=True)
        for name in files.splitlines():
            (folder / "work" / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, folder / "work" / name)
        self.state.write_text("")
        self.environment = {
            "CHECKOUT": str(ROOT),
            "HOME": str(folder / "home"),
            "KLAMM_GUIDE_STATE": str(self.state),
            "LANG": "C.UTF-8",
            "PATH": f"{folder / 'bin'}:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "REAL_HOME": os.environ["HOME"],
        }

    def follow(self, block: Block) -> None:
        for script in given_scripts(block):
            self.run(Command(block.line, script.read_text()), may_fail=False)
        if path := block.options.get("file") or block.options.get("append"):
            redirection = ">" if "file" in block.options else ">>"
            script = f"mkdir -p \"$(dirname {path})\"\ncat {redirection}{path} <<'END_OF_BLOCK'\n{block.text}END_OF_BLOCK"
            return self.run(Command(block.line, script), may_fail=False)
        commands = block.commands()
        server = commands.pop() if "serves" in block.options else None
        for command in commands:
            self.run(command, may_fail="fails" in block.options)
        if server:
            self.serve(server, int(block.options["serves"]))

    def run(self, command: Command, may_fail: bool) -> None:
        if command.is_interrupted:
            return self.run_until_output(command)
        deadline = time.monotonic() + RETRY_SECONDS_MAX

        def attempt() -> bool:
            child, log = self.start(command, keeps_state=True)
            try:
                code = child.wait(COMMAND_SECONDS_MAX)
            except subprocess.TimeoutExpired as late:
                raise Failure(report(command, "does not end", log)) from late
            if (code == 0 or may_fail) and fits(command.output, log.read_text(errors="replace")):
                return True
            is_repeated = command.output and READS.search(command.script) and time.monotonic() < deadline
            raise (NotYet if is_repeated else Failure)(report(command, f"exited with {code}", log))

        until(command.script, attempt, poll_seconds=1)

    def run_until_output(self, command: Command) -> None:
        child, log = self.start(command, keeps_state=False)
        self.await_output(command, child, log)
        os.killpg(child.pid, signal.SIGINT)
        child.wait(COMMAND_SECONDS_MAX)

    def serve(self, command: Command, port: int) -> None:
        """Starts a server that the reader would leave running in another terminal."""
        child, log = self.start(command, keeps_state=False)
        self.await_output(command, child, log, port)

    def await_output(self, command: Command, child: subprocess.Popen[bytes], log: Path, port: int | None = None) -> None:
        def is_there() -> bool:
            if child.poll() is not None:
                raise Failure(report(command, f"exited with {child.returncode}", log))
            if port:
                socket.create_connection(("localhost", port)).close()
            if not fits([*command.output, "…"], log.read_text(errors="replace")):
                raise NotYet(report(command, "still runs", log))
            return True

        until(f"line {command.line}: {command.script}", is_there, RETRY_SECONDS_MAX)

    def start(self, command: Command, keeps_state: bool) -> tuple[subprocess.Popen[bytes], Path]:
        self.command_count += 1
        log = self.folder / f"{self.command_count:03}-line-{command.line}.log"
        saved = self.state if keeps_state else os.devnull
        with open(log, "w") as output:
            child = subprocess.Popen(
                ["bash", "-c", f"KLAMM_GUIDE_SAVE='{saved}'\n{SHELL}export -n KLAMM_GUIDE_SAVE\n{command.script}"],
                cwd=self.folder / "work",
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        return child, log


def fits(shown: list[str], printed: str) -> bool:
    """Compares the output without regard to white space. `…` stands for any text, and no output for all output."""
    # The manual omits the line with which a command names its cluster.
    printed = re.sub(r"(?m)^(Changing the|About to) .*$", "", printed)
    parts = ["".join(part.split()) for part in "\n".join(shown or ["…"]).split("…")]
    return re.fullmatch(".*?".join(map(re.escape, parts)), "".join(printed.split())) is not None


def report(command: Command, outcome: str, log: Path) -> str:
    shown = "\n".join(command.output)
    printed = log.read_text(errors="replace")[-3000:]
    return f"line {command.line}: {command.script.strip()}\n{outcome}\n--- the page shows\n{shown}\n--- the command printed\n{printed}"


def isolate(folder: Path) -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    overlays = folder / "overlays"
    overlays.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", overlays], check=True)
    for path in filter(os.path.isdir, SYSTEM_FOLDERS):
        upper, work = Path(f"{overlays}{path}/upper"), Path(f"{overlays}{path}/work")
        upper.mkdir(parents=True)
        work.mkdir()
        shutil.copymode(path, upper)
        options = f"lowerdir={path},upperdir={upper},workdir={work}"
        subprocess.run(["mount", "-t", "overlay", "-o", options, "overlay", path], check=True)


def main(klamm: Path, folder: Path, page: Path) -> None:
    # A background job of a shell ignores SIGINT. The commands would inherit that, so Ctrl+C could not end them.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    isolate(folder)
    reader = Reader(klamm, folder)
    for block in filter(Block.is_run, blocks(page.read_text())):
        reader.follow(block)


if __name__ == "__main__":
    try:
        main(*map(Path, sys.argv[1:]))
    except Failure as failure:
        sys.exit(str(failure))
