package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.GestaClient;
import io.github.gestadb.Query;
import io.github.gestadb.RejectedException;
import io.github.gestadb.StoredAs;
import java.util.List;
import java.util.UUID;

/** Builds of one application. Both versions have a view with the kind's name, but with different rows. */
final class Members {
    record Join(String email) {}

    record Joined(String email) {}

    @StoredAs(version = 1)
    record Renamed(String email) {}

    record First(String email) {}

    record Second(String email, String handle) {}

    final String name;
    final Entity<First, Join, Joined> first;
    final Entity<Second, Join, Joined> second;

    /** Uses one name for the service, the kind and the resources. */
    Members(String name) {
        this.name = name;
        this.first = Entity.builder(name, First.class, Join.class, Joined.class)
                .initial(() -> new First(""))
                .stateVersion(1)
                .decide((state, join, context) -> Decision.accept(new Joined(join.email())))
                .fold((state, joined) -> new First(joined.email()))
                .build();
        this.second = secondWithVersion(2);
    }

    Entity<Second, Join, Joined> secondWithVersion(int version) {
        return Entity.builder(name, Second.class, Join.class, Joined.class)
                .initial(() -> new Second("", ""))
                .stateVersion(version)
                .decide((state, join, context) -> Decision.accept(new Joined(join.email())))
                .fold((state, joined) -> new Second(joined.email(), "@" + joined.email()))
                .build();
    }

    /** Returns a build that cannot read the events of the others. */
    Entity<Second, Join, Renamed> renamed() {
        return Entity.builder(name, Second.class, Join.class, Renamed.class)
                .initial(() -> new Second("", ""))
                .stateVersion(2)
                .decide((state, join, context) -> Decision.accept(new Renamed(join.email())))
                .fold((state, renamed) -> new Second(renamed.email(), ""))
                .build();
    }

    /** Returns a constraint, and a view whose only column has a field of the state. */
    String resources(String field) {
        return named("""
                {kind: view, name: NAME, topic: NAME, with_state: true, history: true, columns: [label: state.%s]}
                ---
                {kind: unique, name: NAME, topic: NAME, value: state.email}
                """.formatted(field));
    }

    String named(String text) {
        return text.replace("NAME", name);
    }

    Query<String> label(String key) {
        return Query.sql(named("select label from NAME where key = ?"), key).as(String.class);
    }

    /** Asserts that a build writes, enforces the constraint, and reads its own label, which has a prefix. */
    void assertWorks(GestaClient client, String prefix) {
        String key = UUID.randomUUID().toString();
        client.execute(first, key, new Join(key));
        assertThrows(RejectedException.class, () -> client.execute(first, "duplicate", new Join(key)));
        assertEquals(List.of(prefix + key), client.query(label(key)).rows());
    }
}
