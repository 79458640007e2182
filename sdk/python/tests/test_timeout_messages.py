"""The messages for a frozen node and a closed port have no text from gRPC."""

import re
import socket
from collections.abc import Callable

import pytest
from gestadb import Client, Event, GestaError

CALLS: dict[str, Callable[[Client], object]] = {
    "append": lambda db: db.append("t", "k", Event("A")),
    "head": lambda db: db.head("t", "k"),
    "query": lambda db: db.query("select 1"),
    "read": lambda db: list(db.read("t")),
}
RAW = re.compile(r"deadline|ipv4|errno|UNKNOWN: |leader", re.IGNORECASE)


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize("frozen", [True, False])
def test_message(call: str, frozen: bool) -> None:
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        if frozen:
            port.listen()  # connections succeed, and nothing responds
        addr = f"127.0.0.1:{port.getsockname()[1]}"
        with Client(addr, timeout=0.3) as db, pytest.raises(GestaError) as raised:
            CALLS[call](db)
    assert not RAW.search(raised.value.message)
