# Writes for ever through the sentinels in its arguments, and prints the node of each write.
import os
import sys
import time

import redis

ca = os.environ["REDIS_CA"]
tls = {"ssl": True, "ssl_ca_certs": ca} if ca else {}
sentinel = redis.Sentinel([address.split(":") for address in sys.argv[1:]], sentinel_kwargs=tls)
r = sentinel.master_for("mymaster", password=os.environ["REDIS_TOKEN"] or None, **tls)

while True:
    try:
        r.incr("redis-py")
        print(r.info("raft")["raft_node_id"], flush=True)
    except redis.RedisError:
        pass
    time.sleep(0.05)
