package io.github.gestadb.tests.values;

import static java.util.Collections.unmodifiableMap;
import static java.util.Collections.unmodifiableSet;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.Append;
import io.github.gestadb.Data;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.GestaClient;
import io.github.gestadb.NewEvent;
import io.github.gestadb.Read;
import io.github.gestadb.Startup;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.util.AbstractMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Repeats requests whose hash tables have another order, as they may in another JVM. */
@ExtendWith(GestaExtension.class)
class RepeatedRequestsTest {
    sealed interface Entry {}

    record Credit(Set<String> tags) implements Entry {}

    record Tag(Set<String> names, Map<String, Integer> counts) {}

    record Count(int n) {}

    record Unprintable(int n) {
        @Override
        public String toString() {
            throw new IllegalStateException("not loaded");
        }
    }

    record Parts(Set<Unprintable> parts) {}

    private final String name = "k" + UUID.randomUUID();
    private final Entity<Count, Tag, Count> kind = Entity.builder(name, Count.class, Tag.class, Count.class)
            .initial(() -> new Count(0))
            .decide(Tag.class, (state, command, context) -> Decision.accept(new Count(state.n() + 1)))
            .fold(Count.class, (state, event) -> event)
            .build();

    // These keys have the same hash code, so a table lists them in the order of their insertion.
    private final Map<String, Integer> first = table("Aa", "BB");
    private final Map<String, Integer> second = table("BB", "Aa");

    @Test
    void aStartedClientRepeatsThemWithoutAConflict(GestaNode node) {
        try (var client = GestaClient.builder().addresses(node.address()).start(Startup.of("repeats", kind))) {
            client.execute(kind.command("a", tag(first)).withId("command"));
            assertTrue(client.execute(kind.command("a", tag(second)).withId("command"))
                    .repeated());

            client.transact("transaction", List.of(kind.command("a", tag(first))));
            client.transact("transaction", List.of(kind.command("a", tag(second))));
            assertEquals(2, client.head(name, "a").revision());

            for (var data : List.<Function<Map<String, Integer>, Object>>of(
                    RepeatedRequestsTest::tag,
                    Map::keySet,
                    ConcurrentHashMap::new,
                    table -> List.of(unmodifiableMap(table)),
                    table -> List.of(new Credit(table.keySet()), table.keySet(), tag(table)))) {
                String id = UUID.randomUUID().toString();
                client.append(append(data.apply(first), id));
                assertTrue(client.append(append(data.apply(second), id)).repeated());
            }
        }
    }

    @Test
    void otherClientsKeepTheOrder(GestaNode node) {
        try (var client = node.newClient()) {
            client.append(append(tag(second), "id"));
            var stored = new StringBuilder();
            try (var events = client.read(Read.topic(name + "-events"))) {
                events.forEach(event -> stored.append(event.data().text()));
            }
            assertEquals("{\"names\":[\"BB\",\"Aa\"],\"counts\":{\"BB\":1,\"Aa\":1}}", stored.toString());
        }
    }

    @Test
    void aViewMayHaveElementsWhoseToStringFails() {
        var parts = unmodifiableSet(new HashSet<>(List.of(new Unprintable(1), new Unprintable(2))));
        assertEquals("[{\"n\":1},{\"n\":2}]", Data.of(parts).text());
        assertEquals(
                "{\"parts\":[{\"n\":1},{\"n\":2}]}", Data.of(new Parts(parts)).text());
    }

    @Test
    void aViewMayBelongToAMapThatRefusesNull() {
        var map = new AbstractMap<String, Integer>() {
            @Override
            public Set<Map.Entry<String, Integer>> entrySet() {
                return second.entrySet();
            }

            @Override
            public boolean containsKey(Object key) {
                if (key == null) {
                    throw new IllegalArgumentException("null key");
                }
                return second.containsKey(key);
            }
        };
        assertEquals("{\"BB\":1,\"Aa\":1}", Data.of(unmodifiableMap(map)).text());
    }

    private Append append(Object data, String id) {
        return Append.to(name + "-events", "a", NewEvent.of("Tagged", data).withId(id));
    }

    private static Tag tag(Map<String, Integer> table) {
        return new Tag(unmodifiableSet(table.keySet()), unmodifiableMap(table));
    }

    private static Map<String, Integer> table(String... keys) {
        Map<String, Integer> table = new HashMap<>();
        for (String key : keys) {
            table.put(key, 1);
        }
        return table;
    }
}
