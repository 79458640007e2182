package io.github.gestadb;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.github.gestadb.internal.transport.Cluster;
import io.github.gestadb.internal.transport.Reconnector;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A handler or a consumer that runs in the background. It reconnects without limit, and keeps the JVM alive. */
public abstract sealed class Worker implements AutoCloseable permits HandlerWorker, ConsumerWorker {
    private static final Logger LOG = LoggerFactory.getLogger(Worker.class);

    /** How long the work in progress may take after {@link #close}. */
    static final long DRAIN_TIMEOUT = SECONDS.toNanos(25);

    /** How long the server has to process the last results. */
    static final long GOODBYE_TIMEOUT = SECONDS.toNanos(2);

    final Reconnector reconnector;
    final String name;
    volatile boolean connected;
    volatile @Nullable Throwable failure;

    private final CompletableFuture<Void> termination = new CompletableFuture<>();

    Worker(Cluster cluster, String name) {
        this.reconnector = new Reconnector(cluster, name, true);
        this.name = name;
    }

    /** Runs one connection, and waits until the next one is due. */
    abstract void connect() throws InterruptedException;

    final void start() {
        new OwnThread(this::run).start();
    }

    private void run() {
        try {
            while (!reconnector.isStopped()) {
                connect();
            }
            termination.complete(null);
        } catch (Throwable e) {
            fail(e);
        }
    }

    private void fail(Throwable error) {
        failure = error;
        try {
            LOG.error("{} has stopped", name, error);
        } finally { // Logging fails too if the heap is exhausted.
            termination.completeExceptionally(error);
        }
    }

    final boolean hasEnded() {
        return termination.isDone();
    }

    final boolean isClosed() {
        return reconnector.isStopped();
    }

    /** Reports whether a server has responded on the current connection. */
    public final boolean isConnected() {
        return connected;
    }

    /** Returns a future that completes when the worker has been closed, or with the error that has stopped it. */
    public final CompletableFuture<Void> termination() {
        return termination.copy();
    }

    /** Stops taking work, and waits up to 25 seconds for that in progress, unless it is called from that work. */
    @Override
    public final void close() {
        reconnector.stop();
        if (Thread.currentThread() instanceof OwnThread thread && equals(thread.owner())) {
            return;
        }
        try {
            termination.get(DRAIN_TIMEOUT + 2 * GOODBYE_TIMEOUT, NANOSECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (TimeoutException e) {
            LOG.warn("{} is still running the application's code", name);
        } catch (ExecutionException e) {
            // The worker has logged its error.
        }
    }

    @Override
    public final String toString() {
        return name;
    }

    final class OwnThread extends Thread {
        OwnThread(Runnable task) {
            super(task, "gesta-" + name.replace(' ', '-'));
            setDaemon(false);
        }

        Worker owner() {
            return Worker.this;
        }
    }
}
