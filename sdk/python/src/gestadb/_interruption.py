"""Generators that survive an interrupted wait, such as KeyboardInterrupt. A native one would end silently."""

import contextlib
import functools
import itertools
from collections.abc import Callable, Generator, Iterator
from typing import Any, ParamSpec, TypeVar, cast

from gestadb._errors import GestaError

P = ParamSpec("P")
T = TypeVar("T")


def reopening(function: Callable[P, Iterator[T]]) -> Callable[P, Generator[T, None, None]]:
    """Call a generator function again after any exception except a GestaError, which ends the iteration."""

    @functools.wraps(function)
    def call(*args: P.args, **kwargs: P.kwargs) -> Generator[T, None, None]:
        attempts = _attempts(lambda: function(*args, **kwargs))
        items = cast(_Chain, _Chain.from_iterable(attempts))
        items.attempts = attempts
        return cast(Generator[T, None, None], items)

    return call


def _attempts(open_iterator: Callable[[], Iterator[T]]) -> Generator[Iterator[T], None, None]:
    ended = False

    def attempt() -> Generator[T, None, None]:
        nonlocal ended
        try:
            yield from open_iterator()
        except GestaError:
            ended = True
            raise
        ended = True

    while not ended:
        with contextlib.closing(attempt()) as items:
            yield items


class _Chain(itertools.chain[Any]):
    """Has the methods of a generator. A `__next__` in Python would be slower, and a signal in it would lose an item."""

    attempts: Generator[Any, None, None]

    def send(self, value: None, /) -> Any:
        return next(self)

    def throw(self, *error: Any) -> Any:
        return self.attempts.throw(*error)

    def close(self) -> None:
        self.attempts.close()
