package io.github.gestadb.internal.transport;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.github.gestadb.v1.ExecuteRequest;
import io.github.gestadb.v1.Payload;
import io.github.gestadb.v1.TransactRequest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EntityQueuesTest {
    private record Held(ExecuteRequest request, AtomicBoolean started, Runnable leave) {}

    private final EntityQueues queues = new EntityQueues(Runnable::run);

    @Test
    void admitsEntitiesIndependentlyAndInOrder() {
        var random = new Random(1);
        List<Payload> payloads = List.of(payload(10), payload(5000), payload(500_000));
        List<Held> all = new ArrayList<>();
        for (int step = 0; step < 2000; step++) {
            if (random.nextInt(200) < all.size()) {
                all.remove(random.nextInt(all.size())).leave().run();
            } else {
                var request = ExecuteRequest.newBuilder()
                        .setKind("doc")
                        .setKey("k" + random.nextInt(8))
                        .setPayload(payloads.get(random.nextInt(3)))
                        .build();
                var started = new AtomicBoolean();
                all.add(new Held(request, started, queues.enter(request, () -> started.set(true))));
            }
            checkAdmissions(all);
        }
    }

    @Test
    void queuesTransactionsAtTheEntityThatTheyShare() {
        assertEquals(
                20, IntStream.range(0, 50).filter(n -> starts("k" + n, "slow")).count());
        assertTrue(starts("a", "b"));
    }

    private boolean starts(String... keys) {
        var transaction = TransactRequest.newBuilder();
        for (String key : keys) {
            transaction.addCommandsBuilder().setKind("doc").setKey(key).setPayload(payload(100_000));
        }
        var started = new AtomicBoolean();
        queues.enter(transaction.build(), () -> started.set(true));
        return started.get();
    }

    private static void checkAdmissions(List<Held> all) {
        Map<String, Boolean> previous = new HashMap<>();
        long bytes = 0;
        for (Held held : all) {
            boolean started = held.started().get();
            Boolean before = previous.put(held.request().getKey(), started);
            if (before == null) {
                assertTrue(started, "an entity's first command must not wait");
            } else {
                assertTrue(before || !started, "a command must not overtake an earlier one for its entity");
            }
            bytes += started ? held.request().getSerializedSize() : 0;
        }
        assertTrue(bytes <= 8 << 20, "at most 8 MiB may be in flight");
    }

    private static Payload payload(int size) {
        return Payload.newBuilder().setData(ByteString.copyFrom(new byte[size])).build();
    }
}
