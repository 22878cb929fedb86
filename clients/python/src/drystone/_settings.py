"""Reads a client's settings from its arguments, or else from the environment."""

import os
import re
import ssl
import urllib.parse
from collections.abc import Iterable
from dataclasses import dataclass, field

DEV_CLUSTER = "127.0.0.1:12380,127.0.0.1:22380,127.0.0.1:32380"
MAX_PEM_BYTES = 16 << 20  # The file may be a device.
BYTE_ORDER_MARK = "\ufeff"

Path = str | os.PathLike[str]


@dataclass(frozen=True)
class Endpoint:
    """The address of a node, or of a proxy in front of nodes."""

    url: str
    uses_tls: bool
    host: str
    port: int
    authority: str  # the value of the header Host
    prefix: str  # the path under which a proxy serves the API


@dataclass(frozen=True)
class Settings:
    endpoints: list[Endpoint]
    token: str = field(repr=False)
    ca: str  # the path of the CA's file; empty for the system's CAs
    client_cert: str  # the path of the client's certificate and key; may be empty


def read_settings(
    endpoints: str | Iterable[str] | None,
    token: str | None,
    ca: Path | None,
    client_cert: Path | None,
) -> Settings:
    """Return the settings, or raise ValueError. An argument of None selects its variable."""
    ca_path = read_path(ca, "DRYSTONE_CA")
    if os.path.isdir(ca_path):
        ca_path = os.path.join(ca_path, "ca.pem")
    cert_path = read_path(client_cert, "DRYSTONE_CLIENT_CERT")
    scheme = "https" if ca_path or cert_path else "http"
    return Settings(read_endpoints(endpoints, scheme), read_token(token), ca_path, cert_path)


def read_path(given: Path | None, variable: str) -> str:
    path = os.environ.get(variable, "") if given is None else os.fspath(given)
    return os.path.abspath(path) if path else ""  # A job may change the working directory.


def read_token(token: str | None) -> str:
    # Error trackers hide a variable by its name, so only the variable "token" may have the value.
    source = "the token"
    if token is None:
        source = "DRYSTONE_TOKEN"
        token = os.environ.get(source, "")
    token = token.strip(BYTE_ORDER_MARK).strip()
    if not re.fullmatch("[!-~]*", token):
        raise ValueError(f"{source} must be printable ASCII without spaces")
    return token


def read_endpoints(given: str | Iterable[str] | None, scheme: str) -> list[Endpoint]:
    source = "the argument endpoints"
    if given is None:
        source = "DRYSTONE_ENDPOINTS"
        given = os.environ.get(source, "").strip() or DEV_CLUSTER
    text = given if isinstance(given, str) else ",".join(given)
    addresses = re.findall(rf"[^,\s{BYTE_ORDER_MARK}]+", text)
    if not addresses:
        raise ValueError(f"{source} is invalid: it has no address")
    try:
        return [parse_endpoint(address, scheme) for address in addresses]
    except ValueError as error:
        raise ValueError(f"{source} is invalid: {error}") from None


def parse_endpoint(address: str, scheme: str) -> Endpoint:
    """Parse a URL, or host:port with the given scheme."""
    if "@" in address:  # The message must not repeat a password.
        raise ValueError("an address must have no user or password; pass a token instead")
    invalid = ValueError(f"{address!r} is neither host:port nor a URL such as https://host:port")
    if address.startswith(":"):  # a listen address
        address = "localhost" + address
    if not re.fullmatch("[!-~]*[:/][!-~]*", address):
        raise invalid
    try:
        url = urllib.parse.urlsplit(address if "://" in address else f"{scheme}://{address}")
        port = url.port
        host = url.hostname or ""
        host.encode("idna")  # A connection would raise UnicodeError for "a..b".
    except ValueError:
        raise invalid from None
    if url.scheme not in ("http", "https") or not host or url.query:
        raise invalid
    uses_tls = url.scheme == "https"
    if port is None:
        port = 443 if uses_tls else 80
    return Endpoint(url.geturl(), uses_tls, host, port, url.netloc, url.path.rstrip("/"))


def load_tls(settings: Settings) -> ssl.SSLContext:
    """Load the files of the settings, or raise ValueError."""
    try:
        context = ssl.create_default_context(cadata=read_pem(settings.ca) if settings.ca else None)
    except OSError as error:
        raise ValueError(
            f"cannot load DRYSTONE_CA from {settings.ca}: {error.strerror}. "
            "It, or the argument ca, must name the cluster's ca.pem."
        ) from None
    try:
        if settings.client_cert:
            # Without a password, OpenSSL would prompt for one.
            context.load_cert_chain(settings.client_cert, password="")
    except OSError as error:
        raise ValueError(
            f"cannot load DRYSTONE_CLIENT_CERT from {settings.client_cert}: {error.strerror}. "
            "It, or the argument client_cert, must name one PEM file with a certificate and its "
            "unencrypted key."
        ) from None
    return context


def read_pem(path: str) -> str:
    """Read certificates that may be in UTF-16, be indented, or be joined without a line break."""
    with open(path, "rb") as file:
        text = file.read(MAX_PEM_BYTES).replace(b"\0", b"").decode("ascii", errors="ignore")
    if "-----BEGIN CERTIFICATE" not in text:  # Without data, ssl would trust the system's CAs.
        raise OSError(0, "it has no certificate in PEM format")
    lines = text.replace("-----BEGIN", "\n-----BEGIN").splitlines()
    return "".join(line.strip() + "\n" for line in lines if line.strip())
