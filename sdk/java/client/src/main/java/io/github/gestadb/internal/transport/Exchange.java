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
    private record Item<R extends Message>(@Nullable R message, @Nullable AttemptException failure) {}

    final String node;
    final long began = System.nanoTime();
    volatile String token = "";

    private final Cluster cluster;
    private final BlockingQueue<Item<R>> inbox = new LinkedBlockingQueue<>();
    private volatile Metadata headers = new Metadata();
    private volatile boolean closed;
    private boolean ended;
    private @Nullable Rpc<R> rpc; // confined to the loop

    Exchange(Cluster cluster) {
        this.cluster = cluster;
        this.node = cluster.choose();
    }

    void open(Method<R> method, Message first, String traceparent) {
        var observer = new Inbound();
        Cluster.Starter starter = currentToken -> {
            if (closed) {
                return;
            }
            token = currentToken;
            rpc = new Rpc<>(cluster.connection(node), method, CallOptions.DEFAULT, observer);
            rpc.start(cluster.headers(token, traceparent), 1);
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
        Item<R> item = inbox.poll(100, MILLISECONDS);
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

    public boolean hasHeader(String name) {
        return headers.containsKey(Headers.key(name));
    }

    /** Sends a further request. The protocols limit their number, so there is no flow control. */
    public void send(Message message) {
        onLoop(started -> started.send(message));
    }

    /** Ends the requests, and waits until the server has processed them. */
    public void finish(long timeout) throws AttemptException, InterruptedException {
        onLoop(Rpc::halfClose);
        long since = System.nanoTime();
        while (!ended && System.nanoTime() - since < timeout) {
            poll();
        }
    }

    @Override
    public void close() {
        closed = true;
        onLoop(Rpc::cancel);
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
        }

        @Override
        public void closed(@Nullable AttemptException failure) {
            inbox.add(new Item<>(null, failure));
        }
    }
}
