"""The driver for `gesta conform --client -- python driver.py [--async]`. See client/conformance for the protocol."""

import asyncio
import contextlib
import dataclasses
import json
import sys
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from gestadb import TLS, Append, AsyncClient, Batch, Client, Command, Event, GestaError, Park, RecordedEvent, RetryAfter

from account import accounts

Call = dict[str, Any]
output = threading.Lock()
tasks: dict[object, asyncio.Task[None]] = {}


def emit(call: Call, **message: Any) -> None:
    with output:
        print(json.dumps({"id": call["id"], **message}), flush=True)


@contextlib.contextmanager
def reporting_errors(call: Call) -> Iterator[None]:
    try:
        yield
    except GestaError as e:
        emit(call, error={"code": e.code, "message": e.message, "details": e.details, "ids": e.ids})
    except (Exception, asyncio.CancelledError) as e:
        emit(call, error={"code": "driver", "message": repr(e)})


def connect(cls: Any, call: Call) -> Any:
    token = Path(call["token_file"]) if "token_file" in call else call.get("token")
    tls = TLS(ca=call["tls_ca"], cert=call.get("tls_cert"), key=call.get("tls_key")) if "tls_ca" in call else None
    timeout = {"timeout": call["timeout_ms"] / 1000} if "timeout_ms" in call else {}
    return cls(call["addrs"], token=token, tls=tls, **timeout)


def events(stream: Call) -> list[Event]:
    return [Event(e["type"], e.get("data"), id=e.get("id")) for e in stream["events"]]


def unary(db: Any, call: Call) -> tuple[Any, Callable[[Any], Any]]:
    """Start a unary call. Return its result or coroutine, and a function that converts the result to JSON."""
    key, id, expect = call.get("key"), call.get("command_id"), call.get("expect", "any")
    match call["op"]:
        case "close":
            return db.close(), lambda _: {}
        case "append":
            return db.append(call["topic"], key, events(call), expect=expect, id=id), dataclasses.asdict
        case "commit":
            appends = [Append(s["topic"], s["key"], events(s), expect=s.get("expect", "any")) for s in call["streams"]]
            return db.commit(appends, id=id), lambda r: {
                "revisions": [s.last_revision for s in r.streams],
                "position": r.position,
                "repeated": r.repeated,
            }
        case "head":
            return db.head(call["topic"], key), lambda r: {"revision": r.revision}
        case "cursor":
            return db.cursor(call["name"]), lambda r: {"position": r.position}
        case "set_cursor":
            return db.set_cursor(call["name"], call["position"], expect=call.get("expect")), lambda _: {}
        case "execute":
            options = {"id": id, "expect": expect, "return_state": call.get("return_state", False)}
            outcome = db.execute(call.get("kind", accounts), key, call.get("data"), name=call["command"], **options)
            return outcome, lambda r: {"revision": r.revision, "reply": r.reply, "repeated": r.repeated}
        case "transact":
            commands = [Command(accounts, c["key"], c["data"], name=c["command"]) for c in call["commands"]]
            return db.transact(commands), lambda _: {}
        case "state":
            return db.state(accounts, key), dataclasses.asdict
        case "delete_entity":
            return db.delete_entity(accounts, key, id=id), dataclasses.asdict
        case "serve":
            return db.serve(accounts, service=call["service"]), lambda _: {}
    raise ValueError(f"unknown operation {call['op']}")


def read(db: Any, call: Call) -> Any:
    options = {name: call[name] for name in ("limit", "follow", "backwards", "types") if name in call}
    reader = db.read(call["topic"], call.get("key"), start=call.get("from"), **options)
    return reader.batches() if call.get("batches") else reader


def item(value: RecordedEvent | Batch) -> Any:
    if isinstance(value, Batch):
        return {"events": [item(event) for event in value.events], "position": value.position}
    return {name: getattr(value, name) for name in ("topic", "key", "revision", "id", "type", "data")}


def deliver(call: Call, event: RecordedEvent) -> bool:
    """Print a delivery and raise the error that its type selects. Report whether to wait for release."""
    emit(call, item=item(event))
    errors = {"Fail": RuntimeError("failed in driver"), "Park": Park("parked by driver"), "Later": RetryAfter(1.5)}
    if event.type in errors:
        raise errors[event.type]
    return event.type == "Block"


def run_sync(clients: dict[str, tuple[Client, threading.Event]], call: Call) -> None:
    with reporting_errors(call):
        if call["op"] == "connect":
            clients[call["client"]] = connect(Client, call), threading.Event()
        db, gate = clients[call["client"]]
        result = {}
        match call["op"]:
            case "connect":
                result = {"features": ["routing", "transport", "isolation", "failover"]}
            case "release":
                gate.set()
            case "read":
                for count, value in enumerate(read(db, call), 1):
                    emit(call, item=item(value))
                    if count == call.get("take"):
                        break
                    if count == call.get("stall"):
                        gate.wait()
            case "subscribe":
                concurrency = call.get("concurrency", 1)
                db.subscribe(call["name"], lambda e: deliver(call, e) and gate.wait(), concurrency=concurrency)
            case _:
                value, convert = unary(db, call)
                result = convert(value)
        emit(call, result=result)


async def run_async(clients: dict[str, tuple[AsyncClient, asyncio.Event]], call: Call) -> None:
    with reporting_errors(call):
        if call["op"] == "connect":
            clients[call["client"]] = connect(AsyncClient, call), asyncio.Event()
        db, gate = clients[call["client"]]
        result, count = {}, 0
        match call["op"]:
            case "connect":
                result = {"features": ["routing", "transport", "isolation", "failover", "cancel"]}
            case "cancel":
                tasks[call["call"]].cancel()
            case "release":
                gate.set()
            case "read":
                async for value in read(db, call):
                    emit(call, item=item(value))
                    count += 1
                    if count == call.get("take"):
                        break
                    if count == call.get("stall"):
                        await gate.wait()
            case "subscribe":
                concurrency = call.get("concurrency", 1)
                await db.subscribe(call["name"], lambda e: deliver(call, e) and gate.wait(), concurrency=concurrency)
            case _:
                value, convert = unary(db, call)
                result = convert(await value)
        emit(call, result=result)


def main_sync() -> None:
    clients: dict[str, tuple[Client, threading.Event]] = {}
    for line in sys.stdin:
        threading.Thread(target=run_sync, args=[clients, json.loads(line)], daemon=True).start()
    for db, gate in clients.values():
        gate.set()
        db.close()


async def main_async() -> None:
    clients: dict[str, tuple[AsyncClient, asyncio.Event]] = {}
    while line := await asyncio.to_thread(sys.stdin.readline):
        call = json.loads(line)
        tasks[call["id"]] = asyncio.create_task(run_async(clients, call))
    for db, gate in clients.values():
        gate.set()
        await db.close()


if "--async" in sys.argv:
    asyncio.run(main_async())
else:
    main_sync()
