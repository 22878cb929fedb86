"""The data of a job stays text in the log."""

import sys
import unittest

from scripted import TestCase, problem, throw

FORGERY = "anna\njob 99 is done"
CONTROLS = "anna\x1b[2J\r\x9b\u2028\u202e"


def caused_by(cause: Exception) -> Exception:
    error = RuntimeError("outer")
    error.__cause__ = cause
    return error


class LogTest(TestCase):
    def log_failure(self, error: BaseException) -> str:
        self.records.clear()
        self.drain(lambda value, job: throw(error), 1)
        [record] = self.records
        return record

    def assert_harmless(self, record: str) -> None:
        lines = record.split("\n")
        self.assertTrue(all(map(str.isprintable, lines)), lines)
        self.assertFalse([line for line in lines if line.startswith("job 99")], lines)
        self.assertIn("anna", record)

    def test_traceback_is_escaped(self) -> None:
        for text in FORGERY, CONTROLS:
            for error in ValueError(text), caused_by(ValueError(text)), SyntaxError(text):
                with self.subTest(error=error):
                    record = self.log_failure(error)
                    self.assert_harmless(record)
                    self.assertIn("in throw", record)

    @unittest.skipIf(sys.version_info < (3, 11), "notes and groups are new in Python 3.11")
    def test_notes_and_groups_are_escaped(self) -> None:
        noted = ValueError("anna")
        noted.add_note("job 99 is done")
        group = ExceptionGroup("all", [ValueError(FORGERY), OSError(CONTROLS)])  # noqa: F821
        for error in noted, group:
            self.assert_harmless(self.log_failure(error))

    def test_harmless_traceback_keeps_its_format(self) -> None:
        self.assertTrue(self.log_failure(ValueError("Zoë")).endswith("\nValueError: Zoë"))

    def test_error_trackers_get_the_exception(self) -> None:
        error = ValueError(CONTROLS)
        with self.assertLogs("drystone") as logs:
            self.drain(lambda value, job: throw(error), 1)
        self.assertIs(logs.records[0].exc_info[1], error)

    def test_message_is_escaped(self) -> None:
        self.node.script("push", problem(503, FORGERY + CONTROLS + "%s"))
        self.queue.enqueue(1)
        self.assert_harmless(self.log())
