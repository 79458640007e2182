package io.github.gestadb;

import io.github.gestadb.internal.data.Wire;
import java.time.Duration;
import java.util.function.UnaryOperator;

/** A consumer's response to a {@link Delivery}. */
public final class Verdict {
    private static final int MAX_REASON_BYTES = 200;

    final io.github.gestadb.v1.Verdict proto;

    private Verdict(String reason, UnaryOperator<io.github.gestadb.v1.Verdict.Builder> outcome) {
        var verdict = io.github.gestadb.v1.Verdict.newBuilder().setReason(Wire.truncate(reason, MAX_REASON_BYTES));
        this.proto = outcome.apply(verdict).build();
    }

    /** Acknowledges the event. */
    public static Verdict ack() {
        return new Verdict("", verdict -> verdict);
    }

    /** Requests the event again after a delay. The rest of its stream waits. */
    public static Verdict retryAfter(Duration delay, String reason) {
        return new Verdict(reason, verdict -> verdict.setRetry(true).setAfter(Wire.duration(delay)));
    }

    /** Stops the event's stream until an operator replays or skips the event. */
    public static Verdict park(String reason) {
        return new Verdict(reason, verdict -> verdict.setPark(true));
    }

    static Verdict failed(String reason) {
        return new Verdict(reason, verdict -> verdict.setRetry(true));
    }
}
