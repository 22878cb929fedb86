"""The public client."""

from collections.abc import Iterable

from ._cluster import Cluster
from ._settings import Path, read_settings


class Client:
    """A connection to a cluster, for use with Queue. Threads and child processes may share it.

    The constructor sends no request. An argument that is None is read from the environment:

        endpoints    DRYSTONE_ENDPOINTS    the nodes, as host:port or URLs, in a list or with
                                           commas; by default the nodes of `drystone dev`
        token        DRYSTONE_TOKEN        a token with the role write
        ca           DRYSTONE_CA           a PEM file with the cluster's CA, or its directory
        client_cert  DRYSTONE_CLIENT_CERT  a PEM file with a client certificate and its key

    With either file, host:port means HTTPS, and new connections use a file that has been renewed.
    An invalid address, token or file raises ValueError.

    If one endpoint has a bad certificate, or a proxy answers there with an error such as 404, the
    client tries the next endpoint. A mistake that all endpoints share raises RefusedError at once,
    unless one of them is down. At an endpoint where a node has replied before, the client treats a
    404 as a proxy's reload, and retries.

    A client may be created before gevent patches the standard library, as with gunicorn --preload.
    It then reads its TLS files again.
    """

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        token: str | None = None,
        ca: Path | None = None,
        client_cert: Path | None = None,
    ) -> None:
        self._cluster = Cluster(read_settings(endpoints, token, ca, client_cert))

    def __repr__(self) -> str:
        return f"Client({[endpoint.url for endpoint in self._cluster.settings.endpoints]!r})"
