"""Checks a `klamm` command that is not run against `--help`: the command and its options must exist."""

import functools
import re
import subprocess
from pathlib import Path

WORD = re.compile(r"[a-z][a-z0-9-]*")


@functools.cache
def help_text(klamm: Path, path: tuple[str, ...]) -> str:
    words = [*path, "--help"] if path else ["help", "all"]
    result = subprocess.run([klamm, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    return result.stdout + result.stderr


def is_subcommand(klamm: Path, path: tuple[str, ...], word: str) -> bool:
    """The overview lists a command with all its words, and a tool's help lists the tool's own subcommands."""
    is_in_overview = re.search(rf"^ +(klamm )?{' '.join([*path, word])}\s", help_text(klamm, ()), re.MULTILINE)
    return bool(is_in_overview or re.search(rf"(^ +|[{{,]){word}[\s,}}]", help_text(klamm, path), re.MULTILINE))


def find_problem(klamm: Path, command: str) -> str | None:
    words = re.split(r" [|&;#>]", command)[0].split()[1:]
    path: tuple[str, ...] = ()
    # Some of Kafka's tools take options before their subcommand.
    for word in words:
        if WORD.fullmatch(word) and is_subcommand(klamm, path, word):
            path += (word,)
    if words and WORD.fullmatch(words[0]) and words[0] not in ("help", *path[:1]):
        return f"`{command}`: there is no command `{words[0]}`"
    texts = "\n".join(help_text(klamm, path[:length]) for length in range(len(path) + 1))
    options = [option[0] for word in words if (option := re.match(r"--[a-z][a-z0-9.-]*", word))]
    unknown = [option for option in options if not re.search(rf"{re.escape(option)}(?![\w-])", texts)]
    return f"`{command}`: there is no option `{unknown[0]}`" if unknown else None
