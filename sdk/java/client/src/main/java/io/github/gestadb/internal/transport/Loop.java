package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.ChannelCredentials;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.netty.channel.EventLoop;
import io.grpc.netty.shaded.io.netty.channel.nio.NioEventLoopGroup;
import io.grpc.netty.shaded.io.netty.channel.socket.nio.NioSocketChannel;
import io.grpc.netty.shaded.io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;

/** The thread that performs a client's I/O and runs its timers. */
final class Loop implements Executor {
    @SuppressWarnings("deprecation") // Its replacement is missing from older versions of gRPC.
    private final EventLoop thread = new NioEventLoopGroup(1, new DefaultThreadFactory("gesta-io", true)).next();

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
        if (thread.inEventLoop()) {
            throw new IllegalStateException("cannot block the client's I/O thread; "
                    + "give the client an executor that never runs a task on the calling thread");
        }
    }

    /** Runs a task after a delay, and returns the action that cancels it. */
    Runnable schedule(long delay, Runnable task) {
        Future<?> timer = thread.schedule(task, delay, NANOSECONDS);
        return () -> timer.cancel(false);
    }

    NettyChannelBuilder channel(String address, ChannelCredentials credentials) {
        String target = "dns:///" + address.replace("[", "%5B").replace("]", "%5D");
        return NettyChannelBuilder.forTarget(target, credentials)
                .eventLoopGroup(thread)
                .channelType(NioSocketChannel.class)
                .executor(this);
    }

    /** Stops the thread as soon as gRPC has finished closing its channels. */
    void stop() {
        thread.shutdownGracefully(100, 5000, MILLISECONDS).awaitUninterruptibly(5, SECONDS);
    }

    static void startDaemon(String name, Runnable task) {
        var daemon = new Thread(task, name);
        daemon.setDaemon(true);
        daemon.start();
    }
}
