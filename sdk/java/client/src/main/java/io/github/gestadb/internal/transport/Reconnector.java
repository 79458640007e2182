package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.protobuf.Message;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaException;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The retry policy of a streaming call. One thread uses it, but any thread can stop it. */
public final class Reconnector {
    private static final Logger LOG = LoggerFactory.getLogger(Reconnector.class);
    private static final long MIN_DELAY = MILLISECONDS.toNanos(50);
    private static final long MAX_DELAY = SECONDS.toNanos(2);

    /** A stream that lasted this long was established, even if it received nothing. */
    private static final long ESTABLISHED_AFTER = SECONDS.toNanos(10);

    private final Cluster cluster;
    private final String name;
    private final boolean endless;
    private final Retries retries;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private boolean established;
    private volatile @Nullable GestaException outage;
    private String refusal = "";
    private int refusals;
    private long refusedAt;

    public Reconnector(Cluster cluster, String name, boolean endless) {
        this.cluster = cluster;
        this.name = name;
        this.endless = endless;
        this.retries = new Retries(cluster);
    }

    public <R extends Message> Exchange<R> open(Method<R> method, Message first, String traceparent) {
        return Exchange.open(cluster, method, first, traceparent);
    }

    public void responded() {
        retries.responded();
        established = true;
        outage = null;
    }

    /** Returns the error of a call that has waited too long: the latest one since the last response. */
    public GestaException timedOut(Duration timeout) {
        GestaException last = outage;
        String message = "no node responded within " + timeout.toMillis() + " ms";
        return last == null
                ? new GestaException(ErrorCode.UNAVAILABLE, message)
                : new GestaException(last.code(), message + ": " + last.getMessage(), last.details());
    }

    /** Waits until the next attempt is due, or throws the error that ends the call. */
    public void failed(Exchange<?> exchange, AttemptException failure) throws InterruptedException {
        pause(recordFailure(exchange, failure));
    }

    /** Like {@link #failed}, but returns the delay instead of waiting. */
    public long recordFailure(Exchange<?> exchange, AttemptException failure) {
        if (cluster.isClosed()) {
            throw Cluster.closedError();
        }
        if (failure.fate != Fate.NOT_SENT && System.nanoTime() - exchange.began > ESTABLISHED_AFTER) {
            responded();
        }
        boolean renewed = retries.renewToken(failure, exchange.token);
        if (renewed) {
            return 0;
        }
        GestaException error = failure.error;
        boolean switched = retries.switchCluster(failure);
        if (switched || !(retries.mayRetry(failure) || outlasts(failure))) {
            throw GestaException.of(error.code(), error.getMessage(), error.details(), List.of());
        }
        if (endless && outage == null) {
            LOG.warn("{} is waiting for a server: {}", name, error.getMessage());
        }
        outage = error;
        return backOff(exchange);
    }

    /** Waits before a call is repeated after an error that normally ends it. Logs the error unless it is a repeat. */
    public void retryDespite(GestaException error) throws InterruptedException {
        if (cluster.isClosed()) {
            throw error;
        }
        String message = error.code() + ": " + error.getMessage();
        if (!message.equals(refusal) || System.nanoTime() - refusedAt > ESTABLISHED_AFTER) {
            LOG.error("{} failed; retrying: {}", name, message);
            refusal = message;
            refusals = 0;
        }
        refusals++;
        refusedAt = System.nanoTime();
        pause(Retries.backoff(refusals, MAX_DELAY));
    }

    /** Reports whether an established call waits for a new token, or for a proxy to work again. */
    private boolean outlasts(AttemptException failure) {
        boolean temporary = switch (failure.error.code()) {
            case UNAUTHENTICATED -> cluster.tokens.isRenewable();
            case UNAVAILABLE, UNSUPPORTED, TOO_LARGE -> failure.fate == Fate.REFUSED;
            default -> false;
        };
        return temporary && endless && established;
    }

    /** Waits until the next attempt is due after a server has ended the call, as it does when it drains. */
    public void ended(Exchange<?> exchange) throws InterruptedException {
        pause(recordEnd(exchange));
    }

    /** Like {@link #ended}, but returns the delay instead of waiting. */
    public long recordEnd(Exchange<?> exchange) {
        cluster.tokens.expire(exchange.token); // It may be about to expire.
        return backOff(exchange);
    }

    private long backOff(Exchange<?> exchange) {
        if (isStopped()) {
            return 0;
        }
        return Math.max(retries.nextNode(exchange.node, endless ? MAX_DELAY : Retries.MAX_BACKOFF), MIN_DELAY);
    }

    /** Waits for a delay, or until the call is stopped. */
    public void pause(long delay) throws InterruptedException {
        var unused = stopped.await(delay, NANOSECONDS);
    }

    public void stop() {
        stopped.countDown();
    }

    public boolean isStopped() {
        return stopped.getCount() == 0;
    }
}
