package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannelBuilder;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import org.jspecify.annotations.Nullable;

/** The thread that performs a client's I/O and runs its timers. */
final class Loop implements Executor {
    private final Engine engine = Libraries.newEngine();
    private final ScheduledExecutorService thread = engine.thread();
    private volatile @Nullable Thread owner;

    Loop() {
        thread.execute(() -> owner = Thread.currentThread());
    }

    /** Queues a task, or discards it if the loop has stopped. */
    @Override
    public void execute(Runnable task) {
        offer(task);
    }

    /** Queues a task, and reports whether it will run. */
    boolean offer(Runnable task) {
        try {
            thread.execute(task);
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    /** Refuses to block the loop, which would stop all calls and their timeouts. */
    void requireOtherThread() {
        if (Thread.currentThread().equals(owner)) {
            throw new IllegalStateException("cannot block the client's I/O thread; "
                    + "give the client an executor that never runs a task on the calling thread");
        }
    }

    /** Runs a task after a delay, and returns the action that cancels it. */
    Runnable schedule(long delay, Runnable task) {
        Future<?> timer = thread.schedule(task, delay, NANOSECONDS);
        return () -> timer.cancel(false);
    }

    ManagedChannelBuilder<?> channel(String target, ChannelCredentials credentials) {
        return engine.channel(target, credentials).executor(this);
    }

    /** Stops the thread as soon as gRPC has finished closing its channels. */
    void stop() {
        engine.shutdown();
        try {
            var unused = thread.awaitTermination(5, SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    static void startDaemon(String name, Runnable task) {
        newDaemon(name, task).start();
    }

    static Thread newDaemon(String name, Runnable task) {
        var daemon = new Thread(task, name);
        daemon.setDaemon(true);
        return daemon;
    }
}
