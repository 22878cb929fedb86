"""A command of `drystone lock` for TestSharedLock. lockholders_test.go describes it.

Its last argument is the path of drystone, with which it reads the lock's key.
"""

import os
import subprocess
import sys
import time

name, path, barrier, drystone = sys.argv[1:]
journal = os.open(path, os.O_WRONLY | os.O_APPEND)


def record(event: str) -> None:
    os.write(journal, f"{event} 0 0 {os.environ['DRYSTONE_FENCING_TOKEN']} {name}\n".encode())


record("start")
time.sleep(0.02)
if os.path.exists(barrier):
    os.write(1, b"waits at the barrier\n")
while os.path.exists(barrier):
    time.sleep(0.01)
record("done")
stored = subprocess.run([drystone, "kv", "get", "lock"], stdout=subprocess.PIPE, text=True).stdout
if stored.strip() != os.environ["DRYSTONE_LOCK_VALUE"]:
    sys.exit(3)
record("held")
