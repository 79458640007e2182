package io.github.gestadb.internal.transport;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.gestadb.ErrorCode;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import io.grpc.Metadata;
import io.grpc.Status;
import org.junit.jupiter.api.Test;

class AttemptExceptionTest {
    private static final String REMEDY = "check that the node is reachable and not overloaded";

    @Test
    void describesAnExpiredDeadline() {
        Status status = Status.DEADLINE_EXCEEDED.withDescription("CallOptions deadline exceeded after 0.9s");
        check(status, "a:1 did not respond in time; " + REMEDY + ", or raise the timeout");
    }

    @Test
    void describesAnUnansweredPing() {
        Status status = Status.UNAVAILABLE.withDescription("Keepalive failed. The connection is likely gone");
        check(status, "a:1 is not responding; " + REMEDY);
    }

    private static void check(Status status, String message) {
        for (Fate fate : new Fate[] {Fate.LOST, Fate.NOT_SENT}) {
            var failure = AttemptException.of("a:1", status, new Metadata(), fate == Fate.LOST);
            assertEquals(message, failure.getMessage());
            assertEquals(fate, failure.fate);
            assertEquals(ErrorCode.UNAVAILABLE, failure.error.code());
        }
    }
}
