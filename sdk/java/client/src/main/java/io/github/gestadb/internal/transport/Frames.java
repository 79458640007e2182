package io.github.gestadb.internal.transport;

import com.google.protobuf.Message;
import io.github.gestadb.internal.data.Wire;
import java.lang.ref.Cleaner;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The responses of a read or a query, across reconnects. One thread reads them, but any thread can close them. */
public final class Frames<R extends Message> implements AutoCloseable {
    /** Cancels the calls that an application has abandoned without closing them. */
    private static final Cleaner CLEANER = Cleaner.create();

    private final Reconnector reconnector;
    private final Method<R> method;
    private final @Nullable Duration timeout;
    private final String traceparent;
    private @Nullable Exchange<R> exchange;
    private boolean responding;
    private volatile Cleaner.Cleanable cancel = () -> {};

    /** Creates a call that waits up to {@code timeout} for a server, or that never ends if that is null. */
    public Frames(Cluster cluster, Method<R> method, @Nullable Duration timeout, String traceparent) {
        this.reconnector = new Reconnector(cluster, method.descriptor().getFullMethodName(), timeout == null);
        this.method = method;
        this.timeout = timeout;
        this.traceparent = traceparent;
    }

    /** Returns the next response, or null at the end. {@code resume} supplies the request of each new RPC. */
    public @Nullable R next(Supplier<Message> resume) {
        long waitingSince = System.nanoTime();
        try {
            while (!reconnector.isStopped()) {
                if (responding) {
                    waitingSince = System.nanoTime();
                } else if (timeout != null && System.nanoTime() - waitingSince > timeout.toNanos()) {
                    disconnect();
                    throw reconnector.timedOut(timeout);
                }
                R frame = poll(exchange == null ? connect(resume.get()) : exchange);
                if (frame != null) {
                    return frame;
                }
            }
            disconnect();
            return null;
        } catch (InterruptedException e) {
            disconnect();
            throw Wire.interrupted();
        }
    }

    private @Nullable R poll(Exchange<R> current) throws InterruptedException {
        try {
            R frame = current.poll();
            if (frame != null) {
                responding = true;
                reconnector.responded();
            } else if (current.hasEnded() && timeout != null) {
                close();
            } else if (current.hasEnded()) {
                disconnect();
                reconnector.ended(current);
            }
            return frame;
        } catch (AttemptException e) {
            disconnect();
            reconnector.failed(current, e);
            return null;
        }
    }

    private Exchange<R> connect(Message request) {
        exchange = reconnector.open(method, request, traceparent);
        cancel = CLEANER.register(this, exchange::close);
        return exchange;
    }

    private void disconnect() {
        cancel.clean();
        exchange = null;
        responding = false;
    }

    @Override
    public void close() {
        reconnector.stop();
        cancel.clean();
    }
}
