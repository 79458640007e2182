package io.github.gestadb;

import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Expectation;
import io.github.gestadb.v1.StreamState;

/** A precondition on a stream. If it is not met, the write fails with {@link ErrorCode#CONFLICT}. */
public final class Expected {
    /** No precondition. */
    public static final Expected ANY = new Expected(Expectation.newBuilder());

    /** The stream has no events. */
    public static final Expected NONE = new Expected(Expectation.newBuilder().setState(StreamState.STREAM_STATE_NONE));

    /** The stream has events. */
    public static final Expected EXISTS =
            new Expected(Expectation.newBuilder().setState(StreamState.STREAM_STATE_EXISTS));

    final Expectation proto;

    private Expected(Expectation.Builder expectation) {
        this.proto = expectation.build();
    }

    /** Requires exactly this revision. */
    public static Expected revision(long revision) {
        return new Expected(Expectation.newBuilder().setRevision(Wire.unsigned("revision", revision)));
    }
}
