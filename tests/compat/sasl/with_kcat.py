"""The driver for kcat: with_kcat.py CA. README.md describes its input and output."""

import re
import subprocess
import sys
import uuid

TIMEOUT_SECONDS = 60


def exchange(protocol, address, mechanism, user, password):
    command = ["kcat", "-b", address, "-t", "logins"]
    command += ["-X", f"security.protocol={protocol}", "-X", f"ssl.ca.location={sys.argv[1]}"]
    command += ["-X", f"sasl.mechanism={mechanism}"]
    command += ["-X", f"sasl.username={user}", "-X", f"sasl.password={password}"]
    value = str(uuid.uuid4())
    for mode in (["-P"], ["-C", "-o", "-1", "-c", "1"]):
        done = subprocess.run(
            command + mode, input=value, capture_output=True, text=True, timeout=TIMEOUT_SECONDS
        )
        sys.stderr.write(done.stderr)
        if done.returncode != 0:
            cause = re.search("SASL .*", done.stderr)
            return f"exit code {done.returncode}: {cause and cause[0]}"
    return "ok" if done.stdout.strip() == value else "the record was not consumed"


for line in sys.stdin:
    print(exchange(*line.split()))
