package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.google.protobuf.Int32Value;
import com.google.protobuf.Int64Value;
import com.google.protobuf.Message;
import com.google.protobuf.StringValue;
import io.github.gestadb.Append;
import io.github.gestadb.AppendResult;
import io.github.gestadb.Data;
import io.github.gestadb.Decision;
import io.github.gestadb.Deletion;
import io.github.gestadb.Delivery;
import io.github.gestadb.Entity;
import io.github.gestadb.EntityCommand;
import io.github.gestadb.EraseOptions;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.EventQuery;
import io.github.gestadb.EventReader;
import io.github.gestadb.Expected;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.NewEvent;
import io.github.gestadb.Point;
import io.github.gestadb.Query;
import io.github.gestadb.Read;
import io.github.gestadb.ReadEvent;
import io.github.gestadb.RejectedException;
import io.github.gestadb.Table;
import io.github.gestadb.TransactionResult;
import io.github.gestadb.Verdict;
import io.github.gestadb.Worker;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import io.github.gestadb.test.World;
import io.github.gestadb.tests.Counter.Add;
import io.github.gestadb.tests.Counter.Added;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.TraceFlags;
import io.opentelemetry.api.trace.TraceState;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.function.Executable;

@ExtendWith(GestaExtension.class)
@Timeout(300)
class NodeTest {
    private final GestaClient gesta;

    NodeTest(GestaClient gesta) {
        this.gesta = gesta;
    }

    @Test
    void resumesAfterEachEvent(GestaNode node) throws Exception {
        assertEquals(
                0,
                new ProcessBuilder("gesta", "shards", "add", "--addr", node.address())
                        .start()
                        .waitFor());
        gesta.apply("{kind: topic, name: parts, partitions: 2}");
        var writes = IntStream.range(0, 20).mapToObj(i -> gesta.async().append("parts", "k" + i % 7, new Added(i)));
        writes.toList().forEach(CompletableFuture::join);
        for (Read read :
                List.of(Read.topic("parts"), Read.topic("parts").byTime().backwards(), Read.stream("parts", "k1"))) {
            List<ReadEvent> all = gesta.read(read).toList();
            assertTrue(all.size() >= 3);
            for (int i = 0; i < all.size(); i++) {
                Read rest = read.after(all.get(i).position());
                assertEquals(
                        ids(all.subList(i + 1, all.size())),
                        ids(gesta.read(rest).toList()));
            }
        }
    }

    @Test
    void enforcesGuardsAndConditions() {
        EventQuery seats = EventQuery.types("Added").withTags("row:1");
        Append seat = Append.to("seats", "", NewEvent.of(new Added(1)).withTags("row:1"));
        var rounds = new AtomicInteger();
        var result = gesta.decide("seats", seats, past -> {
            rounds.incrementAndGet();
            if (past.size() < 2) {
                gesta.append(seat); // a competing writer
            }
            return Optional.of(seat);
        });
        assertEquals(3, rounds.get());
        assertEquals(3, result.orElseThrow().revision());
        assertFails(ErrorCode.CONFLICT, () -> gesta.append(seat.guardedBy("seats", "other", Expected.EXISTS)));
        try (EventReader reader = gesta.read(Read.topic("seats"))) {
            assertEquals(1, reader.iterator().next().revision());
            assertFails(ErrorCode.CONFLICT, () -> gesta.append(seat.failIfMatch("seats", seats, reader.head())));
        }
    }

    @Test
    void agreesWithTheWorld(GestaNode node) {
        var kind = Counter.kind("model");
        var world = new World(kind);
        var random = new Random(1);
        gesta.serve("model", kind);
        for (int step = 0; step < 40; step++) {
            var forward = new Counter.Forward("k" + random.nextInt(3), random.nextInt(-90, 9), Duration.ofHours(1));
            EntityCommand<?>[] commands = {
                kind.command("sender", forward), kind.command("k" + random.nextInt(3), new Add(random.nextInt(-9, 9)))
            };
            assertEquals(describe(() -> world.transact(commands)), describe(() -> gesta.transact(commands)));
            if (step % 8 == 7) {
                world.advance(Duration.ofHours(2));
                node.advance(Duration.ofHours(2));
            }
        }
        assertFalse(world.failures().isEmpty());
        assertEquals(world.state(kind, "sender"), gesta.state(kind, "sender").state());
    }

    private static Object describe(Supplier<TransactionResult> transaction) {
        try {
            return transaction.get().outcomes().stream()
                    .map(outcome -> List.of(outcome.revision(), outcome.reply()))
                    .toList();
        } catch (RejectedException e) {
            return List.of(e.rejectionCode(), e.commandIndex());
        }
    }

    @Test
    void servesEntities() {
        var kind = Counter.kind("counter");
        gesta.apply("{kind: topic, name: counter, writers: handler}");
        gesta.apply("{kind: unique, name: totals, topic: counter, value: state.total}");
        gesta.serve("counters", kind);
        assertThrows(GestaException.class, () -> gesta.serve("another", kind));
        var awaited =
                CompletableFuture.supplyAsync(() -> gesta.awaitState(kind.state("a"), state -> state.total() == 3));
        assertEquals(1, gesta.execute(kind, "a", new Add(1)).replyAs(Long.class));
        var second = kind.command("a", new Add(2)).withId("second").returningState();
        assertEquals(Optional.of(new Counter(3)), gesta.execute(second).state());
        assertTrue(gesta.execute(second).repeated());
        assertEquals(2, awaited.join().revision());
        assertEquals(
                new Counter(1),
                gesta.state(kind.state("a").at(Point.revision(1))).state());
        assertEquals(2, gesta.read(Read.topic("counter").tags("key:a")).toList().size());
        assertFails(ErrorCode.REJECTED, () -> gesta.execute(kind, "b", new Add(3)));
        assertEquals("counter", gesta.constraint("totals").topic());
        assertFails(ErrorCode.INVALID, () -> gesta.execute(EntityCommand.of("counter", "a", "Add", Map.of())));
        gesta.delete(Deletion.of("counter", "a"));
        assertFails(ErrorCode.GONE, () -> gesta.state(kind, "a"));
    }

    @Test
    void takesNoSnapshotThatLacksAValue() {
        record Hidden(@JsonIgnore long total) {}
        var kind = Entity.builder("hidden", Hidden.class, Add.class, Added.class)
                .initial(() -> new Hidden(0))
                .snapshotEvery(1)
                .decide((state, add, context) ->
                        Decision.accept(new Added(add.amount())).withReply(state.total()))
                .fold((state, added) -> new Hidden(state.total() + added.amount()))
                .build();
        for (long total = 0; total < 3; total++) {
            Worker handler = gesta.serve("hidden", kind);
            assertEquals(
                    total,
                    gesta.execute(kind.command("a", new Add(1)).returningState())
                            .replyAs(Long.class));
            handler.close();
        }
    }

    @Test
    void servesProtobuf() {
        var kind = Entity.builder("proto", Int64Value.class, Message.class, Message.class)
                .initial(Int64Value::getDefaultInstance)
                .storedAs(StringValue.class, "Measure", 0)
                .replies(StringValue.class, StringValue.class)
                .decide(
                        StringValue.class,
                        (sum, text, context) -> Decision.accept(
                                        Int32Value.of(text.getValue().length()))
                                .withReply(text))
                .fold(Int32Value.class, (sum, length) -> Int64Value.of(sum.getValue() + length.getValue()))
                .build();
        gesta.serve("proto", kind);
        assertEquals(
                StringValue.of("abc"),
                gesta.execute(kind, "a", StringValue.of("abc")).replyAs(StringValue.class));
        assertEquals(
                "de",
                gesta.execute(EntityCommand.of("proto", "a", "Measure", "de")).replyAs(String.class));
        assertEquals(Int64Value.of(5), gesta.state(kind, "a").state());
    }

    @Test
    void queriesViews() {
        record Loan(BigDecimal fine, Instant dueAt, boolean open, Optional<String> note) {}
        var loan = new Loan(
                new BigDecimal("12345678901234567.89"), Instant.parse("2030-01-02T03:04:05Z"), true, Optional.empty());
        AppendResult first = gesta.append("loan", "a", loan);
        gesta.apply("""
        {kind: view, name: loans, topic: loan, history: true, columns: {open: data.open, note: data.note,
          fine: {value: data.fine, type: decimal}, due_at: {value: data.dueAt, type: timestamp}}}""");
        assertEquals(
                List.of(loan),
                gesta.query(Query.sql("select * from loans where due_at = ? and fine = ?", loan.dueAt(), loan.fine())
                                .as(Loan.class))
                        .rows());
        var sum = Query.sql("select sum(fine) from loans where key <> :key")
                .bind("key", "x")
                .as(BigDecimal.class);
        try (var results = gesta.watch(sum)) {
            var live = results.iterator();
            assertEquals(List.of(loan.fine()), live.next().rows());
            gesta.append("loan", "b", loan);
            assertEquals(List.of(loan.fine().add(loan.fine())), live.next().rows());
        }
        assertEquals(
                List.of(loan.fine()),
                gesta.query(sum.at(Point.position(first.position()))).rows());
        assertEquals(
                List.of(Map.of("n", 1L, "n:1", "x")),
                gesta.query(Query.sql("select 1 n, ? n", "x")).rows());
        assertTrue(gesta.tables().stream().anyMatch(Table::history));
    }

    @Test
    void readsMoreThanTheHeap() {
        NewEvent large = NewEvent.of("Large", Data.json('"' + "x".repeat(500_000) + '"'));
        assertTrue(Runtime.getRuntime().maxMemory() < 250 * 500_000);
        for (int i = 0; i < 250; i++) {
            gesta.append("large", "a", large);
        }
        try (var events = gesta.read(Read.topic("large")).stream();
                var rows = gesta.stream(Query.sql("select data from events where topic = 'large'"))) {
            var stalled = events.iterator();
            assertEquals(1, stalled.next().revision());
            assertEquals(250, rows.count());
            for (int revision = 2; revision <= 250; revision++) {
                assertEquals(revision, stalled.next().revision());
            }
        }
    }

    @Test
    void deliversWithTheTraceContext() {
        var span = SpanContext.create("1".repeat(32), "2".repeat(16), TraceFlags.getSampled(), TraceState.getDefault());
        AppendResult written;
        try (var scope = Span.wrap(span).makeCurrent()) {
            written = gesta.append("jobs", "a", new Added(1), new Added(2));
        }
        gesta.apply("{kind: subscription, name: workers, topic: jobs, from: start, to: {consumers: {}}}");
        List<Delivery> seen = new CopyOnWriteArrayList<>();
        gesta.subscribe("workers", 4, event -> {
            seen.add(event);
            return seen.size() == 1 ? Verdict.retryAfter(Duration.ofMillis(1), "once") : Verdict.ack();
        });
        gesta.awaitSubscription("workers", written);
        assertEquals(List.of(1L, 1L, 2L), seen.stream().map(Delivery::revision).toList());
        assertTrue(seen.get(0).metadata().get("traceparent").contains(span.getTraceId()));
    }

    @Test
    void erasesStreamsAndOwners() {
        gesta.apply("{kind: topic, name: people}");
        gesta.apply("{kind: audit, name: main, callers: [people]}");
        gesta.apply("{kind: ownership, name: person, topics: [{topic: people, owners: [key]}]}");
        gesta.append(Append.to("people", "ann", new Added(1)).and("people", "bob", new Added(1)));
        assertTrue(gesta.read(Read.topic("people")).toList().get(0).caller().isPresent());
        assertEquals(1, gesta.erase("people", "ann", EraseOptions.DRY_RUN).events());
        assertEquals(Optional.empty(), gesta.erasure("people", "ann"));
        gesta.erase("people", "ann", EraseOptions.DEFAULT);
        assertTrue(gesta.erasure("people", "ann").isPresent());
        gesta.eraseOwner("person", "bob", EraseOptions.DEFAULT);
        assertTrue(gesta.ownerErasure("person", "bob").caller().isPresent());
    }

    @Test
    void closingEndsCalls(GestaNode node) {
        GestaClient client = node.newClient();
        var unserved = client.async().execute(Counter.kind("unserved"), "a", new Add(1));
        client.close();
        assertThrows(CompletionException.class, unserved::join);
        assertFails(ErrorCode.UNAVAILABLE, () -> client.append("t", "k", new Added(1)));
        assertFails(
                ErrorCode.UNAVAILABLE,
                () -> client.read(Read.topic("t").follow()).toList());
    }

    @Test
    void closingStopsAllConsumersAtOnce() {
        gesta.append("drained", "a", new Added(1));
        gesta.apply("{kind: subscription, name: busy, topic: drained, from: start, to: {consumers: {}}}");
        gesta.apply("{kind: subscription, name: idle, topic: drained, to: {consumers: {}}}");
        var started = new CompletableFuture<Boolean>();
        var idle = new CompletableFuture<Worker>();
        var finished = new AtomicInteger();
        gesta.subscribe("busy", 1, event -> {
            started.complete(true);
            idle.get().termination().get();
            finished.incrementAndGet();
            return Verdict.ack();
        });
        idle.complete(gesta.subscribe("idle", 1, event -> Verdict.ack()));
        assertTrue(started.join());
        gesta.close();
        assertEquals(1, finished.get());
    }

    @Test
    void reportsAWriteWithAnUnreadableResultAsCommitted() {
        record Other(String name) {}
        var other = Entity.builder("skewed", Other.class, Add.class, Added.class)
                .initial(() -> new Other(""))
                .decide((state, add, context) -> Decision.accept(new Added(0)))
                .fold((state, added) -> state)
                .build();
        gesta.serve("skewed", Counter.kind("skewed"));
        var command = other.command("a", new Add(1)).withId("once").returningState();
        GestaException error = assertThrows(GestaException.class, () -> gesta.execute(command));
        assertEquals(1, gesta.head("skewed", "a").revision());
        assertEquals(ErrorCode.INTERNAL, error.code());
        assertEquals("true", error.details().get("committed"));
        assertEquals(List.of("once"), error.ids());
    }

    @Test
    void refusesToBlockItsOwnThread(GestaNode node) {
        var token = new CompletableFuture<String>(); // delays the call until it has its callbacks
        var builder = GestaClient.builder().addresses(node.address()).plaintext();
        try (var client =
                builder.tokenSource(token::get).executor(Runnable::run).build()) {
            var status = client.async().status();
            var call = status.thenApply(_ -> client.status());
            var read = status.thenApply(_ -> client.read(Read.topic("t")).toList());
            token.complete("");
            for (var nested : List.of(call, read)) {
                var error = assertThrows(ExecutionException.class, nested::get);
                assertEquals(IllegalStateException.class, error.getCause().getClass());
            }
        }
    }

    private static List<String> ids(List<ReadEvent> events) {
        return events.stream().map(ReadEvent::id).sorted().toList();
    }

    private static void assertFails(ErrorCode code, Executable call) {
        GestaException error = assertThrows(GestaException.class, call);
        assertEquals(code, error.code(), error.getMessage());
    }
}
