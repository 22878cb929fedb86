import os

import redis

ca = os.environ["REDIS_CA"]
r = redis.from_url(os.environ["REDIS_URL"], decode_responses=True, **({"ssl_ca_certs": ca} if ca else {}))

assert r.set("n", 1, ex=100) and 0 < r.ttl("n") <= 100
assert r.lpush("jobs", "a", "b") == 2
assert r.brpop(["none", "jobs"], timeout=1) == ("jobs", "a")
assert r.pipeline().incr("n").get("n").execute() == [2, "2"]


def double(p):
    n = int(p.get("n"))
    p.multi()
    p.set("n", 2 * n)


r.transaction(double, "n")
assert r.mget("n", "none") == ["4", None]
assert sorted(r.scan_iter(count=1)) == ["jobs", "n"]
assert r.info()["role"] == "master"
assert [r.execute_command("ONCE", os.getpid(), "INCR", "n") for _ in range(2)] == [5, 5]
