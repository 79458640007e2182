package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.ManagedChannelBuilder;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;

/** Supplies the thread of a {@link Loop}, and the gRPC transport of its channels. */
interface Engine {
    String THREAD_NAME = "gesta-io";

    /** How long the thread continues after {@link #shutdown}, so that gRPC can finish closing its channels. */
    long LINGER_MILLIS = 100;

    ScheduledExecutorService thread();

    ManagedChannelBuilder<?> channel(String target, ChannelCredentials credentials);

    void shutdown();

    /** Works with any transport. That has its own threads, so each message passes through one more of them. */
    final class Portable implements Engine {
        private final ScheduledThreadPoolExecutor thread =
                new ScheduledThreadPoolExecutor(1, task -> Loop.newDaemon(THREAD_NAME, task));

        Portable() {
            thread.setRemoveOnCancelPolicy(true);
            thread.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
        }

        @Override
        public ScheduledExecutorService thread() {
            return thread;
        }

        @Override
        public ManagedChannelBuilder<?> channel(String target, ChannelCredentials credentials) {
            return Grpc.newChannelBuilder(target, credentials);
        }

        @Override
        public void shutdown() {
            var unused = thread.schedule(thread::shutdown, LINGER_MILLIS, MILLISECONDS);
        }
    }
}
