"""Detects a `decide` that modifies the state and accepts the command.

Only stored data counts, so a cache may change.
"""

import logging
from typing import Any

from gestadb._codec import mode_of
from gestadb._compare import difference
from gestadb._entity import Entity
from gestadb._round_trip import Encoded

log = logging.getLogger("gestadb")


class Modifications:
    """The modifications of one kind's states. Only `start` undoes them, because an older program may depend on them."""

    def __init__(self, entity: Entity[Any, Any, Any], undone: bool) -> None:
        self.undone = undone
        self.found = False
        self._entity = entity

    def matches(self, state: Any, folded: Any) -> bool:
        """Report whether a state has the same data as the fold of its events, and warn otherwise."""
        same = _same_data(self.stored_data(state), self.stored_data(folded))
        if not same and not self.found:
            self.found = True
            cause = "decide modified the state, or fold is not deterministic"
            log.warning("%s: %s; the change is undone; change the state only in fold", self._entity.kind, cause)
        return same

    def stored_data(self, state: Any) -> Encoded | None:
        try:
            return self._entity._state.round_trip(state, mode_of(self._entity._rules))
        except Exception:  # the next snapshot reports it
            return None


def _same_data(a: Encoded | None, b: Encoded | None) -> bool:
    if a is None or b is None:
        return a is b
    return a.data == b.data or difference(a.read, b.read) is None  # the order of a set varies
