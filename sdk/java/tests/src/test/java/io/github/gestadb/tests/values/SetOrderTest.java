package io.github.gestadb.tests.values;

import static java.util.Collections.unmodifiableSet;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toMap;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.gestadb.internal.entity.Session;
import io.github.gestadb.v1.EntityState;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A started handler writes the sets of a state in the same order in every JVM. */
class SetOrderTest {
    enum Letter {
        Z,
        Y,
        X,
        W,
        V,
        U,
        T,
        S,
        R,
        Q
    }

    record Letters(Set<Letter> all) {}

    record Group(Set<Integer> members) {
        Group {
            members = Set.copyOf(members);
        }
    }

    record Groups(Set<Group> all) {}

    private static final List<Letter> LETTERS = List.of(Letter.values());
    private static final Map<Letter, String> NAMES = LETTERS.stream().collect(toMap(letter -> letter, Letter::name));

    @Test
    void sortsViewsOfHashTablesOnlyUnderStart() {
        for (Set<Letter> view : List.of(
                unmodifiableSet(new HashSet<>(LETTERS)),
                unmodifiableSet(Set.copyOf(LETTERS)),
                Collections.synchronizedSet(new HashSet<>(LETTERS)),
                Map.copyOf(NAMES).keySet(),
                new HashMap<>(NAMES).keySet(),
                new ConcurrentHashMap<>(NAMES).keySet())) {
            assertWritten(LETTERS.stream().map(Letter::name).sorted().toList(), view, true);
            assertWritten(view, view, false);
        }
    }

    @Test
    void keepsAnOrderThatTheApplicationChose() {
        for (Set<Letter> ordered : List.of(
                new LinkedHashSet<>(LETTERS),
                new TreeSet<>(LETTERS),
                new TreeMap<>(NAMES).headMap(Letter.Q, true).keySet(),
                new CopyOnWriteArraySet<>(LETTERS),
                EnumSet.allOf(Letter.class),
                new EnumMap<>(NAMES).keySet())) {
            assertWritten(LETTERS, ordered, true);
            assertWritten(LETTERS, unmodifiableSet(ordered), true);
        }
    }

    @Test
    void sortsRecordsByTheContentOfTheirSets() {
        List<Group> groups = IntStream.range(10, 40)
                .mapToObj(n -> new Group(Set.of(n, 99 - n)))
                .toList();
        EntityState snapshot = encode(new Groups(new HashSet<>(groups)), true);
        var kind = Handler.kind(() -> new Groups(new HashSet<>()));
        var loaded = new Session<>(kind, "key", 1, snapshot, true);
        assertEquals(encode(new Groups(new LinkedHashSet<>(groups)), false), snapshot);
        assertEquals(HashSet.class, loaded.state().all().getClass());
        assertEquals(snapshot, loaded.encode(true));
    }

    private static void assertWritten(Collection<?> order, Set<Letter> set, boolean started) {
        String expected = order.stream().map(String::valueOf).collect(joining("\",\"", "{\"all\":[\"", "\"]}"));
        assertEquals(
                expected,
                encode(new Letters(set), started).getData().toStringUtf8(),
                set.getClass().getName());
    }

    private static EntityState encode(Object state, boolean started) {
        return new Session<>(Handler.kind(() -> state), "key", 1, null, started).encode(true);
    }
}
