"""Compares Avro with Apache Avro for Java, and Protobuf with protoc."""

import random
import subprocess
from collections import Counter

from avro_pairs import Generator
from maven import class_path
from environment import HERE, client_python
from registry import Node, Registry
from waiting import expect


def compare_avro(registry, count, first_seed):
    pairs = [Generator(seed).pair() for seed in range(first_seed, first_seed + count)]
    command = ["java", "-cp", class_path("org.apache.avro:avro:1.12.2"), HERE / "AvroOracle.java"]
    lines = "".join(f"{writer}\n{reader}\n" for writer, reader in pairs)
    done = subprocess.run(command, input=lines, capture_output=True, encoding="utf-8", check=True)
    printed, seen = iter(done.stdout.split("\n")), Counter()
    for seed, (writer, reader) in enumerate(pairs, first_seed):
        *texts, verdict = next(printed), next(printed), next(printed)
        for role, schema, text in zip("wr", (writer, reader), texts, strict=True):
            registered = registry.register(f"{role}{seed}", schema)
            expect(f"seed {seed}: {schema}: {registered.get('message')}", registered.get("schema", "null"), text)
        if "null" in texts:
            seen["invalid"] += 1
            continue
        checked = registry.request("POST", f"/compatibility/subjects/w{seed}/versions?verbose=true", {"schema": reader})
        expect(f"seed {seed}: reader {reader}, writer {writer}: {checked}", checked["is_compatible"], verdict == "true")
        seen["compatible" if checked["is_compatible"] else "incompatible"] += 1
    expect(f"each kind of pair is common: {seen}", min(seen.values()) > count / 10 and len(seen), 3)
    print(f"{count} Avro pairs have Java's validity, text and verdict: {dict(seen)}")


def check(klamm, scratch, count, seed="0"):
    first_seed = random.randrange(10**9) if seed == "fresh" else int(seed)
    print(f"{count} Avro pairs from seed {first_seed}", flush=True)
    with Node(klamm, scratch, ["klamm"]) as node, Registry(node, "registry") as registry:
        subprocess.run([client_python(), HERE / "protoc_oracle.py", registry.url], cwd=scratch, check=True)
        compare_avro(registry, int(count), first_seed)
