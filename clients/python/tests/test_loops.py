"""The event loop between jobs, and after work has returned."""

import asyncio
import contextlib
import socket
import sys
import time

from drystone import _loops
from scripted import LoopTestCase, ack


class IdleLoopTest(LoopTestCase):
    def connect(self):
        """Return a pool with one connection, and the socket of its server."""
        pool = []

        class Pooled(asyncio.Protocol):
            def connection_lost(self, error):
                pool.clear()

        client, server = socket.socketpair()
        pool.append(self.loop.run_until_complete(self.loop.create_connection(Pooled, sock=client)))
        return pool, server

    def test_first_job_sees_a_closed_connection(self):
        pool, server = self.connect()
        server.close()

        async def handle(value, job):
            self.assertEqual(pool, [])

        self.assertEqual(self.drain(handle, 1), [ack()])

    def test_later_job_sees_a_closed_connection(self):
        pool, server = self.connect()

        async def use_pool():
            self.assertEqual(len(pool), 1)

        def handle(value, job):
            if value == "open":
                return use_pool()
            if value == "idle":
                server.close()
                time.sleep(2 * _loops.IDLE_SECONDS)
            else:
                self.assertEqual(pool, [])

        self.assertEqual(self.drain(handle, "open", "idle", "use"), [ack(101), ack(102), ack(103)])


class CloseTest(LoopTestCase):
    def setUp(self):
        super().setUp()
        self.loops = []

    async def record(self, value, job):
        self.loops.append(asyncio.get_running_loop())

    def test_loop_of_the_program_stays_open(self):
        self.drain(self.record, 1)
        self.assertFalse(self.loop.is_closed())
        self.assertIs(asyncio.get_event_loop(), self.loop)

    def test_each_call_closes_its_own_loop(self):
        asyncio.set_event_loop(None)
        self.drain(self.record, 1, 2)
        self.drain(self.record, 3)
        self.assertEqual([loop.is_closed() for loop in self.loops], 3 * [True])
        self.assertEqual(len(set(self.loops)), 2)
        if sys.version_info < (3, 12):  # Later versions deprecate the implicit loop.
            with contextlib.closing(asyncio.get_event_loop()) as loop:
                self.assertEqual(loop.run_until_complete(asyncio.sleep(0, "ran")), "ran")
        self.assertEqual(asyncio.run(asyncio.sleep(0, "ran")), "ran")

    def test_loop_survives_a_job_that_runs_its_own(self):
        def handle(value, job):
            return asyncio.run(asyncio.sleep(0)) if value == "own" else self.record(value, job)

        asyncio.set_event_loop(None)
        self.drain(handle, 1, "own", 2)
        self.assertIs(self.loops[0], self.loops[1])

    def test_generators_end_before_the_close(self):
        kept = []
        ended = []

        async def stream():
            try:
                yield
            finally:
                ended.append("generator")

        async def handle(value, job):
            kept.append(stream())
            await anext(kept[0])

        asyncio.set_event_loop(None)
        self.assertEqual(self.drain(handle, 1), [ack()])
        self.assertEqual(ended, ["generator"])

    def test_loop_with_a_lock_serves_the_next_call(self):
        lock = asyncio.Lock()

        async def hold():
            async with lock:
                await asyncio.sleep(0)

        async def handle(value, job):
            await asyncio.gather(hold(), hold())  # Only a contended lock is bound to its loop.

        asyncio.set_event_loop(None)
        self.drain(handle, 1)
        self.assertEqual(self.drain(handle, 2), [ack(101), ack(102)])
        asyncio.get_event_loop().close()

    def test_loop_with_a_pool_serves_the_next_call(self):
        async def connect():
            return await asyncio.open_connection(*self.node.server_address)

        async def start_task():
            return asyncio.create_task(asyncio.sleep(1000))

        for open_pool in (connect, start_task):
            pools = []
            self.loops.clear()

            async def handle(value, job):
                pools.append(await open_pool())
                await self.record(value, job)

            asyncio.set_event_loop(None)
            self.drain(handle, 1)
            self.drain(self.record, 2)
            first, second = self.loops
            self.assertIs(first, second)
            if open_pool is connect:
                pools[0][1].close()
            else:
                pools[0].cancel()
            first.run_until_complete(asyncio.sleep(0))
            first.close()
