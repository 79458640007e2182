"""Tests the options, discovery and reconnection with a driver that performs no I/O."""

import logging
from types import SimpleNamespace

import pytest
from gestadb import TLS, Client, GestaError, _cluster, _credentials, _retry, _threads
from gestadb._cluster import Cluster
from gestadb._errors import AttemptFailed
from gestadb._pb import cluster_pb2, node_pb2
from gestadb._retry import Call, Reconnect


class Driver:
    def __init__(self):
        self.opened, self.closed = [], []

    def open_channel(self, target, credentials, options):
        self.opened.append((target, credentials, dict(options)))
        return len(self.opened)

    def close_channel(self, channel):
        self.closed.append(channel)

    def run_discovery(self, steps):
        self.discovery = steps


def new_cluster(addrs=None, token=None, tls=None):
    driver = Driver()
    cluster = Cluster(driver, addrs, token, tls)
    return cluster, driver


def disconnected():
    failure = AttemptFailed(GestaError("unavailable", "connection reset"))
    failure.disconnected = True
    return failure


def authorization(cluster):
    return dict(cluster.connect(cluster.choose()).metadata).get("authorization")


def test_defaults_come_from_the_environment(monkeypatch, tmp_path):
    assert new_cluster()[0].choose().addr == "127.0.0.1:7070"
    (tmp_path / "token").write_text("from-file\n")
    (tmp_path / "ca.pem").write_text("certificate")
    monkeypatch.setenv("GESTA_ADDR", "a.invalid:1, b.invalid:2")
    monkeypatch.setenv("GESTA_TLS_CA", str(tmp_path / "ca.pem"))
    monkeypatch.setenv("GESTA_TOKEN_FILE", str(tmp_path / "token"))
    cluster, driver = new_cluster()
    assert (cluster.size(), authorization(cluster)) == (2, "Bearer from-file")
    assert driver.opened[0][1] is not None
    for encoding in ("utf-8-sig", "utf-16", "utf-16-be", "utf-32"):
        (tmp_path / "token").write_text("from-file\n", encoding=encoding)
        assert authorization(new_cluster()[0]) == "Bearer from-file"
    monkeypatch.setenv("GESTA_TOKEN", "from-variable")
    assert authorization(new_cluster()[0]) == "Bearer from-variable"
    assert authorization(new_cluster(token="")[0]) is None


def test_client_certificate_keeps_the_ca_of_the_environment(monkeypatch, tmp_path):
    pem = tmp_path / "client.pem"
    pem.write_text("certificate and key")
    monkeypatch.setenv("GESTA_TLS_CA", str(tmp_path / "missing-ca.pem"))
    cluster, _ = new_cluster(tls=TLS(cert=pem, key=pem))
    with pytest.raises(AttemptFailed, match="missing-ca"):
        cluster.connect(cluster.choose())


@pytest.mark.parametrize("addrs", ["", [], "localhost", "localhost:0", "localhost:x", "http://localhost:7070"])
def test_invalid_addresses(addrs):
    with pytest.raises(GestaError, match="expected HOST:PORT"):
        Client(addrs)


def test_token_function_is_asked_again_and_may_fail(monkeypatch):
    monkeypatch.setattr(_credentials, "TOKEN_REFRESH_INTERVAL", 0)
    cluster, _ = new_cluster(token=iter(["one", "two"]).__next__)
    assert [authorization(cluster) for _ in range(3)] == ["Bearer one", "Bearer two", "Bearer two"]


def test_idle_streams_keep_pinging_and_loopback_bypasses_proxies():
    cluster, driver = new_cluster()
    cluster.connect(cluster.choose())
    options = driver.opened[0][2]
    assert options["grpc.http2.max_pings_without_data"] == options["grpc.enable_http_proxy"] == 0


def test_failed_connection_is_replaced_so_that_its_name_is_resolved_again():
    cluster, driver = new_cluster("db.invalid:7070")
    with cluster.connect(cluster.choose()):
        with pytest.raises(AttemptFailed), cluster.connect(cluster.choose()):
            raise disconnected()
        assert not driver.closed  # the outer call may still complete
    cluster.connect(cluster.choose())
    assert [target for target, _, _ in driver.opened] == ["dns:///db.invalid:7070"] * 2
    assert driver.closed == [1]


def test_stream_reconnects_without_limit_and_warns_once_per_outage(caplog):
    policy = Reconnect(new_cluster()[0], "reader")
    for _ in range(2):
        for _ in range(100):
            policy.begin()
            failure = disconnected()
            failure.sent = False
            assert 0 < policy.failed(failure) <= 2
        policy.responded()
    warnings = [record.getMessage() for record in caplog.records if record.levelno == logging.WARNING]
    assert warnings == [
        "reader is waiting for a server: unavailable: connection reset",
        "reader lost its connection; reconnecting: unavailable: connection reset",
    ]


def test_streams_beyond_the_limit_retry_in_turns(monkeypatch):
    monkeypatch.setattr(_cluster, "time", SimpleNamespace(monotonic=lambda: 1.0))
    cluster, _ = new_cluster()

    def delay(code, handler=False):
        policy = Reconnect(cluster, "stream", handler)
        policy.begin()
        return policy.failed(AttemptFailed(GestaError(code, "rejected"), answered=True))

    delays = [delay("busy") for _ in range(200)]
    assert sum(seconds < 1 for seconds in delays) <= 50
    assert max(delays) == pytest.approx(4)
    assert delay("busy", handler=True) == delay("unavailable") == _retry.MIN_RECONNECT_DELAY


def test_unused_turns_do_not_accumulate(monkeypatch):
    now = 1.0
    monkeypatch.setattr(_cluster, "time", SimpleNamespace(monotonic=lambda: now))
    cluster, _ = new_cluster()
    assert max(cluster.reserve_busy_retry() for _ in range(10_000)) <= _cluster.MAX_BUSY_WAIT
    now += _cluster.MAX_BUSY_WAIT
    assert cluster.reserve_busy_retry() == pytest.approx(_cluster.BUSY_RETRY_INTERVAL)


def test_attached_handler_reconnects_after_an_internal_error():
    policy = Reconnect(new_cluster()[0], "handler", handler=True)
    failure = AttemptFailed(GestaError("internal", "a bug in the server"), answered=True)
    policy.begin()
    policy.responded()
    assert policy.failed(failure) > 0


def test_unknown_outcome_mentions_why_other_attempts_failed():
    call = Call(new_cluster()[0], 3600, "idempotent", "method", b"", bytes, ["id"])
    with pytest.raises(GestaError, match=r"unknown_outcome: .*no handler is attached") as caught:
        for code, message in [("unavailable", "no handler is attached"), ("unknown_outcome", ""), ("forbidden", "")]:
            call.begin()
            call.failed(AttemptFailed(GestaError(code, message), answered=True))
    assert caught.value.ids == ("id",)


def test_call_is_not_retried_if_the_server_would_wait_past_the_deadline(monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr(_retry, "time", clock)
    call = Call(new_cluster()[0], 10, "idempotent", "method", b"", bytes)
    call.begin()
    clock.monotonic = lambda: 9.5
    with pytest.raises(GestaError, match="unavailable: no handler"):
        call.failed(AttemptFailed(GestaError("unavailable", "no handler is attached"), answered=True))


@pytest.mark.parametrize(("code", "failed_at"), [("unauthenticated", 9.999), ("busy", 0)])
def test_no_retry_starts_in_the_last_milliseconds(monkeypatch, code, failed_at):
    clock = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr(_retry, "time", clock)
    monkeypatch.setattr(_threads, "time", SimpleNamespace(sleep=lambda _: setattr(clock, "monotonic", lambda: 9.999)))
    call = Call(new_cluster(token=iter(["old", "new"]).__next__)[0], 10, "idempotent", "method", b"", bytes)
    failures = [AttemptFailed(GestaError(code, ""), answered=True), disconnected()]

    def send(*_):
        clock.monotonic = lambda: failed_at
        raise failures.pop(0)

    with pytest.raises(GestaError) as caught:
        _threads.Threads().call(call, send)
    assert caught.value.code == code


def test_late_wakeup_keeps_an_outcome_unknown():
    call = Call(new_cluster()[0], 3600, "idempotent", "method", b"", bytes)
    call.begin()
    call.failed(AttemptFailed(GestaError("invalid", "a proxy's status")))
    call.deadline = 0
    with pytest.raises(GestaError) as caught:
        call.check_time_for_retry()
    assert caught.value.code == "unknown_outcome"


def discover(cluster, driver, answer):
    """Run one round of discovery, and return the addresses that it called."""
    cluster.choose()
    called, step = [], next(driver.discovery)
    while isinstance(step, tuple):
        called.append(step[0].addr)
        step = driver.discovery.send(answer(step[0].addr, step[1]))
    return called


@pytest.mark.parametrize(("token", "leader"), [(None, "db.invalid:7070"), ("secret", "127.0.0.1:7070")])
def test_token_is_not_sent_to_a_learned_address_without_tls(token, leader):
    def answer(addr, method):
        if "Node" in method:
            return node_pb2.StatusResponse(cluster_id="c", node_id="n2").SerializeToString()
        nodes = [
            {"node_id": "n1", "grpc_address": "127.0.0.1:7070", "replicas": [{"shard": 1, "term": 1, "leader": "n1"}]},
            {"node_id": "n2", "grpc_address": "db.invalid:7070", "replicas": [{"shard": 1, "term": 2, "leader": "n2"}]},
        ]
        return cluster_pb2.ClusterStatusResponse(cluster_id="c", nodes=nodes).SerializeToString()

    cluster, driver = new_cluster(token=token)
    assert discover(cluster, driver, answer)[-1] == cluster.choose().addr == leader


def test_calls_move_off_a_silent_node(monkeypatch):
    monkeypatch.setattr(_cluster, "PROBE_TIMEOUT", 0)
    cluster, driver = new_cluster("a.invalid:1,b.invalid:1")
    cluster.connect(cluster.choose())
    timed_out = AttemptFailed(GestaError("unavailable", "deadline exceeded"))
    discover(cluster, driver, lambda addr, _: timed_out if addr == "a.invalid:1" else b"")
    assert (cluster.choose().addr, driver.closed) == ("b.invalid:1", [1])
