"""Waits for what has to happen, and fails when it does not."""

import time

# A busy machine may need minutes to start a program in Java.
SECONDS_MAX = 300
LOOK_AGAIN_SECONDS = 0.2


class Failure(Exception):
    """Something did not hold; the message says what."""


class NotYet(Failure):
    """Something cannot be had now, but may be later."""


def until(what, is_true, seconds_max=SECONDS_MAX, poll_seconds=LOOK_AGAIN_SECONDS):
    """Returns the first result that is true."""
    deadline = time.monotonic() + seconds_max
    while True:
        try:
            why = result = is_true()
        except (NotYet, OSError) as failure:
            why, result = failure, None
        if result:
            return result
        if time.monotonic() > deadline:
            raise Failure(f"not in {seconds_max} s: {what} ({why})")
        time.sleep(poll_seconds)


def expect(what: object, found: object, expected: object) -> None:
    if found != expected:
        raise Failure(f"{what!s:.2000}:\n  found    {found!r:.2000}\n  expected {expected!r:.2000}")
