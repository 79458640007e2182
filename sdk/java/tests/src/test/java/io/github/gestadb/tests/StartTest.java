package io.github.gestadb.tests;

import static io.github.gestadb.tests.Launcher.assertRefused;
import static io.github.gestadb.tests.Launcher.inBackground;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.EntityCommand;
import io.github.gestadb.GestaClient;
import io.github.gestadb.Point;
import io.github.gestadb.Query;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Starts builds on a real node while another one runs, which must never fail. */
@ExtendWith(GestaExtension.class)
@ParameterizedClass
@EnumSource(Launcher.class)
@Timeout(300)
class StartTest {
    private static final AtomicInteger APPLICATIONS = new AtomicInteger();
    private static GestaNode node;

    private final Launcher launcher;
    private final Members app = new Members("members" + APPLICATIONS.incrementAndGet());
    private Launcher.Running first;

    StartTest(Launcher launcher) {
        this.launcher = launcher;
    }

    @BeforeAll
    static void useNode(GestaNode shared) {
        node = shared;
    }

    @BeforeEach
    void startTheFirstBuild() {
        first = start(app.first, "email");
        app.assertWorks(first.client(), "");
    }

    @AfterEach
    void checkTheFirstBuild() {
        try (var running = first) {
            app.assertWorks(running.client(), "");
        }
    }

    @Test
    void queriesItsOwnTablesInEveryWay() throws Exception {
        try (var second = start(app.second, "handle");
                var web = launcher.start(node.address(), app.second, app.resources("handle"), false)) {
            String position = first.client()
                    .execute(app.first, "ann", new Members.Join("ann"))
                    .position();
            assertLabel(first.client(), position, "ann");
            assertLabel(second.client(), position, "@ann");
            assertLabel(web.client().withTimeout(Duration.ofMinutes(2)), position, "@ann");
        }
    }

    private void assertLabel(GestaClient client, String position, String label) throws Exception {
        Query<String> query = app.label("ann");
        for (int i = 0; i < 10; i++) { // A repeated statement is batched.
            assertEquals(List.of(label), client.query(query).rows());
        }
        assertEquals(List.of(label), client.async().query(query).get().rows());
        assertEquals(
                List.of(label), client.query(query.at(Point.position(position))).rows());
        try (var rows = client.stream(query);
                var results = client.watch(query)) {
            assertEquals(List.of(label), rows.toList());
            assertEquals(List.of(label), results.findFirst().orElseThrow().rows());
        }
    }

    @Test
    void commandsPreferTheBuildOfTheirClient() {
        var replying = Entity.builder(app.name, Members.Second.class, Members.Join.class, Members.Joined.class)
                .initial(() -> new Members.Second("", ""))
                .stateVersion(2)
                .decide((state, join, context) ->
                        Decision.<Members.Joined>accept().withReply("second"))
                .fold((state, joined) -> new Members.Second(joined.email(), ""))
                .build();
        try (var second = start(replying, "handle")) {
            for (int i = 0; i < 8; i++) {
                var join = new Members.Join("member" + i);
                var typed = app.first.command("a" + i, join);
                assertEquals(1, first.client().execute(typed).events());
                var untyped = EntityCommand.of(app.name, "a" + i, "Join", join);
                assertEquals(0, second.client().execute(untyped).events());
                assertEquals(1, first.client().transact(typed).outcomes().get(0).events());
                assertEquals(
                        0, second.client().transact(untyped).outcomes().get(0).events());
            }
        }
    }

    @Test
    void failsAMistakenStatement() {
        var query = Query.sql("select ? + 'ten'", BigDecimal.TEN);
        var error = assertRefused(() -> first.client().query(query));
        assertEquals("non_numeric_operand", error.details().get("reason"));
        try (GestaClient old = node.newClient()) {
            assertEquals(List.of("non_numeric_operand"), old.query(query).warningCodes());
        }
    }

    @Test
    void changesNothingIfItIsRefused() throws Exception {
        String before = resources();
        assertRefused(() -> start(app.secondWithVersion(1), "handle"));
        assertRefused(() -> start(app.second, "missing"));
        assertRefused(() -> start(app.second, "handle +"));
        assertRefused(() -> start(app.renamed(), "handle"));
        assertEquals(before, resources());
    }

    @Test
    void racesOtherStarts() throws Exception {
        var second = inBackground(() -> start(app.second, "handle"));
        var replica = inBackground(() -> start(app.second, "handle"));
        var restart = inBackground(() -> start(app.first, "email"));
        while (!second.isDone() || !replica.isDone() || !restart.isDone()) {
            app.assertWorks(first.client(), "");
        }
        try (var a = second.get();
                var b = replica.get();
                var c = restart.get()) {
            app.assertWorks(a.client(), "@");
            app.assertWorks(b.client(), "@");
            app.assertWorks(c.client(), "");
        }
    }

    @Test
    void survivesAKillAtEachStep() throws Exception {
        for (Relay.Step step : Relay.Step.values()) {
            try (var relay = new Relay(node.address(), step)) {
                var killed =
                        inBackground(() -> launcher.start(relay.address(), app.second, app.resources("handle"), true));
                relay.reached.await();
                killed.cancel(true);
            }
            app.assertWorks(first.client(), "");
        }
        try (var second = start(app.second, "handle")) {
            app.assertWorks(second.client(), "@");
        }
    }

    private Launcher.Running start(Entity<?, ?, ?> entity, String field) {
        return launcher.start(node.address(), entity, app.resources(field), true);
    }

    private static String resources() throws IOException {
        try (var body = node.url().resolve("/v1/resources").toURL().openStream()) {
            return new String(body.readAllBytes(), UTF_8);
        }
    }
}
