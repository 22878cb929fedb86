import os

from connection import sentinel, tls

connection = sentinel.master_for("drystone", password=os.environ["TOKEN"], socket_timeout=30, **tls)
rival = connection.lock("locks:invoice", timeout=60)


def write_invoice(lock):
    assert not rival.acquire(blocking=False)
    assert lock.extend(600) and connection.ttl(lock.name) > 600


with connection.lock("locks:invoice", timeout=60) as lock:
    write_invoice(lock)

assert rival.acquire(blocking=False)
