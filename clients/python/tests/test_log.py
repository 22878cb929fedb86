"""The data of a job stays text in the log."""

import copy
import logging
import logging.handlers
import pickle
import queue
import sys
import unittest
from typing import Any
from unittest import mock

from scripted import TestCase, problem, throw

FORGERY = "anna\njob 99 is done"
CONTROLS = "anna\x1b[2J\r\x9b\u2028\u202e"


def caused_by(cause: Exception) -> Exception:
    error = RuntimeError("outer")
    error.__cause__ = cause
    return error


class RedactingFormatter(logging.Formatter):
    def formatException(self, exc_info: Any) -> str:
        return super().formatException(exc_info).replace("hunter\t2", "***")


class CustomRecord(logging.LogRecord):
    pass


class LogTest(TestCase):
    def unformatted_record(self, error: BaseException) -> logging.LogRecord:
        records: list[logging.LogRecord] = []
        with mock.patch.object(logging.getLogger("drystone"), "callHandlers", records.append):
            self.drain(lambda value, job: throw(error), 1)
        [record] = records
        return record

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

    def test_formatter_redacts_before_the_escaping(self) -> None:
        for text in FORGERY, CONTROLS:
            record = self.unformatted_record(caused_by(OSError(text + " password=hunter\t2")))
            for version in copy.copy(record), record:
                output = RedactingFormatter().format(version)
                self.assertIn("password=***", output)
                self.assertNotIn("hunter", output)
                self.assert_harmless(output)

    def test_record_of_a_custom_class_passes_to_another_process(self) -> None:
        self.addCleanup(logging.setLogRecordFactory, logging.getLogRecordFactory())
        logging.setLogRecordFactory(CustomRecord)
        record = self.unformatted_record(ValueError(CONTROLS))
        prepared = logging.handlers.QueueHandler(queue.Queue()).prepare(record)
        received = pickle.loads(pickle.dumps(prepared))
        self.assertIsInstance(received, CustomRecord)
        self.assert_harmless(logging.Formatter().format(received))

    def test_message_is_escaped(self) -> None:
        self.node.script("push", problem(503, FORGERY + CONTROLS + "%s"))
        self.queue.enqueue(1)
        self.assert_harmless(self.log())
