"""Runs the periodic checks of an event loop's streams on one timer. A timer for each would saturate the loop."""

import asyncio
import math
from collections.abc import Callable

from gestadb._client import POLL_INTERVAL


class Poller:
    """Calls each of its checks once per interval. Its timer stops when it has none."""

    def __init__(self) -> None:
        self._checks: set[Callable[[], None]] = set()
        self._timer: asyncio.TimerHandle | None = None

    def add(self, check: Callable[[], None]) -> None:
        self._checks.add(check)
        if self._timer is None:
            self._schedule()

    def remove(self, check: Callable[[], None]) -> None:
        self._checks.discard(check)
        if self._timer and not self._checks:
            self._timer.cancel()
            self._timer = None

    async def sleep(self, seconds: float, interrupted: Callable[[], bool]) -> None:
        """Wait until the time has passed, or until `interrupted`, which is polled, returns True."""
        if seconds <= 0 or interrupted():
            return
        ended = asyncio.Event()

        def check() -> None:
            if interrupted():
                ended.set()

        timer = None if math.isinf(seconds) else asyncio.get_running_loop().call_later(seconds, ended.set)
        self.add(check)
        try:
            await ended.wait()
        finally:
            self.remove(check)
            if timer:
                timer.cancel()

    def _schedule(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(POLL_INTERVAL, self._poll)

    def _poll(self) -> None:
        self._schedule()
        for check in self._checks.copy():
            try:
                check()
            except Exception as e:  # the other checks must still run
                asyncio.get_running_loop().call_exception_handler({"message": "cannot poll a stream", "exception": e})
