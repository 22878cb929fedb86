import os

import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

tls = {"ssl": True, "ssl_ca_certs": "ca.pem"}
nodes = [node.split(":") for node in os.environ["NODES"].split(",")]
sentinels = {"password": os.environ["TOKEN"], "socket_timeout": 3, **tls}
sentinel = redis.Sentinel(nodes, sentinel_kwargs=sentinels)
connection = sentinel.master_for(
    "drystone", password=os.environ["TOKEN"], socket_timeout=None, **tls,
    retry=Retry(ConstantBackoff(0.5), 60), retry_on_error=[redis.ConnectionError],
)
