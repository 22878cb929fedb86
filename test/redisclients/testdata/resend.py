# A countingWriter of resend_test.go: redis-py with its default settings.
import os
import sys
import threading

import redis

host, port = sys.argv[1].split(":")
client = redis.Redis(host, int(port))


def increment(write: int) -> None:
    key = f"n:{write}"
    outcome = "acknowledged"
    try:
        if write % 2 == 0:
            client.incr(key)
        else:
            client.pipeline(transaction=False).set("latest", write).incr(key).execute()
    except redis.RedisError:
        outcome = "failed"
    os.write(1, f"{outcome} {write}\n".encode())  # one write, so that threads do not mix lines


for line in sys.stdin:
    threading.Thread(target=increment, args=(int(line),)).start()
