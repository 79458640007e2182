package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.HOURS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.Message;
import io.github.gestadb.tests.FakeNode;
import io.github.gestadb.v1.LookupCall;
import io.github.gestadb.v1.LookupReply;
import io.github.gestadb.v1.LookupStreamRequest;
import io.github.gestadb.v1.LookupStreamResponse;
import io.github.gestadb.v1.QueryRequest;
import io.github.gestadb.v1.QueryResponse;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Status;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class QuerySenderTest {
    private final BlockingQueue<FakeNode.Rpc> streams = new LinkedBlockingQueue<>();
    private FakeNode node;
    private Connection connection;
    private QuerySender sender;

    /** A query whose outcome is the position of its response, or the code of its error. */
    private static final class Probe extends Attempt {
        final CompletableFuture<String> outcome = new CompletableFuture<>();

        Probe() {
            this("SELECT 1", "", "");
        }

        Probe(String sql, String token, String traceparent) {
            super(
                    Method.QUERY,
                    QueryRequest.newBuilder().setSql(sql).build(),
                    token,
                    traceparent,
                    System.nanoTime() + DAYS.toNanos(1));
        }

        @Override
        void succeeded(Message response) {
            outcome.complete(((QueryResponse) response).getPosition());
        }

        @Override
        void failed(AttemptException failure) {
            outcome.complete(failure.error.code().name());
        }
    }

    @BeforeEach
    void connect() throws Exception {
        node = new FakeNode();
        node.answer("Queries/Query", response("single"));
        node.handle("Lookups/LookupStream", stream -> {
            stream.accept();
            streams.add(stream);
        });
        var cluster = new Cluster(List.of(node.address()), Tokens.fixed(""), null, null);
        connection = new Connection(cluster, node.address(), InsecureChannelCredentials.create());
        sender = new QuerySender(connection, HOURS.toNanos(1));
    }

    @AfterEach
    void close() {
        connection.channel.shutdownNow();
        connection.cluster.close();
        node.close();
    }

    @Test
    void settlesEachQueryOfABatchAlone() throws Exception {
        FakeNode.Rpc stream = open();
        List<Probe> probes = send(6);
        List<LookupCall> calls = stream.next(LookupStreamRequest.parser()).getCallsList();
        assertEquals(6, calls.size());
        reply(stream, calls.get(1), rows("batched"));
        reply(stream, calls.get(2), error("invalid"));
        reply(stream, calls.get(3), error("busy"));
        reply(stream, calls.get(4), error("unauthenticated"));
        reply(stream, calls.get(5), LookupReply.newBuilder().setIncomplete(true));
        List<String> expected = List.of("batched", "INVALID", "single", "single", "single");
        for (int i = 0; i < expected.size(); i++) {
            assertEquals(expected.get(i), probes.get(i + 1).outcome.get());
        }
        assertFalse(probes.get(0).outcome.isDone(), "the slow query must still be running");
        stream.end(Status.PERMISSION_DENIED);
        assertEquals("single", probes.get(0).outcome.get());
    }

    @Test
    void cancelsTheStreamAfterItsOtherQueries() throws Exception {
        FakeNode.Rpc stream = open();
        List<Probe> probes = send(2);
        List<LookupCall> calls = stream.next(LookupStreamRequest.parser()).getCallsList();
        connection.cluster.loop.execute(() -> probes.get(0).carrier.withdraw(true));
        expectNoFurtherStream();
        reply(stream, calls.get(1), rows("batched"));
        assertEquals("batched", probes.get(1).outcome.get());
        stream.canceled.await();
        expectSingle(new Probe());
        streams.take();
    }

    @Test
    void cancelsAQueryThatHasFallenBack() throws Exception {
        FakeNode.Rpc stream = open();
        BlockingQueue<FakeNode.Rpc> singles = node.collect("Queries/Query");
        Probe probe = send(1).get(0);
        reply(stream, stream.next(LookupStreamRequest.parser()).getCalls(0), error("busy"));
        FakeNode.Rpc single = singles.take();
        connection.cluster.loop.execute(() -> probe.carrier.withdraw(true));
        single.canceled.await();
    }

    @Test
    void batchesNoNewTracedOrLargeQuery() throws Exception {
        FakeNode.Rpc stream = open();
        expectSingle(new Probe("SELECT 2", "", ""));
        expectSingle(new Probe("SELECT 1", "", "trace"));
        for (int i = 0; i < 2; i++) {
            expectSingle(new Probe("SELECT 1" + " ".repeat(20_000), "", ""));
        }
        Probe large = send(1).get(0);
        reply(stream, stream.next(LookupStreamRequest.parser()).getCalls(0), rows("x".repeat(100_000)));
        assertEquals(100_000, large.outcome.get().length());
        expectSingle(new Probe());
    }

    @Test
    void replacesTheStreamWithTheToken() throws Exception {
        FakeNode.Rpc stream = open();
        expectSingle(new Probe("SELECT 1", "renewed", ""));
        assertEquals("Bearer renewed", streams.take().headers.get(Headers.AUTHORIZATION));
        stream.canceled.await();
    }

    @Test
    void asksAnOlderNodeOnlyOnce() throws Exception {
        node.handle("Lookups/LookupStream", stream -> {
            stream.end(Status.UNIMPLEMENTED);
            streams.add(stream);
        });
        open();
        expectNoFurtherStream();
    }

    @Test
    void abandonsAStreamThatNeverReplies() throws Exception {
        sender = new QuerySender(connection, MILLISECONDS.toNanos(300));
        while (streams.isEmpty() || streams.element().canceled.getCount() > 0) {
            expectSingle(new Probe());
        }
        streams.take();
        expectNoFurtherStream();
    }

    /** Makes the statement known, and returns the stream once the client has received the server's answer to it. */
    private FakeNode.Rpc open() throws Exception {
        expectSingle(new Probe());
        expectSingle(new Probe());
        FakeNode.Rpc stream = streams.take();
        expectSingle(new Probe("SELECT 'later on the same connection'", "", ""));
        return stream;
    }

    private void expectNoFurtherStream() throws Exception {
        for (int i = 0; i < 4; i++) {
            expectSingle(new Probe());
        }
        assertTrue(streams.isEmpty(), "the client must not open another stream");
    }

    private void expectSingle(Probe probe) throws Exception {
        connection.cluster.loop.execute(() -> sender.send(probe));
        assertEquals("single", probe.outcome.get());
    }

    private List<Probe> send(int count) {
        List<Probe> probes = Stream.generate(Probe::new).limit(count).toList();
        connection.cluster.loop.execute(() -> probes.forEach(sender::send));
        return probes;
    }

    private static QueryResponse response(String position) {
        return QueryResponse.newBuilder()
                .setComplete(true)
                .setPosition(position)
                .build();
    }

    private static LookupReply.Builder rows(String position) {
        return LookupReply.newBuilder().setQuery(response(position));
    }

    private static LookupReply.Builder error(String code) {
        return LookupReply.newBuilder()
                .setError(io.github.gestadb.v1.Error.newBuilder().setCode(code));
    }

    private static void reply(FakeNode.Rpc stream, LookupCall call, LookupReply.Builder reply) {
        stream.send(LookupStreamResponse.newBuilder()
                .addReplies(reply.setCallId(call.getCallId()))
                .build());
    }
}
