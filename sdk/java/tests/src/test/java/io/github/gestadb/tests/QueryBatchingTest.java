package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.gestadb.GestaClient;
import io.github.gestadb.Query;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import io.github.gestadb.v1.QueryResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(GestaExtension.class)
@Timeout(300)
class QueryBatchingTest {
    private static final String TRACEPARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00";

    /** Depending on its parameters, this statement is short, has a large result or fails. */
    private static final String SQL = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?) "
            + "SELECT i, json(?) AS j FROM n";

    @Test
    void opensAStreamForARepeatedStatement() throws Exception {
        try (var node = new FakeNode();
                GestaClient gesta = node.client().build()) {
            node.answer(
                    "Queries/Query",
                    QueryResponse.newBuilder().setComplete(true).build());
            var streams = node.collect("Lookups/LookupStream");
            while (streams.isEmpty()) {
                assertEquals(
                        List.of(), gesta.query(Query.sql("SELECT 1").untyped()).rows());
            }
        }
    }

    @Test
    void returnsWhatSingleQueriesReturn(GestaNode node) throws Exception {
        var traced = GestaClient.builder().addresses(node.address()).token("").plaintext();
        try (GestaClient batching = node.newClient();
                GestaClient single = traced.traceContext(() -> Optional.of(TRACEPARENT))
                        .timeout(Duration.ofMinutes(1))
                        .build()) {
            var random = new Random(1);
            for (int round = 0; round < 20; round++) {
                assertEquals(2, batching.query(Query.sql(SQL, 2, "1")).rows().size());
                List<Query<?>> queries = new ArrayList<>();
                for (int i = 0; i < 8; i++) {
                    queries.add(randomQuery(random));
                }
                var outcomes =
                        queries.stream().map(query -> outcome(batching, query)).toList();
                if (random.nextBoolean()) {
                    batching.async().query(randomQuery(random)).cancel(true);
                }
                for (int i = 0; i < queries.size(); i++) {
                    assertEquals(
                            outcome(single, queries.get(i)).get(),
                            outcomes.get(i).get());
                }
            }
        }
    }

    private static Query<?> randomQuery(Random random) {
        return switch (random.nextInt(16)) {
            case 0 -> Query.sql(SQL, 200, "1".repeat(4000));
            case 1, 2 -> Query.sql(SQL, 1, "{");
            default -> Query.sql(SQL, random.nextInt(5), Integer.toString(random.nextInt()));
        };
    }

    private static CompletableFuture<Object> outcome(GestaClient gesta, Query<?> query) {
        return gesta.async().query(query).handle((result, error) -> error == null ? result : error.getMessage());
    }
}
