package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.Metadata;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A streaming RPC that one thread reads and any thread writes. It decodes one message ahead of its reader. */
public final class Exchange<R extends Message> implements AutoCloseable {
    /** A message, a failure, or with neither, the end. */
    private record Item<R extends Message>(
            @Nullable R message, @Nullable AttemptException failure) {}

    final String node;
    final long began = System.nanoTime();
    volatile String token = "";

    private final Cluster cluster;
    private final BlockingQueue<Item<R>> inbox = new LinkedBlockingQueue<>();
    private volatile Metadata headers = new Metadata();
    private volatile boolean closed;
    private boolean ended;
    private @Nullable Rpc<R> rpc; // confined to the loop
    private @Nullable Connection ownConnection; // confined to the loop
    private volatile Runnable onArrival = () -> {};

    private Exchange(Cluster cluster, String node) {
        this.cluster = cluster;
        this.node = node;
    }

    /** Calls the client's current node. */
    static <R extends Message> Exchange<R> open(Cluster cluster, Method<R> method, Message first, String traceparent) {
        var exchange = new Exchange<R>(cluster, cluster.choose());
        exchange.start(() -> cluster.connection(exchange.node), method, first, traceparent);
        return exchange;
    }

    /** Calls a node on a connection of its own, so that a failure affects nothing else. */
    public static <R extends Message> Exchange<R> openAt(
            Cluster cluster, String node, Method<R> method, Message first) {
        var exchange = new Exchange<R>(cluster, node);
        exchange.start(exchange::dial, method, first, "");
        return exchange;
    }

    private Connection dial() throws AttemptException {
        ownConnection = cluster.newConnection(node);
        return ownConnection;
    }

    private void start(Connection.Dialer dialer, Method<R> method, Message first, String traceparent) {
        var observer = new Inbound();
        Cluster.Starter starter = currentToken -> {
            if (closed) {
                return;
            }
            token = currentToken;
            rpc = new Rpc<>(dialer.dial(), method, CallOptions.DEFAULT, observer);
            var headers = cluster.headers(token, traceparent);
            headers.put(Headers.FAILOVER, "true"); // An isolated node may end the stream, which resumes on another one.
            rpc.start(headers, 1);
            rpc.send(first);
            if (method.descriptor().getType().clientSendsOneMessage()) {
                rpc.halfClose();
            }
        };
        cluster.loop.execute(() -> cluster.withToken(starter, observer::closed));
    }

    /** Returns the next message, or null at the end or after 100 ms, so that the caller can check its deadlines. */
    public @Nullable R poll() throws AttemptException, InterruptedException {
        cluster.loop.requireOtherThread();
        if (cluster.isClosed()) {
            throw Cluster.closedError();
        }
        return unwrap(inbox.poll(100, MILLISECONDS));
    }

    /** Returns the next message, or null at the end or if none has arrived. */
    public @Nullable R pollNow() throws AttemptException {
        if (cluster.isClosed()) {
            throw new AttemptException(AttemptException.Fate.LOST, Cluster.closedError());
        }
        return unwrap(inbox.poll());
    }

    /** Sets an action that runs on the loop whenever a further message or the end has arrived. */
    public void onArrival(Runnable action) {
        onArrival = action;
    }

    private @Nullable R unwrap(@Nullable Item<R> item) throws AttemptException {
        if (item == null) {
            return null;
        }
        ended = item.message() == null;
        if (item.failure() != null) {
            throw item.failure();
        }
        onLoop(Rpc::requestNext);
        return item.message();
    }

    public boolean hasEnded() {
        return ended;
    }

    public @Nullable String header(String name) {
        return headers.get(Headers.key(name));
    }

    /** Sends a further request. The protocols limit their number, so there is no flow control. */
    public void send(Message message) {
        onLoop(started -> started.send(message));
    }

    /** Ends the requests. */
    public void halfClose() {
        onLoop(Rpc::halfClose);
    }

    /** Ends the requests, and waits until the server has processed them. */
    public void finish(long timeout) throws AttemptException, InterruptedException {
        halfClose();
        long since = System.nanoTime();
        while (!ended && System.nanoTime() - since < timeout) {
            poll();
        }
    }

    @Override
    public void close() {
        closed = true;
        onLoop(started -> {
            started.cancel();
            if (ownConnection != null) {
                ownConnection.channel.shutdownNow();
            }
        });
    }

    private void onLoop(Consumer<Rpc<R>> action) {
        cluster.loop.execute(() -> {
            if (rpc != null) {
                action.accept(rpc);
            }
        });
    }

    private final class Inbound implements Rpc.Observer<R> {
        @Override
        public void opened(Metadata received) {
            headers = received;
        }

        @Override
        public void received(R message) {
            inbox.add(new Item<>(message, null));
            onArrival.run();
        }

        @Override
        public void closed(@Nullable AttemptException failure) {
            inbox.add(new Item<>(null, failure));
            onArrival.run();
        }
    }
}
