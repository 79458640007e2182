"""The transports of a client: one for each process and event loop in which it is used.

A transport is a driver with its own `Cluster`, connections and locks. It is created on first use, and so after a host
has forked its workers or applied gevent's patches.
"""

import gc
import os
import threading
import weakref
from collections.abc import Callable, Hashable, Sequence
from typing import Any, Generic, TypeVar

import grpc
from gestadb._channels import uses_gevent
from gestadb._cluster import Cluster, Driver
from gestadb._credentials import TLS, Token
from gestadb._errors import GestaError
from gestadb._stacks import SpareThreads

D = TypeVar("D", bound=Driver)

FORK_SAFE_GRPC = (1, 80)  # earlier versions hang in a child that was forked during a call

_clients: "set[weakref.ref[Transports[Any]]]" = set()
_inherited: list[Driver] = []  # never released, because finalizing a parent's channels can hang or disturb its calls
_spare_threads = SpareThreads()


class Transports(Generic[D]):
    """Creates and finds the transports of one client. It needs no lock, which a fork could leave locked."""

    def __init__(
        self,
        new_driver: Callable[[], D],
        addrs: str | Sequence[str] | None,
        token: Token | None,
        tls: TLS | bool | None,
    ) -> None:
        self._new_driver = new_driver
        self._drivers: dict[Hashable, D] = {}
        self._pid = os.getpid()
        self._fork_problem: str | None = None
        self.newest = Cluster(new_driver(), addrs, token, tls)  # the next transport starts with its nodes and token
        self.closed = False
        _clients.add(weakref.ref(self, _clients.discard))

    def get(self, loop: Hashable = None) -> D:
        """Return this process's transport for an event loop, or for threads."""
        if os.getpid() != self._pid:
            self.detect_fork()
        return self._drivers.get(loop) or self._create(loop)

    def _create(self, loop: Hashable) -> D:
        if self._fork_problem:
            raise GestaError("invalid", f"cannot use the client in this forked process: {self._fork_problem}")
        if self.newest.tokens and not self._drivers:
            self.newest.tokens.reset_lock()
        driver = self._new_driver()
        driver.cluster = self.newest.copy_for(driver)
        driver = self._drivers.setdefault(loop, driver)  # another thread may have been faster
        self.newest = driver.cluster
        if self.closed:
            driver.cluster.closed = True
        return driver

    def remove(self, loop: Hashable) -> None:
        self._drivers.pop(loop, None)

    def all(self) -> list[D]:
        self.detect_fork()
        return list(self._drivers.values())

    def close(self) -> list[D]:
        """Refuse further calls, and return the transports that the caller must close."""
        self.closed = True
        return self.all()

    def detect_fork(self) -> None:
        """Abandon the transports of a parent process. Some hosts fork without running Python's hooks."""
        pid = os.getpid()
        if pid == self._pid:
            return
        drivers = list(self._drivers.values())
        _inherited.extend(drivers)
        self._drivers = {}
        self._pid = pid
        for driver in drivers:
            self._fork_problem = self._fork_problem or _fork_problem(driver.cluster)
            driver.cluster.disown()


def _fork_problem(inherited: Cluster) -> str | None:
    """Return the reason why gRPC would hang in this child process, if there is one."""
    if os.environ.get("GRPC_ENABLE_FORK_SUPPORT", "").lower() in ("0", "false", "no"):
        return "GRPC_ENABLE_FORK_SUPPORT disables gRPC's fork handlers; unset it"
    version = tuple(map(int, grpc.__version__.split(".")[:2]))
    if version < FORK_SAFE_GRPC and inherited.is_connected():
        return f"it was in use during the fork, which grpcio {grpc.__version__} does not survive; upgrade grpcio"
    return None


class AioPoller:
    """The thread with which grpc.aio serves all event loops. A child that inherits its state never starts another."""

    running_at_fork = False
    lost = False

    @staticmethod
    def is_running() -> bool:
        return any("_poll_wrapper" in thread.name for thread in threading.enumerate())


def _live_clients() -> list[Transports[Any]]:
    clients = [reference() for reference in _clients.copy()]
    return [client for client in clients if client]


def _before_fork() -> None:
    drivers = [driver for client in _live_clients() for driver in client.all()]
    for driver in drivers:
        driver.prepare_fork()
    connected = any(driver.cluster.is_connected() for driver in drivers)
    if _clients and not connected and AioPoller.is_running():
        gc.collect()  # the poller stops when the last finished call has been collected
    AioPoller.running_at_fork = AioPoller.is_running()
    if connected and not uses_gevent():  # whose threads are greenlets
        _spare_threads.start()


def _after_fork_in_child() -> None:
    _spare_threads.settle_child()
    if AioPoller.running_at_fork:
        AioPoller.lost = True
        gc.freeze()  # collecting the parent's last call would wait for the missing poller, or crash
    for client in _live_clients():
        client.detect_fork()  # at once, because greenlets survive a fork


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_spare_threads.stop, after_in_child=_after_fork_in_child)
