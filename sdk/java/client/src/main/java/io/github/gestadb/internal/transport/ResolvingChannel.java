package io.github.gestadb.internal.transport;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A channel to a host whose name gRPC refuses, such as one with an underscore. The JVM resolves the name on another
 * thread, and calls wait for a channel to the resulting IP address. Only {@link #isShutdown} may be used off the loop.
 */
final class ResolvingChannel extends ManagedChannel {
    static final String TIMED_OUT = "timed out while resolving the host";

    private static final int CONNECT_TIMEOUT_MILLIS = 500;

    private final Loop loop;
    private final Address address;
    private final Set<DeferredCall<?, ?>> waiting = new LinkedHashSet<>();
    private @Nullable ManagedChannel resolved;
    private @Nullable Status failure;
    private volatile boolean shutdown;

    private ResolvingChannel(Loop loop, Address address) {
        this.loop = loop;
        this.address = address;
    }

    static ManagedChannel open(Loop loop, Address address, Function<Address, ManagedChannel> dialer) {
        var channel = new ResolvingChannel(loop, address);
        Loop.startDaemon("gesta-resolver", () -> channel.resolve(dialer));
        return channel;
    }

    private void resolve(Function<Address, ManagedChannel> dialer) {
        try {
            Address ip = Address.of(choose(InetAddress.getAllByName(address.host())), address.port());
            loop.execute(() -> connect(ip, dialer));
        } catch (IOException e) {
            loop.execute(() -> fail("cannot resolve the host", e));
        }
    }

    /** Returns the first address that accepts connections, or else the last one. */
    private InetAddress choose(InetAddress[] candidates) {
        for (int i = 0; i < candidates.length - 1; i++) {
            try (var socket = new Socket(Proxy.NO_PROXY)) {
                socket.connect(new InetSocketAddress(candidates[i], address.port()), CONNECT_TIMEOUT_MILLIS);
                return candidates[i];
            } catch (IOException e) {
                // The channel to the last address reports its own error.
            }
        }
        return candidates[candidates.length - 1];
    }

    private void connect(Address ip, Function<Address, ManagedChannel> dialer) {
        if (isTerminated()) {
            return;
        }
        try {
            resolved = dialer.apply(ip);
        } catch (RuntimeException | LinkageError e) {
            fail("cannot create a channel", e);
            return;
        }
        for (DeferredCall<?, ?> call : waiting) {
            call.resume(resolved);
        }
        waiting.clear();
        if (shutdown) {
            resolved.shutdown();
        }
    }

    private void fail(String reason, @Nullable Throwable cause) {
        Status status = Status.UNAVAILABLE.withDescription(reason).withCause(cause);
        failure = status;
        List.copyOf(waiting).forEach(call -> call.end(status));
    }

    @Override
    public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
        return resolved == null ? new DeferredCall<>(method, options) : resolved.newCall(method, options);
    }

    @Override
    public String authority() {
        return address.authority().toString();
    }

    @Override
    public ManagedChannel shutdown() {
        shutdown = true;
        failure = Status.UNAVAILABLE.withDescription("the connection is closed");
        if (resolved != null) {
            resolved.shutdown();
        }
        return this;
    }

    @Override
    public ManagedChannel shutdownNow() {
        shutdown = true;
        fail("the connection is closed", null);
        if (resolved != null) {
            resolved.shutdownNow();
        }
        return this;
    }

    @Override
    public boolean isShutdown() {
        return shutdown;
    }

    @Override
    public boolean isTerminated() {
        return resolved == null ? (shutdown && waiting.isEmpty()) : resolved.isTerminated();
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
        return isTerminated(); // The loop must not block.
    }

    /** Records the operations on a call until the name is resolved. */
    private final class DeferredCall<Q, R> extends ClientCall<Q, R> {
        private final MethodDescriptor<Q, R> method;
        private final CallOptions options;
        private final List<Consumer<ClientCall<Q, R>>> operations = new ArrayList<>();
        private @Nullable Listener<R> listener;
        private @Nullable ClientCall<Q, R> resumed;
        private Runnable cancelTimer = () -> {};

        DeferredCall(MethodDescriptor<Q, R> method, CallOptions options) {
            this.method = method;
            this.options = options;
        }

        void resume(ManagedChannel channel) {
            cancelTimer.run();
            resumed = channel.newCall(method, options);
            operations.forEach(this::apply);
            operations.clear();
        }

        /** Ends the call if it is still waiting. */
        void end(Status status) {
            cancelTimer.run();
            boolean wasWaiting = waiting.remove(this);
            if (wasWaiting) {
                loop.execute(() -> Objects.requireNonNull(listener).onClose(status, new Metadata()));
            }
        }

        private void apply(Consumer<ClientCall<Q, R>> operation) {
            if (resumed == null) {
                operations.add(operation);
            } else {
                operation.accept(resumed);
            }
        }

        @Override
        public void start(Listener<R> responses, Metadata headers) {
            listener = responses;
            waiting.add(this);
            apply(call -> call.start(responses, headers));
            if (failure != null) {
                end(failure);
            } else if (options.getDeadline() != null) {
                Status late = Status.DEADLINE_EXCEEDED.withDescription(TIMED_OUT);
                cancelTimer = loop.schedule(options.getDeadline().timeRemaining(TimeUnit.NANOSECONDS), () -> end(late));
            }
        }

        @Override
        public void request(int messages) {
            apply(call -> call.request(messages));
        }

        @Override
        public void sendMessage(Q message) {
            apply(call -> call.sendMessage(message));
        }

        @Override
        public void halfClose() {
            apply(ClientCall::halfClose);
        }

        @Override
        public void cancel(@Nullable String message, @Nullable Throwable cause) {
            end(Status.CANCELLED);
            apply(call -> call.cancel(message, cause));
        }

        @Override
        public boolean isReady() {
            return resumed != null && resumed.isReady();
        }
    }
}
