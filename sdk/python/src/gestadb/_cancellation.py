"""Async generators that survive a canceled wait, such as `wait_for(anext(it), 1)`. A native one would end silently."""

import asyncio
import contextlib
import functools
from collections.abc import AsyncGenerator, AsyncIterator, Callable
from typing import Any, ParamSpec, TypeVar, cast

P = ParamSpec("P")
T = TypeVar("T")


def reopening(function: Callable[P, AsyncIterator[T]]) -> Callable[P, AsyncIterator[T]]:
    """Call a generator function again after a canceled wait. This suits a read, which keeps its position elsewhere."""

    @functools.wraps(function)
    def call(*args: P.args, **kwargs: P.kwargs) -> AsyncIterator[T]:
        return _Reopening(lambda: cast(AsyncGenerator[T, None], function(*args, **kwargs)))

    return call


class _Reopening(AsyncGenerator[T, None]):
    def __init__(self, open_generator: Callable[[], AsyncGenerator[T, None]]) -> None:
        self._open = open_generator
        self._generator = open_generator()

    async def asend(self, value: None = None, /) -> T:
        try:
            return await anext(self._generator)
        except asyncio.CancelledError:
            self._generator = self._open()
            raise

    __anext__ = asend

    async def athrow(self, *error: Any) -> T:
        return await self._generator.athrow(*error)

    async def aclose(self) -> None:
        await self._generator.aclose()


class Shielded(AsyncGenerator[T, None]):
    """Keeps a generator running for the next wait. This suits a live query, which a new call would execute again."""

    def __init__(self, generator: AsyncGenerator[T, None]) -> None:
        self._generator = generator
        self._step: asyncio.Future[T] | None = None

    async def asend(self, value: None = None, /) -> T:
        if self._step is None:
            self._step = asyncio.ensure_future(anext(self._generator))
            self._step.add_done_callback(_retrieve_error)
        step = self._step
        try:
            await asyncio.wait([step])
        except asyncio.CancelledError:
            del self  # the traceback must not keep an abandoned call open
            raise
        if self._step is step:
            self._step = None
        return step.result()

    __anext__ = asend

    async def athrow(self, *error: Any) -> T:
        step, self._step = self._step, None
        if step and step.cancel():
            await asyncio.wait([step])
        return await self._generator.athrow(*error)

    async def aclose(self) -> None:
        with contextlib.suppress(GeneratorExit, StopAsyncIteration):
            await self.athrow(GeneratorExit)

    def __del__(self) -> None:
        if self._step:
            with contextlib.suppress(RuntimeError):  # the loop has been closed
                self._step.get_loop().call_soon_threadsafe(self._step.cancel)


def _retrieve_error(step: asyncio.Future[Any]) -> None:
    """Keep asyncio from logging the error of a step that the application no longer waits for."""
    if not step.cancelled():
        step.exception()
