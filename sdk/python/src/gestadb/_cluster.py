"""The nodes that a client knows, their connections, and leader discovery. The drivers perform the I/O."""

import contextlib
import copy
import os
import random
import threading
import time
from collections import Counter
from collections.abc import Generator, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Protocol, TypeAlias

import grpc
from gestadb._credentials import TLS, Token, TokenCache, is_loopback, load_credentials
from gestadb._errors import AttemptFailed, GestaError, invalid
from gestadb._pb import cluster_pb2, node_pb2

DEFAULT_ADDR = "127.0.0.1:7070"
CLUSTER_HEADER = "gesta-cluster"
FAILOVER_HEADER = ("gesta-failover", "true")  # an isolated node may end the stream, which resumes on another one
CLUSTER_SWITCH_TIMEOUT = 3.0  # how long a client looks for its own cluster; longer than an election or a restart
DISCOVERY_INTERVAL = 2.0
DISCOVERY_RETRY_INTERVAL = 0.1
DISCOVERY_LINGER = 15.0  # discovery pauses this long after the last call; keepalive then detects a silent node
PROBE_TIMEOUT = 2.0
RECHECK_TIMEOUT = 0.5  # for the last probe of a silent connection, after a new one has answered
BUSY_RETRY_INTERVAL = 0.02  # between the retries of all streams that the nodes have rejected as busy
MAX_BUSY_WAIT = 30.0  # the turns of streams that have been closed would otherwise accumulate without limit
MAX_NODES = 64
NODE_STATUS = "/gesta.v1.Node/Status"

CHANNEL_OPTIONS: dict[str, int] = {
    "grpc.enable_retries": 1,  # without a policy, only of calls that no server has seen, as after a proxy's GOAWAY
    "grpc.service_config_disable_resolution": 1,
    "grpc.max_receive_message_length": 64 << 20,
    # The server allows one ping every 5 seconds.
    "grpc.keepalive_time_ms": 10_000,
    "grpc.keepalive_timeout_ms": 5_000,
    "grpc.http2.ping_timeout_ms": 5_000,
    "grpc.keepalive_permit_without_calls": 1,
    "grpc.http2.max_pings_without_data": 0,
    "grpc.min_reconnect_backoff_ms": 5_000,  # despite its name, the timeout of a connection attempt
    "grpc.use_local_subchannel_pool": 1,  # a new channel must not inherit the backoff of the one that it replaces
}

Options: TypeAlias = list[tuple[str, int]]


class Driver(Protocol):
    """The I/O that a cluster needs, on threads or in an event loop."""

    cluster: "Cluster"

    def open_channel(self, target: str, credentials: grpc.ChannelCredentials | None, options: Options) -> Any: ...
    def close_channel(self, channel: Any) -> None: ...
    def run_discovery(self, steps: "Discovery") -> None: ...
    def prepare_fork(self) -> None: ...


class Connection:
    """A gRPC channel. It is replaced when it fails, which resolves the name and reads the certificates again."""

    def __init__(self, channel: Any) -> None:
        self.channel = channel
        self.metadata: tuple[tuple[str, str], ...] = ()  # of the latest attempt
        self.users = 0
        self.closed = False
        self.streams: dict[str, Any] = {}  # the current CallStream for each method
        self._unary: dict[str, Any] = {}

    def unary(self, method: str) -> Any:
        """Return a callable that sends and receives bytes."""
        stub = self._unary.get(method)
        if stub is None:
            stub = self._unary[method] = self.channel.unary_unary(method)
        return stub


class Node:
    """A seed address, which is always usable, or a discovered one, which is usable once it has answered."""

    def __init__(self, addr: str, *, seed: bool) -> None:
        self.addr = addr
        self.seed = seed
        self.usable = seed
        self.connection: Connection | None = None


class Attempt:
    """One use of a connection. Leaving its `with` block releases the connection."""

    __slots__ = ("cluster", "connection", "metadata", "node", "probe")

    def __init__(
        self, cluster: "Cluster", node: Node, connection: Connection, metadata: tuple[tuple[str, str], ...], probe: bool
    ) -> None:
        self.cluster = cluster
        self.node = node
        self.connection = connection
        self.metadata = metadata
        self.probe = probe

    def __enter__(self) -> "Attempt":
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        self.cluster.release(self, isinstance(error, AttemptFailed) and error.disconnected)


Probe: TypeAlias = tuple[Node, str, float]
Discovery: TypeAlias = Generator[float | Probe, bytes | AttemptFailed | None, None]
"""Yields a time to sleep, or the node, method and timeout of a call with an empty request, and receives its result."""


def closed_error() -> GestaError:
    return GestaError("unavailable", "the client is closed")


class Cluster:
    """Chooses the node for each attempt. It is safe for concurrent use."""

    def __init__(
        self, driver: Driver, addrs: str | Sequence[str] | None, token: Token | None, tls: TLS | bool | None
    ) -> None:
        env = os.environ.get
        if addrs is None:
            addrs = env("GESTA_ADDR") or DEFAULT_ADDR
        if token is None:
            token = env("GESTA_TOKEN", "").strip() or (Path(name) if (name := env("GESTA_TOKEN_FILE")) else None)
        ca = env("GESTA_TLS_CA") or None
        if tls is True or (tls is None and ca):
            tls = TLS()
        self._tls = replace(tls, ca=tls.ca or ca) if tls else None
        self.tokens = TokenCache(token) if token else None
        seeds = [addr.strip() for addr in (addrs.split(",") if isinstance(addrs, str) else addrs)]
        self.seeds = frozenset(seeds)
        self._rehearsal_addr = env("GESTA_ADDR", "") if env("GESTA_REHEARSAL") else None
        self.discovers = self._rehearsal_addr is None
        for addr in seeds or [""]:
            if problem := self._check_addr(addr):
                raise invalid("addrs", problem)
        self._nodes = [Node(addr, seed=True) for addr in dict.fromkeys(seeds)]
        self._current = self._nodes[0]
        self._id: str | None = None
        self._rejected_since: float | None = None
        self._discover_at = 0.0
        self._bind(driver)

    def _bind(self, driver: Driver) -> None:
        """Initialize the state that belongs to one transport."""
        self.driver = driver
        self._lock = threading.RLock()  # reentrant, because the garbage collector may end a read at any point
        self._connections: set[Connection] = set()
        self._busy_retry_at = 0.0
        self._discovering = False
        self._discover_until = 0.0
        self._responsive = False  # a call has succeeded since the current refresh began
        self.callers = 0  # the attempts in flight, without probes
        self.batch_queries_until = 0.0  # see _lookups
        self.inherited = False  # the connections belong to a parent process
        self.closed = False

    def copy_for(self, driver: Driver) -> "Cluster":
        """Return a cluster with the same options and knowledge of the nodes, but without connections."""
        cluster = copy.copy(self)
        cluster._bind(driver)
        cluster._nodes = [copy.copy(node) for node in self._nodes]
        cluster._current = cluster._nodes[0]
        for node in cluster._nodes:
            node.connection = None
            if node.addr == self._current.addr:
                cluster._current = node
        return cluster

    def _check_addr(self, addr: str) -> str | None:
        host, _, port = addr.rpartition(":")
        if not host or "/" in host or not (port.isascii() and port.isdigit() and 0 < int(port) < 65536):
            return f"invalid address {addr!r}: expected HOST:PORT"
        if self._rehearsal_addr not in (None, addr):  # a candidate build must not serve a real cluster
            remedy = f"use the address in GESTA_ADDR ({self._rehearsal_addr!r})"
            return f"refusing to connect to {addr} during a rehearsal (GESTA_REHEARSAL is set); {remedy}"
        if self.tokens and not self._tls and not is_loopback(addr):
            return f"refusing to send a token to {addr} without TLS; pass tls or set GESTA_TLS_CA"
        return None

    def _may_dial(self, advertised: str) -> bool:
        return self.discovers and not advertised.startswith(("0.0.0.0:", "[::]:")) and not self._check_addr(advertised)

    def is_connected(self) -> bool:
        return bool(self._connections)

    def connections(self) -> list[Connection]:
        return list(self._connections)

    def disown(self) -> None:
        """Stop using the connections in a child process, without closing them."""
        self._lock = threading.RLock()
        self.inherited = True
        self.closed = True

    def check_process(self) -> None:
        """Fail an attempt that has continued in a child process, where its call would hang."""
        if self.inherited:
            raise AttemptFailed(GestaError("unavailable", "the connection belongs to the parent process"))

    def choose(self) -> Node:
        """Return the node for a caller's next attempt, and keep discovery running."""
        self._discover_until = time.monotonic() + DISCOVERY_LINGER
        if not self._discovering and self.discovers:
            with self._lock:
                start, self._discovering = not self._discovering, True
            if start:
                self.driver.run_discovery(self._discover())
        return self._current

    def connect(self, node: Node, probe: bool = False) -> Attempt:
        metadata: tuple[tuple[str, str], ...] = ((CLUSTER_HEADER, self._id),) if self._id else ()
        try:
            if self.tokens and (token := self.tokens.current()):
                metadata += (("authorization", "Bearer " + token),)
            with self._lock:
                if self.closed or (probe and not self._discover_until):
                    raise closed_error()
                connection = node.connection = node.connection or self._open(node.addr)
                connection.metadata = metadata
                connection.users += 1
                self.callers += not probe
        except GestaError as e:
            raise AttemptFailed(e, sent=False) from e
        return Attempt(self, node, connection, metadata, probe)

    @contextlib.contextmanager
    def dial(self, advertised: str) -> Iterator[Attempt]:
        """Make an attempt on a connection of its own, whose failure has no effect on the choice of nodes."""
        if not self._may_dial(advertised):
            raise AttemptFailed(GestaError("unavailable", f"cannot use the address {advertised!r}"), sent=False)
        node = Node(advertised, seed=False)
        with self.connect(node) as attempt:
            node.connection = None  # so that it is closed after the attempt
            yield attempt

    def _open(self, addr: str) -> Connection:
        options = [*CHANNEL_OPTIONS.items(), ("grpc.enable_http_proxy", int(not is_loopback(addr)))]
        credentials = load_credentials(self._tls) if self._tls else None
        connection = Connection(self.driver.open_channel("dns:///" + addr, credentials, options))
        self._connections.add(connection)
        return connection

    def release(self, attempt: Attempt, disconnected: bool) -> None:
        """End an attempt. A failed connection gets no new calls, and is closed when its last call has ended."""
        node, connection = attempt.node, attempt.connection
        with self._lock:
            connection.users -= 1
            self.callers -= not attempt.probe
            if disconnected and node.connection is connection:
                node.connection = None
            unused = node.connection is not connection and not connection.users
        if unused:
            self._close(connection)

    def _close(self, connection: Connection) -> None:
        if self.inherited:
            return
        with self._lock:
            was_open, connection.closed = not connection.closed, True
            self._connections.discard(connection)
        if was_open:
            self.driver.close_channel(connection.channel)

    def _disconnect(self, node: Node) -> None:
        """Close the node's connection, which fails the calls in flight."""
        with self._lock:
            connection, node.connection = node.connection, None
        if connection:
            self._close(connection)

    def reset(self, only_if_idle: bool = False) -> bool:
        """Close all connections and stop discovery until the next call. Report whether it has done so."""
        with self._lock:
            if only_if_idle and self.callers:
                return False
            connections = list(self._connections)
            self._discover_until = 0.0
            for node in self._nodes:
                node.connection = None
        for connection in connections:
            self._close(connection)
        return True

    def close(self) -> None:
        self.closed = True
        self.reset()

    def size(self) -> int:
        return sum(node.usable for node in self._nodes)

    def succeeded(self) -> None:
        self._responsive = True
        self._rejected_since = None

    def failed(self, node: Node) -> None:
        """Move calls from a node to the next usable one, and look for the leader."""
        self._discover_at = 0.0
        with self._lock:
            if self._current is node:
                at = self._nodes.index(node) + 1
                self._current = next(n for n in self._nodes[at:] + self._nodes[:at] if n.usable)

    def reserve_busy_retry(self) -> float:
        """Return the time until a rejected stream's turn, so that many of them do not starve the other calls."""
        with self._lock:
            now = time.monotonic()
            if self._busy_retry_at + BUSY_RETRY_INTERVAL > now + MAX_BUSY_WAIT:
                return random.uniform(MAX_BUSY_WAIT / 2, MAX_BUSY_WAIT)
            self._busy_retry_at = max(self._busy_retry_at, now) + BUSY_RETRY_INTERVAL
            return self._busy_retry_at - now

    def switch_cluster(self) -> bool:
        """Record a rejection by a node of another cluster. If they have lasted too long, unpin and return True."""
        now = time.monotonic()
        since = self._rejected_since = self._rejected_since or now
        if now - since < CLUSTER_SWITCH_TIMEOUT:
            return False
        self._id = self._rejected_since = None
        return True

    def _discover(self) -> Discovery:
        """Refresh the view of the cluster periodically and after failures, for as long as the client is in use."""
        while not self.closed and (now := time.monotonic()) < self._discover_until:
            if now >= self._discover_at:
                self._discover_at = now + DISCOVERY_INTERVAL
                yield from self._refresh()
            yield DISCOVERY_RETRY_INTERVAL
        self._discovering = False

    def _refresh(self) -> Discovery:
        asked, started = self._current, time.monotonic()
        self._responsive = False
        response = yield asked, "/gesta.v1.Cluster/Status", PROBE_TIMEOUT
        if isinstance(response, AttemptFailed):
            if not response.answered and time.monotonic() - started >= PROBE_TIMEOUT:
                yield from self._abandon(asked)
            return
        status = cluster_pb2.ClusterStatusResponse.FromString(response or b"")
        self._id = self._id or status.cluster_id
        if len(status.nodes) < 2:
            return  # the address of a single node is more reliable as configured than as advertised
        members = {member.grpc_address: member for member in status.nodes}
        self._set_members(list(members))
        for node in self._nodes:
            member = members.get(node.addr)
            if not node.usable and member and member.state != "silent":
                # From the client's network, an advertised address may lead nowhere, or to another server.
                response = yield node, NODE_STATUS, PROBE_TIMEOUT
                if isinstance(response, bytes):
                    found = node_pb2.StatusResponse.FromString(response)
                    node.usable = (found.cluster_id, found.node_id) == (status.cluster_id, member.node_id)
        leader = _main_leader(status)
        for node in self._nodes:
            if node.addr == leader and node.usable and node is not self._current:
                response = yield node, NODE_STATUS, PROBE_TIMEOUT
                if isinstance(response, bytes):
                    self._current = node

    def _abandon(self, silent: Node) -> Discovery:
        """Move the calls of a frozen node or a dead connection to a new connection that answers."""
        others = [node for node in self._nodes if node.usable and node is not silent]
        for node in [*others, silent]:
            trial = Node(node.addr, seed=False)  # the node's existing connection may have died too
            response = yield trial, NODE_STATUS, PROBE_TIMEOUT
            if node is not silent:
                switch = isinstance(response, bytes)
            elif _has_answered(response):
                response = yield silent, NODE_STATUS, RECHECK_TIMEOUT  # the node may only have been slow
                switch = not _has_answered(response) and not self._responsive
            else:
                switch = False
            if switch:
                self._switch(silent, node, trial.connection)
                return
            self._disconnect(trial)

    def _switch(self, silent: Node, node: Node, connection: Connection | None) -> None:
        """Send new calls over a node's new connection, and fail those on the silent one."""
        with self._lock:
            obsolete = [silent.connection]
            silent.connection = None
            if node.connection and not node.connection.users:
                obsolete.append(node.connection)
            node.connection = connection if connection in self._connections else None
            self._current = node
        for old in filter(None, obsolete):
            self._close(old)

    def _set_members(self, addrs: list[str]) -> None:
        with self._lock:
            removed = [node for node in self._nodes if not node.seed and node.addr not in addrs]
            nodes = [node for node in self._nodes if node not in removed]
            known = {node.addr for node in nodes}
            for addr in addrs:
                if addr not in known and self._may_dial(addr):
                    nodes.append(Node(addr, seed=False))
            self._nodes = nodes[: max(MAX_NODES, len(known))]
            if self._current in removed:
                self._current = nodes[0]
        for node in removed:
            self._disconnect(node)


def _has_answered(response: bytes | AttemptFailed | None) -> bool:
    return not isinstance(response, AttemptFailed) or response.answered or response.refused


def _main_leader(status: cluster_pb2.ClusterStatusResponse) -> str | None:
    """Return the address of the node that leads the most shards. The report with the highest term counts."""
    addrs = {node.node_id: node.grpc_address for node in status.nodes if node.state != "silent"}
    replicas = (replica for node in status.nodes for replica in node.replicas if replica.shard)
    leaders = {r.shard: r.leader for r in sorted(replicas, key=lambda r: (r.shard, r.term, bool(r.leader)))}
    counts = Counter(addrs[leader] for leader in leaders.values() if leader in addrs)
    return counts.most_common(1)[0][0] if counts else None
