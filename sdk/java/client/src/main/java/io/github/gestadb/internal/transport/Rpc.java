package io.github.gestadb.internal.transport;

import com.google.protobuf.Message;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import io.grpc.CallCredentials;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** One gRPC call. Its observer is never invoked from within its methods. */
final class Rpc<R extends Message> extends ClientCall.Listener<R> {
    /** Receives the events of an RPC, until that ends or is canceled. */
    interface Observer<R> {
        default void opened(Metadata headers) {}

        default void writable() {}

        void received(R message);

        void closed(@Nullable AttemptException failure);
    }

    private final Connection connection;
    private final Observer<R> observer;
    private final ClientCall<Message, R> call;
    private volatile boolean started;
    private boolean canceled;
    private boolean halfClosed;

    Rpc(Connection connection, Method<R> method, CallOptions options, Observer<R> observer) {
        this.connection = connection;
        this.observer = observer;
        this.call = connection.channel.newCall(method.descriptor(), options.withCallCredentials(new StartDetector()));
    }

    void start(Metadata headers, int messages) {
        connection.connecting = true;
        call.start(this, headers);
        call.request(messages);
    }

    /** Reports whether gRPC has assigned the call to an established connection. */
    boolean hasStarted() {
        return started;
    }

    boolean isWritable() {
        return call.isReady();
    }

    void requestNext() {
        call.request(1);
    }

    void send(Message message) {
        if (!canceled && !halfClosed) {
            call.sendMessage(message);
        }
    }

    void halfClose() {
        if (!canceled && !halfClosed) {
            halfClosed = true;
            call.halfClose();
        }
    }

    void cancel() {
        canceled = true;
        call.cancel("canceled by the client", null);
    }

    @Override
    public void onHeaders(Metadata headers) {
        if (!canceled) {
            observer.opened(headers);
        }
    }

    @Override
    public void onReady() {
        if (!canceled) {
            observer.writable();
        }
    }

    @Override
    public void onMessage(R message) {
        connection.lastReceived = System.nanoTime();
        if (!canceled) {
            observer.received(message);
        }
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
        if (canceled) {
            return;
        }
        var failure = status.isOk() ? null : AttemptException.of(connection.address, status, trailers, started);
        if (failure != null && isConnectionFailure(status, trailers, failure)) {
            connection.markBroken();
        }
        observer.closed(failure);
    }

    /** Reports whether a failure is that of the whole connection. A response from a server or a proxy has trailers. */
    private boolean isConnectionFailure(Status status, Metadata trailers, AttemptException failure) {
        if (status.getCode() == Status.Code.DEADLINE_EXCEEDED
                || !trailers.keys().isEmpty()) {
            return false;
        }
        boolean disconnected = status.getCode() == Status.Code.UNAVAILABLE || status.getCause() != null;
        return !started || (disconnected && failure.fate == Fate.LOST);
    }

    /** gRPC requests a call's credentials when it has an established connection, and before it sends anything. */
    private final class StartDetector extends CallCredentials {
        @Override
        public void applyRequestMetadata(RequestInfo request, Executor executor, MetadataApplier applier) {
            started = true;
            connection.connecting = false;
            applier.apply(new Metadata());
        }
    }
}
