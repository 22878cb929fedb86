"""A client's arguments, its variables, and its files."""

import os
import pathlib
import pickle
import ssl
import tempfile

import drystone
from scripted import TestCase

CA = """-----BEGIN CERTIFICATE-----
MIIBdTCCARugAwIBAgIUILcF8MhXoSVCmE1e1yo+OpZ5wzYwCgYIKoZIzj0EAwIw
DzENMAsGA1UEAwwEdGVzdDAgFw0yNzAxMDMxNjE3NTBaGA8yMTI2MTIxMDE2MTc1
MFowDzENMAsGA1UEAwwEdGVzdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABLqo
7SSSPRIngysJkr5yEmtvdTdzvQcBXJdPsQz4asWzAnuN99LneoPLKV7L+tUqPugV
pmXeStzv4IiKHmNV/N2jUzBRMB0GA1UdDgQWBBRtRQX85Q9l9xhnFG/zysXPC8gK
bjAfBgNVHSMEGDAWgBRtRQX85Q9l9xhnFG/zysXPC8gKbjAPBgNVHRMBAf8EBTAD
AQH/MAoGCCqGSM49BAMCA0gAMEUCIH3vpL9o9OaD91FljYIfSViFMQ/NtPcsFmyE
fQTHzV31AiEA/6XPLu3rBcTiEmZeXKH1hgEaTuWKs+MQPs7a6yGEjeI=
-----END CERTIFICATE-----
"""


class SettingsTest(TestCase):
    def write(self, content, name="ca.pem"):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        path = pathlib.Path(directory.name, name)
        path.write_bytes(content)
        return path

    def test_endpoints(self):
        for given, urls in [
            ("a:1", ["http://a:1"]),
            ("\ufeffa:1, b:2\r\n", ["http://a:1", "http://b:2"]),
            (["a:1", "https://b/api"], ["http://a:1", "https://b/api"]),
            (":1 [::1]:2", ["http://localhost:1", "http://[::1]:2"]),
            (None, [f"http://127.0.0.1:{node}2380" for node in (1, 2, 3)]),
        ]:
            with self.subTest(given):
                self.assertEqual(repr(drystone.Client(given)), f"Client({urls!r})")

    def test_invalid_endpoints(self):
        for given in ["", [], "a", "a:port", "a:99999", "redis://a:1", "a..b:1", "http://", "é:1"]:
            with self.subTest(given), self.assertRaisesRegex(ValueError, "endpoints is invalid"):
                drystone.Client(given)

    def test_messages_repeat_no_secret(self):
        for arguments in [{"endpoints": "http://me:secret@a:1"}, {"token": "secret\r\nX: 1"}]:
            with self.assertRaises(ValueError) as caught:
                drystone.Client(**arguments)
            self.assertNotIn("secret", str(caught.exception))

    def test_arguments_replace_variables(self):
        os.environ["DRYSTONE_ENDPOINTS"] = f"http://{self.node.address}/api/"
        os.environ["DRYSTONE_TOKEN"] = "\ufefffirst\r\n"
        for client in [drystone.Client(), drystone.Client(token="own"), drystone.Client(token="")]:
            drystone.Queue(client, "mails").enqueue(1)
        tokens = [request.headers.get("Authorization") for request in self.node.requests]
        self.assertEqual(tokens, ["Bearer first", "Bearer own", None])
        self.assertEqual(self.node.requests[0].path, "/api/v1/stacks/mails/push")

    def test_ca_as_people_save_it(self):
        for name, content in {
            "clean": CA.encode(),
            "Windows": CA.replace("\n", "\r\n").encode("utf-8-sig"),
            "UTF-16": CA.encode("utf-16"),
            "indented": CA.replace("\n", "\n    ").encode(),
            "joined": (CA.strip() + CA).encode(),
        }.items():
            with self.subTest(name):
                client = drystone.Client("a:1", ca=self.write(content))
                self.assertEqual(repr(client), "Client(['https://a:1'])")
                context = client._cluster.pool.tls
                self.assertEqual(len(context.get_ca_certs()), 1)
                self.assertTrue(context.check_hostname)
                self.assertEqual(context.verify_mode, ssl.CERT_REQUIRED)

    def test_ca_may_be_its_directory(self):
        os.environ["DRYSTONE_CA"] = str(self.write(CA.encode()).parent)
        self.assertEqual(repr(drystone.Client("a:1")), "Client(['https://a:1'])")

    def test_invalid_files(self):
        for path in ["missing.pem", self.write(b""), self.write(CA.encode()[:200])]:
            with self.assertRaisesRegex(ValueError, "cannot load DRYSTONE_CA from"):
                drystone.Client("a:1", ca=path)
        with self.assertRaisesRegex(ValueError, "cannot load DRYSTONE_CLIENT_CERT from"):
            drystone.Client("a:1", client_cert=self.write(CA.encode()))

    def test_renewed_ca_is_loaded_unless_it_is_invalid(self):
        path = self.write(CA.encode())
        pool = drystone.Client("a:1", ca=path)._cluster.pool
        first = pool.refresh_tls()
        self.assertIs(pool.refresh_tls(), first)
        path.write_text("half")
        self.assertIs(pool.refresh_tls(), first)
        path.write_text(CA + "\n")
        self.assertIsNot(pool.refresh_tls(), first)

    def test_node_without_tls(self):
        def reply_in_plain_text(connection, address):
            connection.recv(65536)
            connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")

        self.node.finish_request = reply_in_plain_text
        client = drystone.Client(self.node.address, ca=self.write(CA.encode()))
        with self.assertRaisesRegex(drystone.RefusedError, "does not use TLS"):
            drystone.Queue(client, "mails").enqueue(1)

    def test_spawned_process_can_receive_a_queue_and_return_an_error(self):
        self.queue.enqueue(1)
        pickle.loads(pickle.dumps(self.queue)).enqueue(2)
        self.assertEqual([request.body for request in self.node.requests], [b"1", b"2"])
        unknown = pickle.loads(pickle.dumps(drystone.UnknownOutcomeError("why", "k")))
        self.assertEqual((str(unknown), unknown.key), ("why", "k"))
        refused = pickle.loads(pickle.dumps(drystone.RefusedError("why", "no_space")))
        self.assertEqual((str(refused), refused.code), ("why", "no_space"))
