"""Runs generated records through Kafka's converters, transforms and predicates, and Klamm's.

Needs JDK 21 or later. README.md describes the format of the cases. To rewrite the recording that
`cargo test -p klamm-connect-plugins` replays, build that package's example `plugin_checker`, and
pass `--seed 0 --count 300 --record tests/compat/connect-plugins/recording.jsonl`.

The generators avoid the known differences in docs/reference/connect-plugins.md. Recorder.java normalizes
two of them instead: unpaired surrogates, and collections without an element schema. The checker
recognizes the cases in which Kafka changes a value and Klamm does not.
"""

import argparse
import json
import os
import random
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from transforms import Transforms
from values import Json

HERE = Path(__file__).resolve().parent
KINDS = [
    Transforms.binary_case,
    Transforms.string_case,
    Transforms.cast_case,
    *[Transforms.header_case, Transforms.json_write_case, Transforms.json_read_case] * 2,
    *[Transforms.date_case, Transforms.pattern_case] * 2,
    *[Transforms.chain_case] * 10,
]
TWO_DIGIT_YEAR = re.compile(r"(?<!y)yy?(?!y)|(?<!Y)YY?(?!Y)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checker", help="the example plugin_checker of connect-plugins")
    parser.add_argument("--count", type=int, default=5000, help="the number of configurations")
    parser.add_argument("--seed", type=int, default=random.getrandbits(40), help="the first seed")
    parser.add_argument("--record", type=Path, help="keep Java's results in this file")
    options = parser.parse_args()
    print(f"{options.count} configurations from seed {options.seed}", flush=True)
    with tempfile.TemporaryDirectory() as scratch:
        cases = Path(scratch, "cases.jsonl")
        with cases.open("w") as out:
            for case in generate(range(options.seed, options.seed + options.count)):
                if not (options.record and depends_on_date(case)):
                    print(json.dumps(case), file=out)
        recording = options.record or Path(scratch, "recording.jsonl")
        record(cases, recording)
        sys.exit(subprocess.run([options.checker, recording]).returncode)


def generate(seeds: range) -> Iterator[Json]:
    classes = set()
    for seed in seeds:
        case = KINDS[seed % len(KINDS)](Transforms(seed))
        classes.update(name for name, _ in case["plugins"])
        yield {"seed": seed} | case
    yield from ({"definition": name} for name in sorted(classes))


def depends_on_date(case: Json) -> bool:
    return any(TWO_DIGIT_YEAR.search(it.get("format", "")) for _, it in case.get("plugins", []))


def record(cases: Path, recording: Path) -> None:
    options = "-Duser.timezone=UTC -Duser.language=en -Duser.country=US"
    path = f"{find_java().parent}{os.pathsep}{os.environ['PATH']}"
    command = [HERE.parent / "kafka/run", HERE / "Recorder.java", cases, recording]
    variables = {"PATH": path, "KAFKA_OPTS": options, "KAFKA_LOG_LEVEL": "ERROR"}
    subprocess.run(command, env=os.environ | variables, check=True)


def find_java() -> Path:
    """Java 17 prints some doubles with more digits, and sizes a copied hash map differently."""
    for home in [Path(os.environ.get("JAVA_HOME", "")), *sorted(Path("/usr/lib/jvm").glob("*"))]:
        release = home / "release"
        version = release.is_file() and re.search(r'JAVA_VERSION="(\d+)', release.read_text())
        if version and int(version[1]) >= 21:
            return home / "bin/java"
    sys.exit("the comparison needs JDK 21 or later: set JAVA_HOME")


if __name__ == "__main__":
    main()
