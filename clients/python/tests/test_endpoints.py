"""Endpoints with TLS, proxies, and faults that concern only one endpoint."""

import os
import ssl
import subprocess
import sys
import tempfile
import traceback
from datetime import timedelta
from unittest import mock

import drystone
from drystone import _cluster, _upload
from drystone._settings import read_settings
from scripted import WAIT_SECONDS, TestCase, problem

NO_ROUTE = (404, b"no route")
FOREIGN_RESPONSES = [NO_ROUTE, (404, {"code": "NoRoute"}), (200, b"<html>"), (302, b"")]

PRELOADED_PROGRAM = """
import os, sys, drystone, gevent.monkey
queue = drystone.Queue(drystone.Client(sys.argv[1], ca=sys.argv[2]), "mails")
queue.enqueue("before")
if sys.argv[3] == "fork" and os.fork():
    sys.exit(os.waitstatus_to_exitcode(os.wait()[1]))
gevent.monkey.patch_all()
queue.enqueue("after")
queue.enqueue("again")
"""


class ProxyTest(TestCase):
    def test_foreign_endpoint_is_passed_over(self):
        for response in [*FOREIGN_RESPONSES, (403, b""), problem(400, "tls_required")]:
            with self.subTest(response):
                wrong = self.start_node()
                wrong.defaults["push"] = response
                queue = self.queue_at(wrong.address, self.node.address)
                queue.enqueue(1)
                queue.enqueue(2)
                self.assertEqual(len(wrong.requests), 1)

    def test_foreign_endpoint_does_not_end_the_wait_for_a_leader(self):
        wrong = self.start_node()
        wrong.defaults["push"] = NO_ROUTE
        self.node.script("push", *3 * [problem(503, "no_leader")])
        self.queue_at(wrong.address, self.node.address).enqueue(1)
        self.assertEqual(len(self.node.requests), 4)

    def test_shared_mistake_is_reported_without_a_backoff(self):
        self.tune(_cluster, MIN_RETRY_SECONDS=600)
        nodes = [self.start_node() for _ in range(3)]
        for node in nodes:
            node.defaults["push"] = NO_ROUTE
        queue = self.queue_at(*[node.address for node in nodes])
        self.assertRaisesRegex(drystone.RefusedError, "status 404", queue.enqueue, 1)
        self.assertEqual([len(node.requests) for node in nodes], [1, 1, 1])

    def test_worker_outlasts_a_reload(self):
        self.queue.enqueue(1)
        self.node.script("reserve", *FOREIGN_RESPONSES)
        values = []
        self.drain(lambda value, job: values.append(value), "mail")
        self.assertEqual(values, ["mail"])

    def test_refusal_of_the_request_is_not_taken_for_a_reload(self):
        self.queue.enqueue(1)
        self.node.script("push", (413, b"too large"))
        self.assertRaisesRegex(drystone.RefusedError, "status 413", self.queue.enqueue, 2)

    def test_error_names_both_the_mistake_and_the_outage(self):
        self.node.defaults["push"] = NO_ROUTE
        queue = self.queue_at(self.node.address, self.closed_address())
        with self.assertRaisesRegex(drystone.RefusedError, "status 404.*refused"):
            queue.enqueue(1, retry_for=timedelta(seconds=2))


class TLSTest(TestCase):
    def start_secure_node(self):
        """Return a node, and the file of its self-signed certificate."""
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        certificate = os.path.join(directory.name, "certificate.pem")
        key = os.path.join(directory.name, "key.pem")
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1"
        subject = "-subj /CN=node -addext subjectAltName=IP:127.0.0.1"
        files = ["-out", certificate, "-keyout", key]
        subprocess.run(command.split() + subject.split() + files, check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        node = self.start_node()
        accept = node.get_request

        def accept_with_tls():
            connection, address = accept()
            return context.wrap_socket(connection, server_side=True), address

        node.get_request = accept_with_tls
        return node, certificate

    def test_bad_certificate_stops_only_its_endpoint(self):
        bad, _ = self.start_secure_node()
        good, ca = self.start_secure_node()
        drystone.Queue(drystone.Client([bad.address, good.address], ca=ca), "mails").enqueue(1)
        self.assertEqual((len(bad.requests), len(good.requests)), (0, 1))
        queue = drystone.Queue(drystone.Client(2 * [bad.address], ca=ca), "mails")
        self.assertRaisesRegex(drystone.RefusedError, "Check DRYSTONE_CA", queue.enqueue, 1)

    def test_client_from_before_the_patch_of_gevent(self):
        python = find_python_with_gevent()
        if python is None:
            self.skipTest("gevent is not installed")
        node, ca = self.start_secure_node()
        for mode in ["fork", "same process"]:
            with self.subTest(mode):
                node.requests.clear()
                command = [python, "-BWignore", "-c", PRELOADED_PROGRAM, node.address, ca, mode]
                subprocess.run(command, check=True, timeout=3 * WAIT_SECONDS)
                before, after, again = [request.port for request in node.requests]
                self.assertNotEqual(before, after)
                self.assertEqual(after, again)

    def test_traceback_has_no_token(self):
        node, ca = self.start_secure_node()
        queue = drystone.Queue(drystone.Client(node.address, ca=ca, token="sesame"), "mails")
        for method in ["send", "read"]:
            for value in [1, 2 * _upload.CHUNK_BYTES * "x"]:
                with mock.patch.object(ssl.SSLSocket, method, interrupt_client(method)):
                    self.assert_hides_token(KeyboardInterrupt, lambda: queue.enqueue(value))
        self.assert_hides_token(ValueError, lambda: read_settings("a:1", "open sesame", "", ""))

    def assert_hides_token(self, kind, call):
        """Check the variables that an error tracker would record. It hides those named token."""
        try:
            call()
        except kind as error:
            for frame, _ in traceback.walk_tb(error.__traceback__):
                for name, value in frame.f_locals.items():
                    if name != "token":
                        self.assertNotIn("sesame", repr(value), f"{frame}: {name}")
        else:
            self.fail(f"the call has not raised {kind}")


def interrupt_client(method):
    """Return a replacement for a method of SSLSocket, which fails in the client."""
    original = getattr(ssl.SSLSocket, method)

    def replacement(sock, *arguments):
        if not sock.server_side:
            raise KeyboardInterrupt
        return original(sock, *arguments)

    return replacement


def find_python_with_gevent():
    for python in filter(os.path.exists, [sys.executable, "/usr/bin/python3"]):
        if subprocess.run([python, "-c", "import gevent"], capture_output=True).returncode == 0:
            return python
    return None
