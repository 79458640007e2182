"""Keeps the backlog of a slow entity out of the windows that it shares with the other entities of its kind.

A command leads if its entity is idle or stays within its allowance, and then needs room in a window. Any other command
is backlog. It needs no window, but waits in its entity's queue while the active commands of the kind would exceed the
size of one. So it cannot overtake a command that waits for a window. A transaction counts for all of its entities, and
queues at the busiest.

While all commands together fit into one window, none can have to wait. They are then only listed, which is cheaper, and
are counted by kind and entity when the first one does not fit.
"""

import threading
from collections import OrderedDict
from collections.abc import Callable, Hashable
from typing import Any

from gestadb._retry import Call
from gestadb._windows import WINDOW_BYTES, Windows

ALLOWANCE_BYTES = 16 << 10  # lets about 25 small commands share a round trip


class EntityQueues:
    """Admits the commands of each entity in order. It is safe for concurrent use."""

    def __init__(self, windows: Windows) -> None:
        self._lock = threading.RLock()  # reentrant, because a signal handler may send a command
        self._small = windows
        self._large = Windows()  # apart, because a few large commands can fill a window
        self._listed: dict[Call[Any], None] = {}  # in order, and empty while any call is active
        self._listed_bytes = 0
        self._active: dict[Call[Any], Windows | None] = {}  # the calls that have passed their queues
        self._used: dict[Hashable, int] = {}  # their bytes, by kind and by entity
        self._waiting: dict[Hashable, OrderedDict[Call[Any], Callable[[], None]]] = {}

    def try_enter(self, call: Call[Any]) -> bool:
        """Admit a call if it need not wait."""
        with self._lock:
            if self._listed_bytes + call.weight <= WINDOW_BYTES and (self._listed or self._is_idle()):
                self._listed[call] = None
                self._listed_bytes += call.weight
                call.admitted = True
                return True
            self._count_listed()
            return self._try_activate(call)

    def _is_idle(self) -> bool:
        return not self._active and not self._waiting and self._small.is_empty()

    def _count_listed(self) -> None:
        listed, self._listed = self._listed, {}
        self._listed_bytes = 0
        for call in listed:
            self._try_activate(call)

    def _try_activate(self, call: Call[Any]) -> bool:
        entity = self._busiest(call)
        if entity in self._waiting:
            return False
        windows = self._windows_if_leading(call, entity)
        call.admitted = windows.try_enter(call) if windows else self._fits_backlog(call)
        if call.admitted:
            self._active[call] = windows
            self._count(call, call.weight)
        return call.admitted

    def enqueue(self, call: Call[Any], on_admission: Callable[[], None]) -> None:
        with self._lock:
            self._count_listed()
            entity = self._busiest(call)
            self._waiting.setdefault(entity, OrderedDict())[call] = on_admission
            self._advance(entity)

    def leave(self, call: Call[Any]) -> None:
        """Remove a call, whether or not it has been admitted."""
        with self._lock:
            if call in self._listed:
                del self._listed[call]
                self._listed_bytes -= call.weight
                return
            if call in self._active:
                windows = self._active.pop(call)
                self._count(call, -call.weight)
                if windows:
                    windows.leave(call)
            for entity in call.entities:
                if entity in self._waiting:
                    self._waiting[entity].pop(call, None)
                    self._advance(entity)

    def _advance(self, entity: Hashable) -> None:
        """Activate an entity's queued calls for as long as there is room."""
        queue = self._waiting[entity]
        while queue:
            call = next(iter(queue))
            windows = self._windows_if_leading(call, entity)
            if not windows and not self._fits_backlog(call):
                return
            on_admission = queue.pop(call)
            self._active[call] = windows
            self._count(call, call.weight)
            if windows:
                windows.enqueue(call, on_admission)
            else:
                call.admitted = True
                on_admission()
        self._waiting.pop(entity, None)

    def _busiest(self, call: Call[Any]) -> Hashable:
        if len(call.entities) == 1:
            return call.entities[0]
        return max(call.entities, key=lambda entity: self._used.get(entity, 0), default=None)

    def _windows_if_leading(self, call: Call[Any], entity: Hashable) -> Windows | None:
        used = self._used.get(entity, 0)
        if used + call.weight <= ALLOWANCE_BYTES:
            return self._small
        return None if used else self._large

    def _fits_backlog(self, call: Call[Any]) -> bool:
        return self._used.get(call.window, 0) + call.weight <= WINDOW_BYTES

    def _count(self, call: Call[Any], weight: int) -> None:
        for key in (call.window, *call.entities):
            used = self._used.pop(key, 0) + weight
            if used:
                self._used[key] = used
