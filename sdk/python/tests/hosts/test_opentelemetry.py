"""Repeats the tests of the clients with OpenTelemetry's gRPC instrumentation."""

import pytest
from gestadb import Event
from opentelemetry import trace
from opentelemetry.instrumentation.grpc import GrpcAioInstrumentorClient, GrpcInstrumentorClient
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from shared import TIMEOUT, in_loop
from test_client import *  # noqa: F403
from test_client import take

test_event_attributes_are_stored = None  # a traced event also has a traceparent in its metadata


@pytest.fixture(autouse=True)
def provider(caplog, monkeypatch):
    provider = TracerProvider()
    monkeypatch.setattr(trace, "get_tracer_provider", lambda: provider)  # the global one can be set only once
    instrumentors = [GrpcInstrumentorClient(), GrpcAioInstrumentorClient()]
    for instrumentor in instrumentors:
        instrumentor.instrument()
    yield provider
    for instrumentor in instrumentors:
        instrumentor.uninstrument()
    assert not [record for record in caplog.get_records("call") if record.name.startswith(("opentelemetry", "asyncio"))]


@in_loop
async def test_each_call_has_a_span_in_the_callers_trace(db, name, provider):
    spans = InMemorySpanExporter()
    provider.add_span_processor(SimpleSpanProcessor(spans))
    with provider.get_tracer("test").start_as_current_span("request") as parent:
        for _ in range(3):
            await db.append(name, "k", Event("A"))
        assert len(await take(db.read(name))) == 3
        assert await db.query("SELECT 1 AS n") == [{"n": 1}]
    children = [span.name.rpartition("/")[2] for span in spans.get_finished_spans() if span.parent == parent.context]
    assert [method for method in children if method != "Status"] == ["Append", "Append", "Append", "Read", "Query"]


def test_span_of_a_read_is_not_current_in_its_loop(node, name):
    with node.client(TIMEOUT) as db:
        db.append(name, "k", Event("A"))
        assert [trace.get_current_span() for _ in db.read(name)] == [trace.INVALID_SPAN]
