"""An account handler that uses only the stubs generated from gesta/v1/*.proto.

It attaches to the server at GESTA_ADDR and reconnects when the connection ends. If access control is enforced, set
GESTA_TOKEN_FILE to a token file. The domain logic is in account.py; this file works for any entity kind that uses JSON.
"""

import json
import logging
import os
import queue
import signal
import time

import grpc

import account
from gesta.v1 import entities_pb2, event_pb2, runtime_pb2 as pb, runtime_pb2_grpc

KIND = "account"
STATE_VERSION = 1
JSON = "application/json"
log = logging.getLogger("bank")


class Copy:
    """The cached state of one entity, called a session in the protocol."""

    def __init__(self, session, revision=0, state=account.EMPTY):
        self.session, self.revision, self.state = session, revision, state

    def fold(self, recorded):
        for r in recorded:
            if r.revision <= self.revision:
                continue
            e = r.event
            if e.type == "gesta.deleted":
                self.state = account.EMPTY
            elif not account.ignores(e.type, e.schema_version):
                self.state = account.fold(self.state, e.type, e.schema_version, load(e.data))
            self.revision = r.revision


class Handler:
    """Processes tasks and holds the sessions for one attachment."""

    def __init__(self):
        self.copies = {}  # key → Copy
        self.begun = {}  # task ID → (first part, Copy or None, error)

    def evict(self, evict):
        copy = self.copies.get(evict.key)
        if copy and copy.session == evict.session:
            del self.copies[evict.key]
        for id, (task, _, _) in list(self.begun.items()):
            if task.session == evict.session:  # the remaining parts will not arrive
                del self.begun[id]

    def forget(self, task):
        if task.session:
            self.copies.pop(task.key, None)

    def do(self, part):
        """Process a task or one part of it. Return the Result after the last part."""
        task, copy, wrong = self.begun.pop(part.id, None) or self.begin(part)
        if copy and not wrong:
            try:
                copy.fold(part.events)
            except Exception as e:
                wrong = e
        if part.more:
            self.begun[part.id] = task, copy, wrong
            return None
        if wrong:
            self.forget(task)
            return pb.Result(task_id=task.id, failure=pb.Failure(message=repr(wrong)))
        if not copy:
            return pb.Result(task_id=task.id, missing=True)
        return self.finish(task, part, copy)

    def begin(self, task):
        """Return the state that the task starts from."""
        if task.kind != KIND:
            return task, None, ValueError(f"unknown entity kind {task.kind!r}")
        if task.base == pb.TASK_BASE_COLD:
            copy = Copy(task.session)
            if task.HasField("carried"):
                copy.revision, copy.state = task.carried.revision, load(task.carried.data)
            if task.session:  # without a session, the state is not cached
                self.copies[task.key] = copy
            return task, copy, None
        copy = self.copies.get(task.key)
        if copy and (copy.session != task.session or copy.revision > task.revision):
            copy = None
        return task, copy, None

    def finish(self, task, last, copy):
        """Decide the commands in order, each on the state left by the previous one."""
        result = pb.Result(task_id=task.id)
        state_at, gone = task.state_at or last.state_at, False
        every = task.every_state or last.every_state
        for command in last.commands:
            if gone:  # the server handles further commands to a deleted entity
                result.decisions.add().retry.after.FromMilliseconds(1)
                continue
            decision, gone = self.decide(copy, command, every)
            wants = command.return_state or 0 < state_at <= copy.revision or every and decision.acceptance.events
            if decision.HasField("acceptance") and wants:
                decision.acceptance.state.CopyFrom(write(copy.state, copy.revision))
                state_at = 0
            result.decisions.append(decision)
        if task.want_state or last.want_state:
            result.state.CopyFrom(write(copy.state, copy.revision))
        if task.session and not gone:
            result.kept, result.revision = True, copy.revision
        else:
            self.forget(task)
        return result

    def decide(self, copy, command, every):
        decision = pb.Decision()
        try:
            events, ends = account.decide(copy.state, command.name, load(command.payload.data))
            state, accepted = copy.state, decision.acceptance
            for i, (kind, data) in enumerate(events):
                if every and i > 0:
                    accepted.earlier_states.append(write(state, copy.revision + i))
                version = account.EVENTS[kind][-1]
                state = account.fold(state, kind, version, data)
                accepted.events.append(
                    event_pb2.Event(type=kind, schema_version=version, content_type=JSON, data=dump(data))
                )
            if not ends:
                accepted.reply.CopyFrom(entities_pb2.Payload(content_type=JSON, data=dump(account.reply(state))))
            accepted.delete = ends
            copy.state, copy.revision = state, copy.revision + len(events) + ends
            return decision, ends
        except account.Rejected as no:
            rejection = pb.Rejection(code=no.code, message=no.message, details=no.details)
            return pb.Decision(rejection=rejection), False
        except Exception as e:
            log.exception("deciding about %s failed", command.name)
            return pb.Decision(failure=pb.Failure(message=repr(e))), False


def write(state, revision):
    return entities_pb2.EntityState(
        type=KIND, version=STATE_VERSION, content_type=JSON, data=dump(state), revision=revision
    )


def load(data):
    return json.loads(data) if data else {}


def dump(value):
    return json.dumps(value, sort_keys=True).encode()


def hello():
    kind = pb.EntityKind(name=KIND, state=pb.StateType(name=KIND, version=STATE_VERSION))
    kind.commands.extend(pb.CommandType(name=c) for c in account.COMMANDS)
    kind.events.extend(pb.EventType(name=name, versions=versions) for name, versions in account.EVENTS.items())
    kind.ignored.extend(pb.EventType(name=name) for name in account.IGNORED)
    return pb.Hello(service="bank", build="python", protocol=1, kinds=[kind])


def credentials():
    """Return the credentials. The token file is reread on each attachment so that it can be rotated."""
    file = os.environ.get("GESTA_TOKEN_FILE")
    if not file:
        return []
    with open(file) as f:
        return [("authorization", "Bearer " + f.read().strip())]


def attach(channel, stopping):
    """Serve until the server closes the stream or requests a drain."""
    handler, frames = Handler(), queue.SimpleQueue()
    frames.put(pb.HandlerFrame(hello=hello()))
    stopping.append(frames)  # the signal handler enqueues a Drain here
    for frame in runtime_pb2_grpc.RuntimeStub(channel).Attach(iter(frames.get, None), metadata=credentials()):
        if frame.HasField("welcome"):
            log.info("attached to %s as %s", frame.welcome.node_id, frame.welcome.process)
        for evict in frame.evicts:
            handler.evict(evict)
        answer = pb.HandlerFrame()
        for task in frame.tasks:
            if result := handler.do(task):
                answer.results.append(result)
                answer.credit += max(1, len(result.decisions) or len(task.commands))
        if answer.results:
            frames.put(answer)
        for fault in frame.faults:
            log.error("server rejected a result: %s", fault)
        if frame.HasField("drain"):  # all earlier tasks are done, and no more will arrive
            frames.put(pb.HandlerFrame(goodbye=pb.Goodbye(reason="finished")))
            frames.put(None)
    stopping.remove(frames)


def main():
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    stopping, stop = [], []

    def interrupted(*_):
        stop.append(True)
        for frames in stopping:
            frames.put(pb.HandlerFrame(drain=pb.Drain(reason="shutting down")))
        if not stopping:
            raise SystemExit

    signal.signal(signal.SIGINT, interrupted)
    signal.signal(signal.SIGTERM, interrupted)
    # reconnect within a second of a server restart
    options = [("grpc.initial_reconnect_backoff_ms", 100), ("grpc.max_reconnect_backoff_ms", 1000)]
    with grpc.insecure_channel(os.environ.get("GESTA_ADDR", "127.0.0.1:7070"), options) as channel:
        while not stop:
            try:
                attach(channel, stopping)
            except grpc.RpcError as e:
                stopping.clear()
                if e.code() in (grpc.StatusCode.ALREADY_EXISTS, grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.UNIMPLEMENTED):
                    raise SystemExit(f"server rejected this handler: {e.details()}")
                log.warning("not attached: %s", e.details())
            if not stop:
                time.sleep(0.2)


if __name__ == "__main__":
    main()
