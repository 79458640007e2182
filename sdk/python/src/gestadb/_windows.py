"""Limits the commands in flight for each kind, so that a stalled kind cannot exhaust the connection's budget."""

import threading
from collections import OrderedDict, defaultdict
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass, field
from typing import Any

from gestadb._retry import Call

WINDOW_BYTES = 4 << 20
CALL_OVERHEAD = 512
STATE_WEIGHT = 4 << 10  # such a command is a unary call, and one kind may use half of the connection's streams


def assign(call: Call[Any], kinds: str, entities: Sequence[Hashable] = (), return_state: bool = False) -> None:
    """Make a call count toward the window of its kinds, and toward the queues of its entities."""
    call.window = kinds
    call.entities = entities
    weight = len(call.request) + CALL_OVERHEAD
    call.weight = max(weight, STATE_WEIGHT) if return_state else weight


@dataclass(slots=True)
class _Window:
    used: int = 0
    waiting: OrderedDict[Call[Any], Callable[[], None]] = field(default_factory=OrderedDict)


class Windows:
    """Admits the calls of each window in order. It is safe for concurrent use."""

    def __init__(self) -> None:
        self._lock = threading.RLock()  # reentrant, because a signal handler may send a command
        self._windows: defaultdict[str, _Window] = defaultdict(_Window)

    def is_empty(self) -> bool:
        return not self._windows

    def try_enter(self, call: Call[Any]) -> bool:
        """Admit a call if it need not wait."""
        with self._lock:
            window = self._windows[call.window]
            if window.waiting or window.used + call.weight > WINDOW_BYTES:
                return False
            window.used += call.weight
            call.admitted = True
            return True

    def enqueue(self, call: Call[Any], on_admission: Callable[[], None]) -> None:
        with self._lock:
            window = self._windows[call.window]
            window.waiting[call] = on_admission
            _admit(window)

    def leave(self, call: Call[Any]) -> None:
        """Remove a call, whether or not it has been admitted."""
        with self._lock:
            window = self._windows[call.window]
            if call.admitted:
                window.used -= call.weight
            if window.waiting:
                window.waiting.pop(call, None)
                _admit(window)
            if not window.used:
                del self._windows[call.window]


def _admit(window: _Window) -> None:
    while window.waiting:
        call = next(iter(window.waiting))
        if window.used and window.used + call.weight > WINDOW_BYTES:  # an empty window takes a call of any size
            return
        window.used += call.weight
        call.admitted = True
        window.waiting.pop(call)()
