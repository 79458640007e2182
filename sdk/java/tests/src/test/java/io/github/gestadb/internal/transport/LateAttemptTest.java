package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.junit.jupiter.api.Assertions.assertFalse;

import com.google.protobuf.Message;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import io.github.gestadb.v1.ExecuteRequest;
import io.grpc.InsecureChannelCredentials;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(GestaExtension.class)
@Timeout(300)
class LateAttemptTest {
    /** A command that the server refuses at once. */
    private static final class Probe extends Attempt {
        final CompletableFuture<Boolean> answered = new CompletableFuture<>();
        private final boolean late;

        Probe(Message request, boolean late) {
            super(Method.EXECUTE, request, "", "", System.nanoTime() + MINUTES.toNanos(5));
            this.late = late;
        }

        @Override
        boolean isTooLate() {
            return late;
        }

        @Override
        void succeeded(Message response) {
            answered.complete(true);
        }

        @Override
        void failed(AttemptException failure) {
            answered.complete(true);
        }
    }

    @Test
    void sendsNoAttemptThatHasWaitedTooLong(GestaNode node) {
        var cluster = new Cluster(List.of(node.address()), Tokens.fixed(""), null, null);
        var connection = new Connection(cluster, node.address(), InsecureChannelCredentials.create());
        try {
            for (boolean unary : List.of(false, true)) {
                var request = ExecuteRequest.newBuilder().setReturnState(unary).build();
                var late = new Probe(request, true);
                var timely = new Probe(request, false);
                cluster.loop.execute(() -> List.of(late, timely).forEach(connection::send));
                var sent = timely.answered.thenApplyAsync(
                        _ -> late.answered.isDone() || late.carrier.withdraw(false), cluster.loop);
                assertFalse(sent.join(), "the late attempt must not be sent");
            }
        } finally {
            connection.channel.shutdownNow();
            cluster.close();
        }
    }
}
