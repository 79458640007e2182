package io.github.gestadb.tests;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.EntityService;
import io.github.gestadb.GestaClient;
import io.github.gestadb.Worker;
import io.github.gestadb.tests.FakeNode.Rpc;
import io.github.gestadb.v1.Drain;
import io.github.gestadb.v1.HandlerFrame;
import io.github.gestadb.v1.Hello;
import io.github.gestadb.v1.ServerFrame;
import io.github.gestadb.v1.TaskBase;
import io.github.gestadb.v1.Welcome;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class InvitationsTest {
    private static final ServerFrame WELCOME =
            ServerFrame.newBuilder().setWelcome(Welcome.getDefaultInstance()).build();
    private static final ServerFrame DRAIN =
            ServerFrame.newBuilder().setDrain(Drain.getDefaultInstance()).build();
    private static final int CACHE_SIZE = 2;
    private static final int SESSION = 7;

    private final Set<Thread> threads = ConcurrentHashMap.newKeySet();
    private FakeNode first;
    private FakeNode other;
    private BlockingQueue<Rpc> primaries;
    private BlockingQueue<Rpc> secondaries;
    private GestaClient gesta;
    private Worker worker;
    private Rpc primary;
    private Hello hello;

    @BeforeEach
    void attach() throws Exception {
        first = new FakeNode();
        other = new FakeNode();
        primaries = first.collect("Runtime/Attach");
        secondaries = other.collect("Runtime/Attach");
        gesta = first.client().token("secret").build();
        var kind = Entity.builder("counter", Counter.class, Counter.Add.class, Counter.Added.class)
                .initial(() -> {
                    threads.add(Thread.currentThread());
                    return new Counter(0);
                })
                .decide(Counter.Add.class, (counter, add, context) -> Decision.accept(new Counter.Added(1)))
                .fold((counter, added) -> counter)
                .build();
        var service = new EntityService("counters", List.of(kind), "", "", CACHE_SIZE, Duration.ofMinutes(2));
        var serving = CompletableFuture.supplyAsync(() -> gesta.serve(service));
        welcomePrimary();
        worker = serving.get();
        threads.clear();
    }

    @AfterEach
    void close() {
        first.close();
        other.close();
        gesta.close();
    }

    @Test
    void sharesTheThreadAndTheCacheLimitButNoSession() throws Exception {
        Rpc secondary = attachSecondary("n2");
        load(primary, "a");
        assertFalse(isCached(secondary, "a"), "a session must belong to its attachment");
        load(secondary, "a");
        var evict = ServerFrame.newBuilder();
        evict.addEvictsBuilder().setKind("counter").setKey("a").setSession(SESSION);
        secondary.send(evict.build());
        assertFalse(isCached(secondary, "a"), "the session must be evicted");
        assertTrue(isCached(primary, "a"), "an eviction must not affect another attachment");
        load(secondary, "b");
        load(secondary, "c");
        assertFalse(isCached(primary, "a"), "the limit must apply to all attachments together");
        assertEquals(1, threads.size());
    }

    @Test
    void ignoresDuplicateAndUnusableInvitations() throws Exception {
        attachSecondary("n2");
        invite("n2", other.address());
        invite("n3", "no address");
        invite("n4", other.address().replace("127.0.0.1", "[::ffff:127.0.0.1]")); // A token needs TLS there.
        load(attachSecondary("n5"), "a");
        assertEquals(0, secondaries.size());
    }

    @Test
    void outlivesASecondaryAndAcceptsItsNextInvitation() throws Exception {
        load(primary, "a");
        Rpc secondary = attachSecondary("n2");
        load(secondary, "b");
        for (Status failure : List.of(Status.UNAVAILABLE, Status.UNAUTHENTICATED)) {
            secondary.end(failure);
            do {
                invite("n2", other.address());
                secondary = secondaries.poll(20, MILLISECONDS);
            } while (secondary == null);
        }
        load(primary, "c");
        assertTrue(isCached(primary, "a"), "only the secondary's sessions must have been dropped");
        assertTrue(worker.isConnected());
        assertEquals(0, primaries.size());
    }

    @Test
    void drainsSecondariesWhileTheNextPrimaryAttaches() throws Exception {
        Rpc old = attachSecondary("n2");
        beginLoad(old);
        primary.end(Status.UNAVAILABLE);
        assertTrue(next(old).hasDrain());
        welcomePrimary();
        load(attachSecondary("n2"), "a");
        finish(old);
    }

    @Test
    void drainsAllAttachmentsTogether() throws Exception {
        Rpc secondary = attachSecondary("n2");
        invite("n3", other.address());
        Rpc unwelcomed = secondaries.take();
        beginLoad(primary);
        beginLoad(secondary);
        var closed = CompletableFuture.runAsync(worker::close);
        assertTrue(next(primary).hasDrain());
        assertTrue(next(secondary).hasDrain());
        unwelcomed.canceled.await();
        finish(primary);
        load(secondary, "a");
        assertFalse(closed.isDone(), "close must wait for the secondary");
        finish(secondary);
        closed.get();
    }

    private void welcomePrimary() throws Exception {
        primary = primaries.take();
        hello = next(primary).getHello();
        assertTrue(hello.getAcceptsInvitations());
        primary.send(WELCOME);
    }

    private void invite(String node, String address) {
        var frame = ServerFrame.newBuilder();
        frame.addInvitationsBuilder().setNodeId(node).setAddress(address).setTicket(ByteString.copyFromUtf8(node));
        primary.send(frame.build());
    }

    private Rpc attachSecondary(String node) throws Exception {
        invite(node, other.address());
        Rpc secondary = secondaries.take();
        HandlerFrame greeting = next(secondary);
        assertEquals(hello, greeting.getHello());
        assertEquals(node, greeting.getTicket().toStringUtf8());
        assertEquals("Bearer secret", secondary.headers.get(FakeNode.header("authorization")));
        secondary.send(WELCOME);
        return secondary;
    }

    /** Leaves a task incomplete, so that a draining attachment waits for the server. */
    private static void beginLoad(Rpc attachment) throws Exception {
        ServerFrame.Builder frame = task("incomplete", TaskBase.TASK_BASE_COLD);
        frame.getTasksBuilder(0).setId(2).setMore(true);
        attachment.send(frame.build());
        load(attachment, "a");
    }

    private static void finish(Rpc attachment) throws Exception {
        load(attachment, "late");
        attachment.send(DRAIN);
        assertTrue(next(attachment).hasGoodbye());
        attachment.end(Status.OK);
    }

    private static void load(Rpc attachment, String key) throws Exception {
        attachment.send(task(key, TaskBase.TASK_BASE_COLD).build());
        assertTrue(next(attachment).getResults(0).getKept());
    }

    private static boolean isCached(Rpc attachment, String key) throws Exception {
        attachment.send(task(key, TaskBase.TASK_BASE_HOT).build());
        return !next(attachment).getResults(0).getMissing();
    }

    private static ServerFrame.Builder task(String key, TaskBase base) {
        var frame = ServerFrame.newBuilder();
        frame.addTasksBuilder()
                .setId(1)
                .setKind("counter")
                .setKey(key)
                .setSession(SESSION)
                .setBase(base);
        return frame;
    }

    private static HandlerFrame next(Rpc attachment) throws Exception {
        return attachment.next(HandlerFrame.parser());
    }
}
