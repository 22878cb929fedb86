"""Tests drystone_work as a process, against the node in DRYSTONE_ENDPOINTS.

Each test has a project of its own in a temporary directory, and its own queues.
"""

import contextlib
import ctypes
import http.server
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest.mock
import urllib.request
import zipapp
from collections.abc import Callable
from pathlib import Path
from typing import Any

import django
from django.core.management import CommandError, call_command

import drystone
from drystone_django._pool import Place, StopSignals

django.setup()
WAIT_SECONDS = 90  # Only a failing test waits this long.
PR_SET_CHILD_SUBREAPER = 36
MANAGE = """import os, sys
from django.core.management import execute_from_command_line
os.chdir(os.path.dirname(__file__))
os.environ["DJANGO_SETTINGS_MODULE"] = "project_settings"
execute_from_command_line(sys.argv)
"""
MAIN = """import os, sys
from django.core.management import execute_from_command_line
os.chdir(%r)
os.environ["DJANGO_SETTINGS_MODULE"] = "project_settings"
execute_from_command_line(sys.argv)
"""
LAUNCHER = """import os, runpy
runpy.run_module(os.environ.pop("MODULE"), run_name="__main__", alter_sys=True)
"""
SETTINGS = """DEBUG = True
INSTALLED_APPS = ["drystone_django"]
TASKS = {"default": {"BACKEND": "drystone_django.Backend", "QUEUES": %r}}
"""


def call_node(path: str, method: str = "GET") -> Any:
    url = f"http://{os.environ['DRYSTONE_ENDPOINTS']}/v1/{path}"
    with urllib.request.urlopen(urllib.request.Request(url, method=method)) as response:
        return json.load(response)


def read_status(pid: int, field: str) -> str | None:
    """Return a field of a process's status, or None once the process has been collected."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        status = Path(f"/proc/{pid}/status").read_text()
        return str(re.findall(rf"(?m)^{field}:\s*(\S+)", status)[0])
    return None


class CommandTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.queues = [f"{self._testMethodName}.{name}" for name in ("urgent", "normal", "bulk")]
        self.urgent, self.normal, self.bulk = self.queues
        self.client = drystone.Client()
        shutil.copy("command_tasks.py", self.directory)
        self.write("manage.py", MANAGE)
        self.write("project_settings.py", SETTINGS % ["default", *self.queues])
        self.write("notes", "")

    def write(self, name: str, text: str = "") -> None:
        (self.directory / name).write_text(text)

    def read(self, name: str) -> str:
        return (self.directory / name).read_text()

    def enqueue(self, queue: str, task: str, *args: str) -> None:
        job = {"task": f"command_tasks.{task}", "id": "x", "args": args, "kwargs": {}}
        drystone.Queue(self.client, queue).enqueue(job)

    def start(self, *arguments: str, **options: Any) -> None:
        """Start the command in its own process group, outside the project's directory."""
        program = options.pop("program", [f"{self.directory.name}/manage.py"])
        options.setdefault("cwd", self.directory.parent)
        with open(self.directory / "log", "w") as log:
            self.command = subprocess.Popen(
                [sys.executable, *program, "drystone_work", *arguments],
                stdout=log, stderr=log, process_group=0, **options,
            )
        self.addCleanup(self.kill_group, self.command)

    def kill_group(self, command: "subprocess.Popen[bytes]") -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(command.pid, signal.SIGKILL)
        command.wait()

    def start_two_tasks(self, *arguments: str) -> list[int]:
        """Start a pool of two, and return its workers once each runs a task. A third task waits."""
        for name in "abc":
            self.enqueue(self.bulk, "hold", name)
        self.start(*self.queues, "--processes=2", *arguments)
        return [int(pid) for _, pid in self.await_notes("began", 2)]

    def await_condition(self, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + WAIT_SECONDS
        while not condition():
            self.assertLess(time.monotonic(), deadline, self.read("notes") + self.read("log"))
            time.sleep(0.02)

    def notes(self, kind: str) -> list[list[str]]:
        lines = map(str.split, self.read("notes").splitlines())
        return [words[1:] for words in lines if words[0] == kind]

    def await_notes(self, kind: str, count: int) -> list[list[str]]:
        self.await_condition(lambda: len(self.notes(kind)) >= count)
        return self.notes(kind)

    def await_log(self, text: str) -> None:
        self.await_condition(lambda: text in self.read("log"))

    def assert_exit(self, status: int, text: str = "") -> None:
        self.await_condition(lambda: self.command.poll() is not None)
        self.assertEqual(self.command.returncode, status, self.read("log"))
        self.assertIn(text, self.read("log"))

    def assert_counts(self, queue: str, waiting: int, reserved: int) -> None:
        stack = call_node(f"stacks/{queue}")
        self.assertEqual((stack["size"], stack.get("reserved", 0)), (waiting, reserved))


class QueuesTest(CommandTest):
    def test_strict_priority(self) -> None:
        self.enqueue(self.bulk, "step", "b1", self.urgent)
        self.enqueue(self.bulk, "step", "b2")
        self.enqueue(self.normal, "step", "n")
        self.enqueue(self.urgent, "step", "u")
        self.start(*self.queues, self.urgent, "--until-empty")
        self.assert_exit(0)
        self.assertEqual(self.notes("step"), [
            ["u", self.urgent], ["n", self.normal], ["b1", self.bulk], ["next", self.urgent],
            ["b2", self.bulk],
        ])

    def test_wrap_surrounds_each_task(self) -> None:
        option = 'TASKS["default"]["OPTIONS"] = {"wrap": "command_tasks.wrap"}\n'
        self.write("project_settings.py", self.read("project_settings.py") + option)
        self.enqueue(self.urgent, "step", "def")
        self.enqueue(self.bulk, "async_step")
        self.start(*self.queues, "--processes=1", "--until-empty")
        self.assert_exit(0)
        self.assertEqual(self.notes("step"), [
            ["before", self.urgent], ["def", self.urgent], ["after", self.urgent],
            ["before", self.bulk], ["async"], ["after", self.bulk],
        ])

    def test_paused_and_limited_queues_are_skipped(self) -> None:
        for queue, name in zip(2 * self.queues, ["u1", "n1", "b1", "u2", "n2"]):
            self.enqueue(queue, "hold", name)
        call_node(f"stacks/{self.urgent}/pause", "POST")
        drystone.Queue(self.client, self.normal).set_limit(concurrency=1)
        self.start(*self.queues, "--processes=2", "--until-empty")
        self.assertCountEqual([name for name, _ in self.await_notes("began", 2)], ["n1", "b1"])
        self.write("go")
        self.await_notes("ended", 3)
        self.assertRaises(subprocess.TimeoutExpired, self.command.wait, 2)
        call_node(f"stacks/{self.urgent}/resume", "POST")
        self.assert_exit(0)
        self.assertEqual(len(self.notes("ended")), 5)

    def test_number_of_queues(self) -> None:
        self.write("project_settings.py", SETTINGS % [])
        names = [f"many{number}" for number in range(128)]
        self.start(*names, "--until-empty")  # None of them exists yet.
        self.assert_exit(0)
        for name in names:
            self.enqueue(name, "step", name)
        self.start(*names, "--until-empty")
        self.assert_exit(0)
        self.assertEqual(self.notes("step"), [[name, name] for name in names])
        self.start(*names, "another")
        self.assert_exit(1, "takes 1 to 128 queues")

    def test_lease(self) -> None:
        for queue, flag, seconds in (self.urgent, "-v1", 30), (self.bulk, "--lease=900", 900):
            self.write("notes")
            self.enqueue(queue, "hold", "a")
            self.start(queue, flag)
            self.await_notes("began", 1)
            [lease] = call_node(f"stacks/{queue}/leases")["leases"]
            self.assertTrue(seconds / 10 < lease["expires_in_ms"] / 1000 <= seconds, lease)


class ProcessesTest(CommandTest):
    def test_killed_worker_is_replaced(self) -> None:
        self.enqueue(self.bulk, "hold", "a")
        self.start(self.bulk, "--processes=1", "--lease=2")
        [[_, pid]] = self.await_notes("began", 1)
        os.kill(int(pid), signal.SIGKILL)
        self.await_log(f"worker {pid} was killed by signal 9; the next starts in 1 s")
        self.assertEqual(self.await_notes("began", 2)[1][0], "a")

    def test_worker_is_replaced_after_kill_after(self) -> None:
        self.enqueue(self.bulk, "hang_once")
        self.start(self.bulk, "--processes=1", "--lease=2", "--kill-after=2", "--until-empty")
        self.assert_exit(0, "has exited with status 1")
        self.assertEqual(self.notes("attempt")[:2], [["1"], ["2"]])

    def test_delay_doubles_while_workers_fail_within_a_minute(self) -> None:
        place = Place()
        for status, seconds, delay in [
            (1, 0, 1), (-9, 59, 2), (1, 0, 4), (1, 0, 8), (1, 0, 10), (1, 0, 10), (1, 60, 1),
            (1, 0, 2), (0, 0, 1),
        ]:
            now = place.start + seconds
            place.vacate(status, now)
            self.assertEqual(place.start, now + delay)

    def test_worker_has_the_options_of_python_and_may_start_processes(self) -> None:
        self.enqueue(self.bulk, "start_processes")
        program = ["-O", f"{self.directory.name}/manage.py"]
        self.start(self.bulk, "--processes=1", "--until-empty", program=program)
        self.assert_exit(0)
        self.assertEqual(self.notes("started"), [["7", "0", "1"]])

    def test_orphans_are_collected(self) -> None:
        """A subreaper inherits orphans as process 1 does, and needs no privilege."""
        prctl = ctypes.CDLL(None).prctl
        self.enqueue(self.bulk, "leave_orphan")
        self.start(self.bulk, "--processes=1", preexec_fn=lambda: prctl(PR_SET_CHILD_SUBREAPER, 1))
        orphan = int(self.await_notes("orphan", 1)[0][0])
        self.assertEqual(read_status(orphan, "PPid"), str(self.command.pid))
        self.write("go")
        self.await_condition(lambda: read_status(orphan, "State") is None)
        self.assertNotIn("the next starts", self.read("log"))


class PackagingTest(CommandTest):
    """Each program changes its directory before the supervisor starts the workers."""

    def setUp(self) -> None:
        super().setUp()
        self.source = self.directory / "source"
        self.source.mkdir()
        for name in "command_tasks.py", "project_settings.py":
            shutil.move(self.directory / name, self.source)
        for name in "__main__.py", "shop.py":
            self.write(f"source/{name}", MAIN % str(self.directory))

    def assert_runs(self, cwd: Path, *program: str) -> None:
        self.write("notes")
        self.enqueue(self.bulk, "step", "a")
        self.start(self.bulk, "--processes=1", "--until-empty", program=program, cwd=cwd)
        self.await_condition(
            lambda: self.command.poll() is not None or "the next starts" in self.read("log")
        )
        self.assertEqual(self.notes("step"), [["a", self.bulk]], self.read("log"))
        self.assert_exit(0)

    def test_archive(self) -> None:
        archive = self.directory / "shop.pyz"
        zipapp.create_archive(self.source, archive)
        self.assert_runs(self.source, str(archive))
        self.assert_runs(self.source, "../shop.pyz")

    def test_archive_with_a_launcher(self) -> None:
        self.write("source/__main__.py", LAUNCHER)
        self.enterContext(unittest.mock.patch.dict(os.environ, MODULE="shop"))
        zipapp.create_archive(self.source, self.directory / "shop.pyz")
        self.assert_runs(self.directory.parent, f"{self.directory.name}/shop.pyz")

    def test_script_behind_a_parent(self) -> None:
        (self.source / "bin").mkdir()
        self.assert_runs(self.source, "bin/../shop.py")

    def test_directory(self) -> None:
        self.assert_runs(self.source, ".")

    def test_module(self) -> None:
        self.assert_runs(self.source, "-m", "shop")
        self.assert_runs(self.source, "-mshop")


class StopTest(CommandTest):
    def assert_graceful_stop(self) -> None:
        self.await_log("stopping after the running tasks")
        self.write("go")
        self.assert_exit(0)
        self.assertCountEqual([name for name, _ in self.notes("ended")], "ab")
        self.assert_counts(self.bulk, waiting=1, reserved=0)

    def test_signal_to_the_supervisor(self) -> None:
        self.start_two_tasks()
        self.command.terminate()
        self.assert_graceful_stop()

    def test_signal_to_the_process_group(self) -> None:
        self.start_two_tasks()
        os.killpg(self.command.pid, signal.SIGINT)
        self.assert_graceful_stop()

    def test_late_signal_to_every_worker(self) -> None:
        workers = self.start_two_tasks()
        self.command.terminate()
        self.await_log("stopping after the running tasks")
        for pid in workers:
            os.kill(pid, signal.SIGTERM)
        self.assert_graceful_stop()

    def test_second_signal_kills_the_workers(self) -> None:
        workers = self.start_two_tasks()
        self.command.terminate()
        self.await_log("stopping after the running tasks")
        self.command.send_signal(signal.SIGINT)
        self.assert_exit(128 + signal.SIGINT)
        self.assertEqual([read_status(pid, "State") for pid in workers], [None, None])

    def test_duplicate_is_not_a_second_signal(self) -> None:
        signals = StopSignals()
        with unittest.mock.patch("time.sleep", lambda seconds: signals(signal.SIGINT, None)):
            signals(signal.SIGTERM, None)
        self.assertEqual((signals.is_stopping, signals.second), (True, None))

    def test_workers_finish_without_their_supervisor(self) -> None:
        workers = self.start_two_tasks()
        self.command.kill()
        self.assert_exit(-signal.SIGKILL)
        self.write("go")
        self.await_condition(lambda: {read_status(pid, "State") for pid in workers} <= {None, "Z"})
        self.assertEqual(len(self.notes("ended")), 2)
        self.assert_counts(self.bulk, waiting=1, reserved=0)


class Unauthenticated(http.server.BaseHTTPRequestHandler):
    """Replies as a node does to a wrong token."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        body = b'{"code": "unauthenticated", "outcome": "not_applied", "detail": "wrong token"}'
        self.send_response(401)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class MistakesTest(CommandTest):
    def test_wrong_queue_or_option(self) -> None:
        for argument, message in [
            ("misspelt", "has no queue 'misspelt'"),
            ("--processes=0", "--processes must be at least 1"),
            ("--lease=0.01", "--lease must be at least 0.1"),
            ("--reload", "cannot be combined with --until-empty"),
        ]:
            self.start(self.bulk, argument, "--until-empty")
            self.assert_exit(1, message)

    def test_wrong_initial_setting(self) -> None:
        self.write("project_settings.py", 'INSTALLED_APPS = ["drystone_django"]')
        self.start("--processes=2")
        self.assert_exit(1, "uses ImmediateBackend")

    def test_wrong_token(self) -> None:
        node = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Unauthenticated))
        threading.Thread(target=node.serve_forever, daemon=True).start()
        self.addCleanup(node.shutdown)
        environment = os.environ | {"DRYSTONE_ENDPOINTS": f"127.0.0.1:{node.server_port}"}
        self.start(*self.queues, "--processes=2", "--traceback", env=environment)
        self.assert_exit(1, "wrong token")

    def test_later_wrong_setting_is_retried(self) -> None:
        self.enqueue(self.bulk, "hold", "a")
        self.start(self.bulk, "--processes=1", "--lease=2")
        [[_, pid]] = self.await_notes("began", 1)
        settings = self.read("project_settings.py")
        self.write("project_settings.py", SETTINGS % ["default"])
        os.kill(int(pid), signal.SIGKILL)
        self.await_log("has exited with status 1")
        self.assertIn("has no queue", self.read("log"))
        self.write("project_settings.py", settings)
        self.await_notes("began", 2)

    def test_call_command_refuses_a_pool(self) -> None:
        for flag in "--processes=2", "--reload":
            with self.assertRaisesRegex(CommandError, "neither in call_command"):
                call_command("drystone_work", flag)


class ReloadTest(CommandTest):
    def touch_until(self, name: str, condition: Callable[[], object]) -> None:
        """Django's watcher misses a change before its first scan of a file."""

        def touch() -> object:
            is_met = condition()
            if not is_met:
                (self.directory / name).touch()
            return is_met

        self.await_condition(touch)

    def test_change_lets_the_task_finish(self) -> None:
        self.enqueue(self.bulk, "hold", "a")
        self.start(self.bulk, "--reload")
        self.await_notes("began", 1)
        self.write("command_tasks.py", self.read("command_tasks.py").replace("first", "second"))
        self.touch_until("command_tasks.py", lambda: "changed, reloading" in self.read("log"))
        self.write("go")
        self.await_log("has stopped")
        self.enqueue(self.bulk, "hold", "b")
        self.assertEqual(self.await_notes("ended", 2), [["a", "first"], ["b", "second"]])
        self.command.terminate()
        self.assert_exit(0)

    def test_syntax_error_is_survived(self) -> None:
        self.enqueue(self.bulk, "step", "a")
        self.start(self.bulk, "--reload")
        self.await_notes("step", 1)
        settings = self.read("project_settings.py")
        self.write("project_settings.py", "(")
        self.touch_until("project_settings.py", lambda: "SyntaxError" in self.read("log"))
        self.write("project_settings.py", settings)
        self.enqueue(self.bulk, "step", "b")
        self.await_notes("step", 2)
