"""The size of a transaction's commit in a `World`, and the server's default limits on it."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass

from gestadb._errors import GestaError
from gestadb._pb import runtime_pb2 as pb

LIMITS = {"transaction_commands": 32, "commit_streams": 256, "commit_events": 4096, "commit_bytes": 4 << 20}


def check_limit(limit: str, n: int) -> None:
    """Raise `too_large` if `n` exceeds the named limit."""
    if n > (maximum := LIMITS[limit]):
        message = f"the transaction exceeds the {limit} limit of {maximum} with {n}; use several transactions or a saga"
        raise GestaError("too_large", message, {"limit": limit, "max": str(maximum)})


@dataclass(slots=True)
class Stream:
    """What a commit adds to one stream."""

    events: int = 0
    size: int = 0
    deleted: bool = False


class Commit:
    """The streams that a server would write or guard for a transaction."""

    def __init__(self) -> None:
        self._streams = defaultdict[tuple[object, ...], Stream](Stream)

    def entity(self, kind: str, key: str) -> Stream:
        """Return an entity's own stream, and add it if necessary."""
        return self._streams[kind, key]

    def add_actions(self, kind: str, key: str, actions: Iterable[pb.Action]) -> None:
        """Add the actions of an entity. Of several actions on one timer, only the last is stored."""
        for action in actions:
            send = action.send
            if action.cancel or send.at_unix_nanos:
                stream = self._streams[kind, key, action.name or len(self._streams)] = Stream()
            else:
                stream = self._streams[kind, key, send.kind, send.key]
            stream.events += 1
            stream.size += len(send.payload.data)

    def check_limits(self) -> None:
        """Raise the error with which a server would refuse the commit, if there is one."""
        check_limit("commit_streams", len(self._streams))
        check_limit("commit_events", sum(stream.events for stream in self._streams.values()))
        check_limit("commit_bytes", sum(stream.size for stream in self._streams.values()))
