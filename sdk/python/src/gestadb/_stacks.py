"""Protects the stacks of the threads that wait in gRPC during a fork.

Such a thread has a record on its stack. In the child, gRPC fails the inherited calls and uses those records, although
the threads are gone. Meanwhile glibc gives their stacks to new threads, newest first, and gRPC then aborts the process.
Spare threads that start just before the fork provide other stacks.
"""

import _thread
import contextlib
import threading
import time

SPARE_THREADS = 32  # gRPC starts up to 17 in the child
SETTLE_SECONDS = 0.05


class SpareThreads(threading.local):
    """The spare threads for the current thread's fork."""

    def __init__(self) -> None:
        self._locks: list[_thread.LockType] = []

    def start(self) -> None:
        with contextlib.suppress(RuntimeError):  # the process has reached its limit of threads
            for _ in range(SPARE_THREADS):
                lock = _thread.allocate_lock()
                lock.acquire()
                self._locks.append(lock)
                _thread.start_new_thread(lock.acquire, ())

    def stop(self) -> None:
        while self._locks:
            self._locks.pop().release()

    def settle_child(self) -> None:
        """Give gRPC time to fail the inherited calls, because glibc unmaps the unused stacks when any thread ends."""
        if self._locks:
            self._locks.clear()
            time.sleep(SETTLE_SECONDS)
