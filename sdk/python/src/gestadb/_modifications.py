"""Detects a `decide` that modifies the state and accepts the command.

Only stored data counts, so a cache may change.
"""

import logging
from collections.abc import Callable
from typing import Any

from gestadb._codec import mode_of
from gestadb._compare import difference
from gestadb._entity import Entity
from gestadb._round_trip import Encoded

log = logging.getLogger("gestadb")

WATCHED_COMMANDS = 16  # of each name; watching one takes time proportional to the state's size


class Modifications:
    """The modifications of one kind's states. Only `start` undoes them, because an older program may depend on them."""

    def __init__(self, entity: Entity[Any, Any, Any], undone: bool) -> None:
        self.undone = undone
        self.found = False
        self._entity = entity
        self._commands: dict[str, int] = {}

    def watch(self, command: str, state: Any) -> Callable[[], None] | None:
        """Prepare for `decide`. For the first commands of a name, return the function to call if it accepts."""
        count = self._commands.get(command, 0)
        if self.found or count >= WATCHED_COMMANDS:
            return None
        self._commands[command] = count + 1
        before = self.stored_data(state)

        def accepted() -> None:
            if not _same_data(before, self.stored_data(state)):
                self._report(f"decide modified the state for the command {command}")

        return accepted

    def matches(self, state: Any, folded: Any) -> bool:
        """Report whether a state has the same data as the fold of its events, and warn otherwise."""
        same = _same_data(self.stored_data(state), self.stored_data(folded))
        if not same:
            self._report("decide modified the state, or fold is not deterministic")
        return same

    def stored_data(self, state: Any) -> Encoded | None:
        try:
            return self._entity._state.round_trip(state, mode_of(self._entity._rules))
        except Exception:  # the next snapshot reports it
            return None

    def _report(self, cause: str) -> None:
        if not self.found:
            self.found = True
            effect = "the change is undone" if self.undone else "snapshots and views can differ from the events"
            log.warning("%s: %s; %s; change the state only in fold", self._entity.kind, cause, effect)


def _same_data(a: Encoded | None, b: Encoded | None) -> bool:
    if a is None or b is None:
        return a is b
    return a.data == b.data or difference(a.read, b.read) is None  # the order of a set varies
