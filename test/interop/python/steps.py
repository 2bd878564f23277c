"""Helpers that both tours share: waiting, checking, and sending commands to the test."""
import faulthandler
import time

PARTITIONS = 4
PER_CODEC = 100

# Some calls of the clients have no timeout. This shows where a tour hangs, before its test gives up.
faulthandler.dump_traceback_later(240)


def until(what, condition, failures=()):
    deadline = time.monotonic() + 60
    while not condition():
        if failures or time.monotonic() > deadline:
            raise AssertionError(f"no {what} within a minute; {list(failures)}")
        time.sleep(0.02)


def check(what, expected, actual):
    if expected != actual:
        raise AssertionError(f"{what}: {actual!r} instead of {expected!r}")


def ask(line):
    print(line, flush=True)
    input()


def expected_of(key, codecs):
    """The values of a key in the order in which they were produced."""
    return [f"{codec}-{at}" for codec in codecs for at in range(PER_CODEC) if at % 10 == key]
