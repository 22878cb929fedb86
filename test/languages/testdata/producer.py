"""Pushes jobs through the proxy of TestPythonPush."""

import os
import socket
from concurrent.futures import ThreadPoolExecutor

from adapter import client


def outcome(stack: str, key: str | None = None) -> str:
    try:
        client.push(stack, b"\xff\x00", key=key)
    except client.RefusedError:
        return "refused"
    except client.UnknownOutcomeError as error:
        assert error.key == key
        return "unknown"
    except ValueError:
        return "invalid"
    return "pushed"


client.push("jobs", "é")  # The proxy loses the first reply.
assert outcome("jobs", "a\nb") == "invalid"
assert outcome("jobs", 17) == "invalid"  # type: ignore[arg-type]
assert outcome("color") == "refused"
assert outcome("color", "lose,pass") == "refused"
assert outcome("jobs", "403") == "refused"
assert outcome("jobs", "lose,403") == "unknown"
assert outcome("jobs", "lose,403") == "pushed"
assert outcome("jobs", "502,403") == "unknown"

# The test examines the connections of a child process and of another thread.
if os.fork() == 0:
    os._exit(outcome("jobs", "child") != "pushed")
assert os.wait()[1] == 0
assert ThreadPoolExecutor().submit(outcome, "jobs", "thread").result() == "pushed"
assert outcome("jobs", "parent") == "pushed"

client.configure(PUSH_SECONDS=0)
assert outcome("jobs", "no_leader") == "refused"
assert outcome("jobs", "502") == "unknown"
with socket.socket() as closed:  # A port without a listener refuses connections.
    closed.bind(("127.0.0.1", 0))
    os.environ["DRYSTONE_ENDPOINTS"] = f"127.0.0.1:{closed.getsockname()[1]}"
    client.reconnect()
    assert ThreadPoolExecutor().submit(outcome, "jobs").result() == "refused"
