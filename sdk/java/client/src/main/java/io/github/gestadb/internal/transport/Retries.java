package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.github.gestadb.ErrorCode;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/** What all retry policies share: token renewal, the choice of the next node, and backoff. */
public final class Retries {
    static final long MAX_BACKOFF = MILLISECONDS.toNanos(500);
    private static final long MIN_BACKOFF = MILLISECONDS.toNanos(10);

    private final Cluster cluster;
    private int failures;
    private int rejections;

    Retries(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Returns a random delay that doubles with each round, starting at round 1. */
    static long backoff(int round, long max) {
        long limit = Math.min(MIN_BACKOFF << Math.min(round - 1, 16), max);
        return ThreadLocalRandom.current().nextLong(limit / 2, limit);
    }

    /** Sleeps for the backoff of a round. */
    public static void sleep(int round) {
        try {
            NANOSECONDS.sleep(backoff(round, MAX_BACKOFF));
        } catch (InterruptedException e) {
            throw Wire.interrupted();
        }
    }

    /** Returns the time that an attempt needs. A later one would time out, and make a known outcome unknown. */
    public static long margin(Duration timeout) {
        return Math.min(timeout.toNanos() / 8, MILLISECONDS.toNanos(250));
    }

    void responded() {
        cluster.responded();
        failures = 0;
        rejections = 0;
    }

    /** Requests a new token after a rejection, and reports whether to retry at once. */
    boolean renewToken(AttemptException failure, String token) {
        boolean rejected = failure.error.code() == ErrorCode.UNAUTHENTICATED && failure.fate != Fate.NOT_SENT;
        if (!rejected || !cluster.tokens.isRenewable()) {
            return false;
        }
        cluster.tokens.expire(token);
        rejections++;
        return rejections == 1;
    }

    /** Reports whether another attempt may succeed. Another node may be newer, or have another proxy. */
    boolean mayRetry(AttemptException failure) {
        if (failure.fate != Fate.REFUSED) {
            return failure.isTransient();
        }
        boolean specificToNode = failure.isTransient() || failure.error.code() == ErrorCode.UNSUPPORTED;
        return specificToNode && failures + 1 < cluster.nodes().size();
    }

    /** Reports whether this failure has made the client give up on its cluster. */
    boolean switchCluster(AttemptException failure) {
        return Headers.CLUSTER.name().equals(failure.error.details().get("reason")) && cluster.switchCluster();
    }

    /** Moves to the next node, and returns the time to wait, which is 0 until all nodes have failed. */
    long nextNode(String failed, long maxBackoff) {
        cluster.failed(failed);
        failures++;
        int nodes = cluster.nodes().size();
        return failures % nodes == 0 ? backoff(failures / nodes, maxBackoff) : 0;
    }
}
