"""The package's logger. An error may quote a job's data, which must stay text in a terminal."""

# mypy: allow-subclassing-any

import contextlib
import functools
import logging
import traceback
from typing import Any


def escape_record(record: logging.LogRecord) -> bool:
    """Escape the control characters of a record's message and traceback. It keeps every record.

    Error trackers read msg, args and exc_info, and formatters may have a traceback of their own.
    So a harmless record stays as it is, and exc_info always does.
    """
    with contextlib.suppress(Exception):  # The handler reports a record that it cannot format.
        message = record.getMessage()
        if not message.isprintable():
            record.msg = escape(message)
            record.args = ()
        error = record.exc_info[1] if record.exc_info else None
        if error is not None and not has_harmless_traceback(error):
            base: Any = type(record)
            record.__class__ = escaping_subclass(base)
    return True


@functools.cache
def escaping_subclass(base: Any) -> Any:
    """Return a subclass of a record's class that escapes the traceback that a formatter stores.

    Formatter.format stores the result of formatException in exc_text, and then prints exc_text.
    Setting exc_text in advance would bypass formatException, in which a program may redact secrets.
    """

    class EscapingRecord(base):
        def __setattr__(self, name: str, value: object) -> None:
            if name == "exc_text" and isinstance(value, str):
                # The indentation keeps a message of several lines from forging a log record.
                value = "\n    ".join(map(escape, value.split("\n")))
            super().__setattr__(name, value)

        def __reduce__(self) -> tuple[object, ...]:  # pickle cannot find a local class by its name.
            return new_escaping_record, (base,), vars(self)

    return EscapingRecord


def new_escaping_record(base: Any) -> object:
    return object.__new__(escaping_subclass(base))


def has_harmless_traceback(error: BaseException) -> bool:
    summary = traceback.TracebackException.from_exception(error)
    lines = "".join(summary.format()).removesuffix("\n").split("\n")
    return all(map(str.isprintable, lines)) and not has_line_break(summary)


def has_line_break(summary: traceback.TracebackException | None) -> bool:
    """Report whether the message of an exception, or of one of its causes, has several lines."""
    while summary is not None:
        if "".join(summary.format_exception_only()).count("\n") > 1:
            return True
        summary = summary.__cause__ or summary.__context__
    return False


def escape(text: str) -> str:
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else repr(c)[1:-1] for c in text)


log = logging.getLogger("drystone")
log.addFilter(escape_record)
