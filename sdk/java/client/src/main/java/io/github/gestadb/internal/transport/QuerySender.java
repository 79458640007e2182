package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.MINUTES;

import com.google.protobuf.Message;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import io.github.gestadb.v1.LookupStreamResponse;
import io.github.gestadb.v1.QueryRequest;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Sends the queries of a connection. A statement whose last result was quick and small is batched as a lookup.
 *
 * <p>A lookup is only an optimization. Without a definite result, the same attempt continues in an RPC of its own, so
 * the retry policy sees only what a single query would report. No query waits for the stream to open.
 */
final class QuerySender {
    private static final int MAX_STATEMENTS = 1024;
    private static final int MAX_REQUEST_BYTES = 16 << 10;

    /** A larger result would delay the replies behind it. */
    private static final int MAX_RESULT_BYTES = 64 << 10;

    /** A node answers every lookup within a second. */
    static final long MAX_WAIT = MILLISECONDS.toNanos(1500);

    /** A lookup uses at most this fraction of the timeout. The rest remains for running the query again. */
    private static final int TIMEOUT_DIVISOR = 20;

    /** A statement is batched if this multiple of its last duration fits into the wait. */
    private static final int HEADROOM = 3;

    /** How long there are no lookups after a stream has failed without a reply, as with an older node or a proxy. */
    private static final long RETRY_INTERVAL = MINUTES.toNanos(1);

    private final Connection connection;
    private final long maxWait;

    /** The last duration of each statement with a small result, by its hash. A collision only costs time. */
    private final Map<Integer, Long> durations = new LinkedHashMap<>();

    private @Nullable CallStream<LookupStreamResponse> stream;
    private long pausedUntil = System.nanoTime();

    QuerySender(Connection connection, long maxWait) {
        this.connection = connection;
        this.maxWait = maxWait;
    }

    void send(Attempt attempt) {
        boolean traced = !attempt.traceparent.isEmpty(); // Only an RPC has headers.
        if (traced || attempt.request.getSerializedSize() > MAX_REQUEST_BYTES) {
            connection.sendUnary(attempt);
            return;
        }
        var execution = new Execution(attempt);
        attempt.carrier = execution::withdraw;
        long wait = Math.min(attempt.remaining() / TIMEOUT_DIVISOR, maxWait);
        Long expected = durations.get(execution.statement);
        boolean isShort = expected != null && expected * HEADROOM < wait;
        CallStream<?> open = isShort ? openStream(attempt.token) : null;
        if (open == null) {
            connection.sendUnary(execution);
        } else {
            execution.lookUp(open, wait);
        }
    }

    /** Returns the stream if it can take a call now. Otherwise it may open one for later calls. */
    private @Nullable CallStream<?> openStream(String token) {
        if (stream != null && stream.isRefused(token)) {
            stream = null;
            pause();
        }
        if (connection.isBroken() || System.nanoTime() - pausedUntil < 0) {
            return null;
        }
        if (stream != null && stream.isCurrent(token)) {
            return stream.isOpen() ? stream : null;
        }
        retire();
        if (stream == null || stream.isIdle()) { // Cancellations must not use up the node's limit of streams.
            stream = new CallStream<>(connection, Framing.Queries.INSTANCE, token);
            stream.open();
        }
        return null;
    }

    private void pause() {
        pausedUntil = System.nanoTime() + RETRY_INTERVAL;
    }

    /** Ends the stream after its last reply. */
    void retire() {
        if (stream != null) {
            stream.retire();
        }
    }

    /** Carries an attempt as a lookup or in its own RPC, and records whether its statement is short. */
    private final class Execution extends Attempt {
        private final Attempt attempt;
        private final int statement;
        private final long began = System.nanoTime();
        private @Nullable CallStream<?> batchedOn;
        private Runnable cancelTimer = () -> {};

        Execution(Attempt attempt) {
            super(attempt);
            this.attempt = attempt;
            this.statement = ((QueryRequest) attempt.request).getSql().hashCode();
        }

        void lookUp(CallStream<?> open, long wait) {
            batchedOn = open;
            cancelTimer = connection.cluster.loop.schedule(wait, () -> {
                withdraw(false);
                fallBack(open);
            });
            open.add(this);
        }

        boolean withdraw(boolean canceled) {
            cancelTimer.run();
            durations.remove(statement);
            return carrier.withdraw(canceled);
        }

        private void fallBack(CallStream<?> failed) {
            if (!failed.hasReplied()) {
                pause();
            }
            resend(connection);
        }

        @Override
        void resend(Connection same) {
            cancelTimer.run();
            batchedOn = null;
            same.sendUnary(this);
        }

        @Override
        boolean isTooLate() {
            return attempt.isTooLate();
        }

        @Override
        void succeeded(Message response) {
            cancelTimer.run();
            durations.remove(statement);
            if (response.getSerializedSize() <= MAX_RESULT_BYTES) {
                durations.put(statement, System.nanoTime() - began);
            }
            if (durations.size() > MAX_STATEMENTS) {
                durations.remove(durations.keySet().iterator().next());
            }
            attempt.succeeded(response);
        }

        @Override
        void failed(AttemptException failure) {
            cancelTimer.run();
            durations.remove(statement);
            if (batchedOn == null || isDefinite(failure)) {
                attempt.failed(failure);
            } else {
                fallBack(batchedOn);
            }
        }
    }

    /** Reports whether a single query would have failed in the same way as a lookup. */
    private static boolean isDefinite(AttemptException failure) {
        ErrorCode code = failure.error.code();
        boolean specificToStream = code == ErrorCode.UNAUTHENTICATED || code == ErrorCode.UNSUPPORTED;
        return failure.fate == Fate.ANSWERED && !failure.isTransient() && !specificToStream;
    }
}
