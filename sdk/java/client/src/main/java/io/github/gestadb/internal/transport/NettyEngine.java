package io.github.gestadb.internal.transport;

import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannelBuilder;
import java.lang.reflect.Method;
import java.util.Objects;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Performs a client's I/O on its own loop, which saves two thread switches for each call.
 *
 * <p>gRPC has no stable API for this, so it is optional: the constructor looks up every member by name, and a client
 * uses the portable engine if one is missing.
 *
 * <p>It uses NIO, because epoll stops working when another class loader's copy of Netty is unloaded.
 */
final class NettyEngine implements Engine {
    /** How much of a stream is buffered while the application does not read it. */
    private static final int FLOW_CONTROL_BYTES = 4 << 20;

    private static final long SHUTDOWN_TIMEOUT_MILLIS = 5000;

    /** The artifacts that contain the transport, in order of preference. */
    enum Artifact {
        SHADED("io.grpc.netty.shaded."),
        UNSHADED("");

        private final String prefix;

        Artifact(String prefix) {
            this.prefix = prefix;
        }

        Class<?> builder() throws ClassNotFoundException {
            return load("io.grpc.netty.NettyChannelBuilder");
        }

        private Class<?> load(String name) throws ClassNotFoundException {
            return Class.forName(prefix + name, false, NettyEngine.class.getClassLoader());
        }
    }

    private final Class<?> socket;
    private final Object epollTimeout;
    private final Method withOption;
    private final Method forTarget;
    private final Method eventLoopGroup;
    private final Method channelType;
    private final Method flowControlWindow;
    private final Method disableServiceConfigLookUp;
    private final Method shutdownGracefully;
    private final ScheduledExecutorService thread;

    NettyEngine(Artifact artifact) throws ReflectiveOperationException {
        Class<?> builder = artifact.builder();
        Class<?> group = artifact.load("io.netty.channel.EventLoopGroup");
        Class<?> option = artifact.load("io.netty.channel.ChannelOption");
        socket = artifact.load("io.netty.channel.socket.nio.NioSocketChannel");
        epollTimeout = option.getMethod("valueOf", String.class)
                .invoke(null, artifact.prefix + "io.netty.channel.epoll.EpollChannelOption#TCP_USER_TIMEOUT");
        withOption = builder.getMethod("withOption", option, Object.class);
        forTarget = builder.getMethod("forTarget", String.class, ChannelCredentials.class);
        eventLoopGroup = builder.getMethod("eventLoopGroup", group);
        channelType = builder.getMethod("channelType", Class.class);
        flowControlWindow = builder.getMethod("flowControlWindow", int.class);
        disableServiceConfigLookUp = ManagedChannelBuilder.class.getMethod("disableServiceConfigLookUp");
        shutdownGracefully = group.getMethod("shutdownGracefully", long.class, long.class, TimeUnit.class);
        Object daemons = artifact.load("io.netty.util.concurrent.DefaultThreadFactory")
                .getConstructor(String.class, boolean.class)
                .newInstance(THREAD_NAME, true);
        thread = (ScheduledExecutorService) artifact.load("io.netty.channel.nio.NioEventLoopGroup")
                .getConstructor(int.class, ThreadFactory.class)
                .newInstance(1, daemons);
    }

    @Override
    public ScheduledExecutorService thread() {
        return thread;
    }

    @Override
    public ManagedChannelBuilder<?> channel(String target, ChannelCredentials credentials) {
        Object builder = invoke(forTarget, null, target, credentials);
        invoke(eventLoopGroup, builder, thread);
        invoke(channelType, builder, socket);
        invoke(withOption, builder, epollTimeout, null); // Older versions of gRPC set it, and NIO then logs a warning.
        invoke(flowControlWindow, builder, FLOW_CONTROL_BYTES);
        invoke(disableServiceConfigLookUp, builder); // gRPC then retries only calls that no server has seen.
        return (ManagedChannelBuilder<?>) builder;
    }

    @Override
    public void shutdown() {
        invoke(shutdownGracefully, thread, LINGER_MILLIS, SHUTDOWN_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    private static Object invoke(Method method, @Nullable Object receiver, @Nullable Object... arguments) {
        try {
            return method.invoke(receiver, arguments);
        } catch (ReflectiveOperationException e) {
            Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
            if (cause instanceof Error error) {
                throw error;
            }
            throw cause instanceof RuntimeException unchecked ? unchecked : new IllegalStateException(cause);
        }
    }
}
