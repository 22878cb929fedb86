"""The public client."""

import contextlib
import inspect
from collections.abc import Callable, Iterable

from ._cluster import Cluster
from ._lease import Job
from ._settings import Path, read_settings

Wrap = Callable[[Job], contextlib.AbstractContextManager[object]]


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

    wrap(job) returns a context manager, in which each job of this client's queues is decoded and
    run, for example to trace or time it. It is an ordinary one also for an async handler, which
    inherits its context variables. It runs in the worker's thread, counts towards the job's
    timeout, and ends before the job is acknowledged. At a timeout it receives a BaseException.

    The exception that leaves the context decides the job's outcome. So if wrap suppresses one, the
    job is acknowledged, but without the follow-ups, the part and the result that the handler has
    set. Those that wrap itself has set stay. To pickle the client, wrap must be picklable too.
    """

    def __init__(
        self,
        endpoints: str | Iterable[str] | None = None,
        *,
        token: str | None = None,
        ca: Path | None = None,
        client_cert: Path | None = None,
        wrap: Wrap | None = None,
    ) -> None:
        if wrap is not None:
            check_wrap(wrap)
        self._wrap = wrap
        self._cluster = Cluster(read_settings(endpoints, token, ca, client_cert))

    def __repr__(self) -> str:
        return f"Client({[endpoint.url for endpoint in self._cluster.settings.endpoints]!r})"


def check_wrap(wrap: Wrap) -> None:
    """Refuse a wrap that would fail every job."""
    advice = "write `def wrap(job)` with a yield, under @contextlib.contextmanager, and pass wrap"
    if not callable(wrap) or isinstance(wrap, contextlib.ContextDecorator):
        raise TypeError(f"wrap must be a function that returns a context manager; {advice}")
    inner = inspect.unwrap(wrap)
    if inspect.isasyncgenfunction(inner) or inspect.iscoroutinefunction(inner):
        raise TypeError(f"wrap must not be async, even for an async handler; {advice}")
    if inspect.isgeneratorfunction(wrap):
        raise TypeError(f"wrap returns a generator instead of a context manager; {advice}")
    try:
        inspect.signature(wrap).bind("job")
    except TypeError as error:
        raise TypeError(f"wrap must take the argument job: {error}") from None
    except ValueError:  # A function in C may have no signature.
        pass
