"""The package's logger. An error may quote a job's data, which must stay text in a terminal."""

import contextlib
import logging
import traceback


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
        if record.exc_info and record.exc_info[1] is not None:
            record.exc_text = escape_traceback(record.exc_info[1])
    return True


def escape_traceback(error: BaseException) -> str | None:
    """Return the traceback as harmless text, or None if it already is.

    The further lines are indented, so that a message of several lines cannot forge a log record.
    """
    summary = traceback.TracebackException.from_exception(error)
    lines = "".join(summary.format()).removesuffix("\n").split("\n")
    if all(map(str.isprintable, lines)) and not has_line_break(summary):
        return None
    return "\n    ".join(map(escape, lines))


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
