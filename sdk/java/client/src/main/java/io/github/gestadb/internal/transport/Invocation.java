package io.github.gestadb.internal.transport;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.protobuf.Message;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaException;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import io.github.gestadb.internal.transport.Call.Effect;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Makes the attempts of a call. It never reports a failure as definite if an attempt may have been stored. */
public final class Invocation<T> {
    private static final int MAX_REQUEST_BYTES = 32 << 20;
    private static final int OVERHEAD_BYTES = 1 << 10;

    /** Limits the memory of an application that starts asynchronous calls faster than they complete. */
    private static final long MAX_PENDING_BYTES = Runtime.getRuntime().maxMemory() / 4;

    /** How long to wait for the server's own report of a timeout, which may be definite. */
    private static final long GRACE = MILLISECONDS.toNanos(50);

    /** The least time that must remain for a retry, however short the timeout is. */
    private static final long MIN_RETRY_TIME = MILLISECONDS.toNanos(5);

    private final Cluster cluster;
    private final Call<T> call;
    private final String traceparent;
    private final long deadline;
    private final long margin;
    private final long bytes;
    private final Retries retries;
    private final CompletableFuture<Message> response = new CompletableFuture<>();
    private final Runnable onClose;

    private Message request;
    private Runnable cancelTimer = () -> {};
    private Runnable leaveQueue = () -> {};
    private String node = "";
    private String token = "";
    private long began;
    private @Nullable Attempt inFlight;
    private @Nullable GestaException lastDefinite;
    private @Nullable GestaException unknown;

    public Invocation(Cluster cluster, Call<T> call, Duration timeout, String traceparent) {
        this.cluster = cluster;
        this.call = call;
        this.request = call.request();
        this.traceparent = traceparent;
        this.deadline = System.nanoTime() + timeout.toNanos();
        this.margin = Retries.margin(timeout);
        this.bytes = (long) request.getSerializedSize() + OVERHEAD_BYTES;
        this.retries = new Retries(cluster);
        this.onClose = () -> abort(true, "the client is closed");
    }

    /** Makes the call and waits for it. An interrupt cancels it. */
    public T await() {
        cluster.loop.requireOtherThread();
        if (Thread.currentThread().isInterrupted()) {
            throw Wire.interrupted();
        }
        submit();
        try {
            response.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            cluster.loop.execute(() -> abort(true, "the thread was interrupted"));
        } catch (ExecutionException e) {
            // result() throws its cause.
        }
        return result();
    }

    /** Makes the call, and completes the result on {@code executor}. Completing it earlier cancels the call. */
    public CompletableFuture<T> start(Executor executor) {
        submit();
        CompletableFuture<T> result = response.handleAsync((message, error) -> result(), executor);
        var unused = result.whenComplete((value, error) -> {
            if (!response.isDone()) {
                cluster.loop.execute(() -> abort(true, "the call was canceled"));
            }
        });
        return result;
    }

    private T result() {
        try {
            return parse(response.join());
        } catch (CompletionException e) { // A new exception has the caller's stack trace.
            var error = (GestaException) requireNonNull(e.getCause());
            throw GestaException.of(error.code(), error.getMessage(), error.details(), call.ids());
        }
    }

    private T parse(Message message) {
        try {
            return call.parser().apply(message);
        } catch (RuntimeException e) {
            if (call.effect() == Effect.READ) {
                throw e;
            }
            // The decoder's own code, INVALID or REJECTED, would mean that nothing was written.
            String problem = "the write was committed, but its result cannot be decoded: " + e.getMessage();
            var error = GestaException.of(ErrorCode.INTERNAL, problem, Map.of("committed", "true"), call.ids());
            error.initCause(e);
            throw error;
        }
    }

    private void submit() {
        long pending = cluster.pendingBytes.getAndAdd(bytes);
        if (request.getSerializedSize() > MAX_REQUEST_BYTES) {
            refuse(new GestaException(
                    ErrorCode.TOO_LARGE, "the request exceeds " + MAX_REQUEST_BYTES + " bytes; split it"));
        } else if (pending > MAX_PENDING_BYTES) {
            refuse(new GestaException(
                    ErrorCode.BUSY,
                    "this client has " + pending + " bytes of calls in progress; wait for some of them"));
        } else {
            boolean queued = cluster.loop.offer(this::enter);
            if (!queued) {
                refuse(Cluster.closedError());
            }
        }
    }

    private void refuse(GestaException error) {
        cluster.pendingBytes.addAndGet(-bytes);
        response.completeExceptionally(error);
    }

    private void enter() {
        if (cluster.isClosed()) {
            refuse(Cluster.closedError());
            return;
        }
        cluster.inProgress.add(onClose);
        cancelTimer = cluster.loop.schedule(remaining() + GRACE, this::timeOut);
        leaveQueue = cluster.queues.enter(request, this::begin);
    }

    private void begin() {
        if (!response.isDone()) {
            cluster.withToken(this::send, this::retryOrFail);
        }
    }

    private void send(String currentToken) throws AttemptException {
        long needed = Math.max(margin / 2, node.isEmpty() ? 0 : MIN_RETRY_TIME);
        if (response.isDone() || remaining() < needed) {
            timeOut();
            return;
        }
        node = cluster.choose();
        token = currentToken;
        began = System.nanoTime();
        Connection connection = cluster.connection(node);
        inFlight = new Attempt(call.method(), request, token, traceparent, deadline) {
            @Override
            boolean isTooLate() {
                return remaining() < needed;
            }

            @Override
            void succeeded(Message message) {
                retries.responded();
                release();
                response.complete(message);
            }

            @Override
            void failed(AttemptException failure) {
                retryOrFail(failure);
            }
        };
        connection.send(inFlight);
    }

    private void retryOrFail(AttemptException failure) {
        if (response.isDone()) {
            return;
        }
        inFlight = null;
        boolean renewed = retries.renewToken(failure, token);
        Message fallback = call.fallback().after(request, failure.error);
        if (renewed || (fallback != null && !fallback.equals(request))) {
            request = requireNonNullElse(fallback, request);
            cluster.loop.execute(this::begin);
            return;
        }
        remember(failure);
        boolean unrepeatable = unknown != null && call.effect() == Effect.WRITE;
        boolean switched = retries.switchCluster(failure);
        if (unrepeatable || switched || (fallback == null && !retries.mayRetry(failure))) {
            fail(failure.error);
            return;
        }
        long delay = retries.nextNode(node, Retries.MAX_BACKOFF);
        // A server that has waited, for example for a handler, may wait as long again.
        long waited = failure.fate == Fate.ANSWERED ? Math.min(System.nanoTime() - began, SECONDS.toNanos(1)) : 0;
        if (remaining() - delay <= Math.max(margin, waited)) {
            fail(requireNonNullElse(lastDefinite, failure.error));
        } else {
            cluster.loop.schedule(delay, this::begin);
        }
    }

    private void remember(AttemptException failure) {
        if (failure.error.code() == ErrorCode.UNKNOWN_OUTCOME) {
            unknown = failure.error;
        } else if (failure.fate != Fate.LOST) {
            lastDefinite = failure.error;
        } else if (call.effect() != Effect.READ) {
            unknown = new GestaException(
                    ErrorCode.UNKNOWN_OUTCOME, "the write may have been committed: " + failure.getMessage());
        }
    }

    private void timeOut() {
        String unsent = "timed out while waiting for a token or for this client's earlier calls; nothing was written";
        abort(false, node.isEmpty() ? unsent : node + " did not respond before the timeout");
    }

    private void abort(boolean canceled, String reason) {
        if (response.isDone()) {
            return;
        }
        var failure = AttemptException.unavailable(Fate.LOST, reason);
        boolean sent = inFlight != null && inFlight.carrier.withdraw(canceled);
        if (sent) {
            remember(failure);
        }
        fail(canceled ? failure.error : requireNonNullElse(lastDefinite, failure.error));
    }

    private void fail(GestaException error) {
        release();
        if (unknown == null || provesNothingWasStored(error)) {
            response.completeExceptionally(error);
            return;
        }
        String others = lastDefinite == null ? "" : "; another attempt failed: " + lastDefinite.getMessage();
        response.completeExceptionally(
                new GestaException(ErrorCode.UNKNOWN_OUTCOME, unknown.getMessage() + others, unknown.details()));
    }

    private static boolean provesNothingWasStored(GestaException error) {
        return switch (error.code()) {
            case INVALID, GONE -> true;
            case CONFLICT -> error.details().containsKey("lasting");
            default -> false;
        };
    }

    private void release() {
        cancelTimer.run();
        leaveQueue.run();
        cluster.inProgress.remove(onClose);
        cluster.pendingBytes.addAndGet(-bytes);
    }

    private long remaining() {
        return deadline - System.nanoTime();
    }
}
