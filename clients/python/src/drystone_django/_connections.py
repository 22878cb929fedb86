"""Ends the transactions that a task leaves open, so that they cannot reach a later task.

A generator that is suspended in `with transaction.atomic()` leaves its block when the garbage
collector finds it, or when other code resumes it. Django then ends the innermost block of whichever
thread is running, which would roll back or commit a part of another task's transaction.
"""

import contextlib
import copy
import logging
import sys
import weakref
from collections.abc import Iterable, Iterator
from typing import Any, NoReturn

from django import db
from django.db import transaction
from django.db.backends.signals import connection_created

log = logging.getLogger("drystone")


class BlockStack(list[Any]):
    """A connection's atomic_blocks, which also records each live block of its transaction.

    The stack alone does not name the open blocks: a block that ends around a suspended generator
    pops the generator's entry instead of its own.
    """

    def __init__(self, blocks: Iterable[Any]) -> None:
        super().__init__(blocks)
        self.entered = weakref.WeakSet(self)

    def append(self, block: Any) -> None:
        if not self:
            self.entered.clear()
        self.entered.add(block)
        super().append(block)


class AbandonedBlock(transaction.Atomic):
    """The class that a block gets when the worker rolls back its transaction.

    A pending `with` has already bound Atomic.__exit__, which stops at its first step, the read of
    `using`.
    """

    @property
    def using(self) -> str | None:
        alias: str | None = vars(self)["using"]
        if self in transaction.get_connection(alias).atomic_blocks:
            return alias  # Another thread had entered the same decorator, and its block is live.
        error = sys.exc_info()[1]
        if isinstance(error, GeneratorExit):  # The generator is being closed, and ends quietly.
            raise error
        raise_abandoned()


def abandon_block(block: Any) -> None:
    """Keep the pending exits of a block from touching any connection.

    The project may enter the same object again, as with a decorator, so later uses go to a copy.
    Each copy needs a class of its own, because it may be abandoned with pending exits too.
    """
    replacement = copy.copy(block)
    replacement.original = getattr(block, "original", block)

    class ReusableBlock(AbandonedBlock):
        def __enter__(self) -> None:
            replacement.__enter__()

        def __exit__(self, *error: object) -> None:
            stack = transaction.get_connection(replacement.using).atomic_blocks
            if replacement not in getattr(stack, "entered", stack):
                raise_abandoned()
            replacement.__exit__(*error)

    block.__class__ = AbandonedBlock
    replacement.original.__class__ = ReusableBlock


def raise_abandoned() -> NoReturn:
    raise transaction.TransactionManagementError(
        "this atomic block was rolled back when its task ended; end each block within its task"
    )


def record_blocks(connection: Any, **fields: object) -> None:
    if not isinstance(connection.atomic_blocks, BlockStack):
        connection.atomic_blocks = BlockStack(connection.atomic_blocks)


connection_created.connect(record_blocks)


callers_connections: set[Any] = set()  # see spare_open_transactions


@contextlib.contextmanager
def spare_open_transactions() -> Iterator[None]:
    """Leave alone the connections that the worker's caller has in a block, as a TestCase does."""
    held = {connection for connection in thread_connections() if connection.in_atomic_block}
    callers_connections.update(held)
    try:
        yield
    finally:
        callers_connections.difference_update(held)


def thread_connections() -> list[Any]:
    """Return this thread's connections, except those in a transaction of the worker's caller."""
    connections = db.connections.all(initialized_only=True)
    return [connection for connection in connections if connection not in callers_connections]


def count_blocks(connections: Iterable[Any]) -> int:
    return sum(len(connection.atomic_blocks) for connection in connections)


def abandon_blocks(connection: Any) -> None:
    """Roll back the open blocks of a connection, and leave it ready for a new transaction."""
    if not connection.in_atomic_block:
        return
    record_blocks(connection)
    for block in list(connection.atomic_blocks.entered):
        if not isinstance(block, AbandonedBlock):
            abandon_block(block)
    with contextlib.suppress(db.Error):  # A broken connection has lost its transaction too.
        connection.close()
    connection.in_atomic_block = False
    connection.needs_rollback = False
    connection.atomic_blocks.clear()
    connection.savepoint_ids.clear()
    if connection.closed_in_transaction:
        connection.connection = None
    elif connection.connection is not None:  # SQLite does not close a database in memory.
        connection.rollback()
        connection.set_autocommit(connection.settings_dict["AUTOCOMMIT"])


def renew(connection: Any) -> None:
    """Prepare a connection for the next task, as Django does between requests."""
    abandon_blocks(connection)
    record_blocks(connection)  # It may have connected before this module was imported.
    connection.close_if_unusable_or_obsolete()


def close(connection: Any) -> None:
    """Close a connection, which may belong to another thread if that is idle."""
    connection.inc_thread_sharing()
    try:
        abandon_blocks(connection)
        connection.close()
    finally:
        connection.dec_thread_sharing()


def warn_of_manual_transactions(connections: Iterable[Any], task: str) -> None:
    """Warn if autocommit is still off. That is no failure, because the task may have committed."""
    for connection in connections:
        if connection.connection is None or connection.in_atomic_block:
            continue
        if connection.settings_dict["AUTOCOMMIT"] and not connection.autocommit:
            log.warning(
                "the task %s has left autocommit off for the database %r, so any writes that it "
                "has not committed are lost; use transaction.atomic",
                task,
                connection.alias,
            )
