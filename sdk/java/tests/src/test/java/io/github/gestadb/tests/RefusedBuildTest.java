package io.github.gestadb.tests;

import static io.github.gestadb.tests.Launcher.assertRefused;
import static io.github.gestadb.tests.Launcher.inBackground;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.GestaClient;
import io.github.gestadb.Verdict;
import io.github.gestadb.Worker;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import io.github.gestadb.v1.ApplyResourcesResponse;
import io.github.gestadb.v1.ServerFrame;
import io.github.gestadb.v1.Welcome;
import io.grpc.Status;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** Checks when the starter applies its resources in an application without {@code @EnableGesta}. */
@ExtendWith(GestaExtension.class)
@Timeout(300)
class RefusedBuildTest {
    private static final String VIEW = "{kind: view, name: NAME, topic: NAME, columns: {label: data.email}}";

    @Test
    void appliesNothingForABuildThatIsRefused(GestaNode node, GestaClient gesta) {
        Members members = running(gesta, "refused");
        String view = members.named(VIEW
                + "\n---\n{kind: schema, name: NAME, topic: NAME, type: Other, versions: {0: {json: {type: object}}}}");
        var unreadable = Launcher.context(node.address(), members.renamed(), view, Map.of());
        var otherService =
                Launcher.context(node.address(), members.first, view, Map.of("gesta.handler.service", "other"));
        var withConsumer = Launcher.context(node.address(), members.renamed(), view, Map.of());
        withConsumer.registerBean(
                Worker.class,
                () -> withConsumer.getBean(GestaClient.class).subscribe("any", 1, event -> Verdict.ack()));
        for (var app : List.of(unreadable, otherService, withConsumer)) {
            assertEquals("refused", assertRefused(app::refresh).details().get("kind"));
            assertEquals("created", gesta.plan(view).get(0).action());
        }
    }

    @Test
    void appliesASchemaThatMakesTheEventsReadable(GestaNode node, GestaClient gesta) {
        Members members = running(gesta, "migrated");
        String schema = "{kind: schema, name: renamed, topic: migrated, type: Renamed, aliases: [Joined],"
                + " versions: {0: {json: {type: object}}, 1: {json: {type: object}, migrate: {}}}}";
        try (var app = Launcher.context(node.address(), members.renamed(), schema, Map.of())) {
            app.refresh();
        }
    }

    @Test
    void appliesIfTheServerAdmitsTheBuildAfterAll() {
        try (var node = GestaNode.start("--refold");
                var gesta = node.newClient()) {
            Members members = running(gesta, "refolded");
            try (var app = Launcher.context(node.address(), members.renamed(), members.named(VIEW), Map.of())) {
                app.refresh();
                assertEquals("unchanged", gesta.plan(members.named(VIEW)).get(0).action());
            }
        }
    }

    @Test
    void needsNoPermissionForTheCheck() throws Exception {
        try (var node = new FakeNode();
                var app = Launcher.context(node.address(), new Members("denied").first, VIEW, Map.of())) {
            node.handle("Handlers/CheckBuild", rpc -> rpc.end(Status.PERMISSION_DENIED));
            var applies = node.collect("Resources/ApplyResources");
            node.answer(
                    "Runtime/Attach",
                    ServerFrame.newBuilder()
                            .setWelcome(Welcome.getDefaultInstance())
                            .build());
            var starting = inBackground(Executors.callable(app::refresh, true));
            applies.take().finish(ApplyResourcesResponse.getDefaultInstance());
            assertTrue(starting.get());
        }
    }

    private static Members running(GestaClient gesta, String name) {
        var members = new Members(name);
        gesta.serve(name, members.first);
        gesta.execute(members.first, "ann", new Members.Join("ann"));
        return members;
    }
}
