package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import com.google.protobuf.Message;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import io.github.gestadb.v1.QueryRequest;
import io.github.gestadb.v1.QueryResponse;
import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannel;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A gRPC channel. It is replaced when it fails, which resolves the name and reads the certificates again. */
final class Connection {
    /** Supplies a connection, on the loop. */
    interface Dialer {
        Connection dial() throws AttemptException;
    }

    final Cluster cluster;
    final String address;
    final ManagedChannel channel;
    volatile long lastReceived = System.nanoTime();

    /** Whether the latest RPC is waiting for a handshake. */
    volatile boolean connecting;

    private final Map<Framing<?>, CallStream<?>> streams = new HashMap<>();
    private final QuerySender queries = new QuerySender(this, QuerySender.MAX_WAIT);
    private volatile boolean broken;

    Connection(Cluster cluster, String address, ChannelCredentials credentials) {
        this.cluster = cluster;
        this.address = address;
        this.channel = Channels.open(cluster.loop, Address.parse(address).orElseThrow(), credentials);
    }

    /** Sends an attempt, in a batch if its request allows that. */
    void send(Attempt attempt) {
        if (attempt.request instanceof QueryRequest) {
            queries.send(attempt);
            return;
        }
        Framing<?> framing = Framing.of(attempt.request);
        if (framing == null || channel.isShutdown()) {
            sendUnary(attempt);
            return;
        }
        CallStream<?> stream = streams.get(framing);
        if (stream != null && stream.isCurrent(attempt.token)) {
            stream.add(attempt);
            return;
        }
        CallStream<?> successor = new CallStream<>(this, framing, attempt.token);
        streams.put(framing, successor);
        successor.open();
        if (stream != null) {
            stream.retire();
        }
        successor.add(attempt);
    }

    void sendUnary(Attempt attempt) {
        if (!attempt.isTooLate()) {
            sendUnary(attempt, attempt.method);
        }
    }

    private <R extends Message> void sendUnary(Attempt attempt, Method<R> method) {
        var options = CallOptions.DEFAULT.withDeadlineAfter(attempt.remaining(), NANOSECONDS);
        var rpc = new Rpc<>(this, method, options, new Response<R>(attempt));
        attempt.carrier = canceled -> {
            rpc.cancel();
            return rpc.hasStarted();
        };
        rpc.start(cluster.headers(attempt.token, attempt.traceparent), Integer.MAX_VALUE);
        rpc.send(attempt.request);
        rpc.halfClose();
    }

    boolean isBroken() {
        return broken || channel.isShutdown();
    }

    /** Records that the connection has been lost, or could not be established. */
    void markBroken() {
        if (!broken) {
            broken = true;
            cluster.loop.execute(this::retire); // after its other calls have received the same cause
        }
    }

    /** Closes the connection when its calls have ended. */
    void retire() {
        channel.shutdown();
        streams.values().forEach(CallStream::retire);
        queries.retire();
    }

    /** Merges the messages of a response. Only a query has more than one. */
    private final class Response<R extends Message> implements Rpc.Observer<R> {
        private final Attempt attempt;
        private Message.@Nullable Builder merged;

        Response(Attempt attempt) {
            this.attempt = attempt;
        }

        @Override
        public void received(R message) {
            merged = merged == null ? message.toBuilder() : merged.mergeFrom(message);
        }

        @Override
        public void closed(@Nullable AttemptException failure) {
            if (failure != null) {
                attempt.failed(failure);
            } else if (merged == null || (merged instanceof QueryResponse.Builder query && !query.getComplete())) {
                attempt.failed(AttemptException.unavailable(Fate.LOST, address + " sent no complete response"));
            } else {
                attempt.succeeded(merged.build());
            }
        }
    }
}
