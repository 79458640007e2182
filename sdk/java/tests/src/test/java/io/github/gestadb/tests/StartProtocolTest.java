package io.github.gestadb.tests;

import static io.github.gestadb.tests.Launcher.assertRefused;
import static io.github.gestadb.tests.Launcher.inBackground;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.EntityCommand;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Startup;
import io.github.gestadb.v1.HandlerFrame;
import io.github.gestadb.v1.Hello;
import io.github.gestadb.v1.ListConstraintsResponse;
import io.github.gestadb.v1.ListTablesRequest;
import io.github.gestadb.v1.ServerFrame;
import io.github.gestadb.v1.StartBuildRequest;
import io.github.gestadb.v1.StartBuildResponse;
import io.github.gestadb.v1.TransactRequest;
import io.github.gestadb.v1.TransactResponse;
import io.github.gestadb.v1.Welcome;
import io.grpc.Metadata;
import io.grpc.Status;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks what a start sends, and how it handles each response and failure. */
@Timeout(300)
class StartProtocolTest {
    private static final StartBuildResponse APPLIED =
            StartBuildResponse.newBuilder().setTables("own").build();
    private static final StartBuildResponse READY =
            StartBuildResponse.newBuilder().setReady(true).build();
    private static final ServerFrame WELCOME =
            ServerFrame.newBuilder().setWelcome(Welcome.getDefaultInstance()).build();

    private final Members app = new Members("members");
    private final FakeNode node;
    private final BlockingQueue<FakeNode.Rpc> starts;
    private final BlockingQueue<FakeNode.Rpc> attachments;

    StartProtocolTest() throws IOException {
        node = new FakeNode();
        starts = node.collect("Builds/StartBuild");
        attachments = node.collect("Runtime/Attach");
    }

    @AfterEach
    void close() {
        node.close();
    }

    @ParameterizedTest
    @EnumSource
    void resumesOnlyAfterItIsReady(Launcher launcher) throws Exception {
        var starting = start(launcher, false);
        starts.take().end(Status.UNAVAILABLE);
        starts.take().finish(APPLIED);
        var call = starts.take();
        StartBuildRequest request = call.next(StartBuildRequest.parser());
        assertFalse(request.hasResumed() || request.getDeclaration().getServes() || starting.isDone());
        call.finish(READY);
        var resumed = starts.take();
        try (var running = starting.get()) {
            assertEquals(request.toBuilder().setResumed("own").build(), resumed.next(StartBuildRequest.parser()));
            var lists = node.collect("Queries/ListTables");
            var _ = running.client().async().tables();
            assertEquals("own", lists.take().next(ListTablesRequest.parser()).getTables());
        }
        resumed.canceled.await();
        assertTrue(attachments.isEmpty(), "a web tier has attached");
    }

    @ParameterizedTest
    @EnumSource
    void failsIfItsHandlerIsRefused(Launcher launcher) throws Exception {
        var starting = start(launcher, true);
        var call = starts.take();
        call.send(READY);
        var attachment = attachments.take();
        Hello hello = hello(attachment);
        assertTrue(hello.getStarted());
        assertEquals(call.next(StartBuildRequest.parser()).getDeclaration().getKindsList(), hello.getKindsList());
        attachment.end(Status.PERMISSION_DENIED);
        assertEquals(ErrorCode.FORBIDDEN, assertRefused(starting::get).code());
        call.canceled.await();
    }

    @ParameterizedTest
    @EnumSource
    void detachesIfTheWaitFails(Launcher launcher) throws Exception {
        var starting = start(launcher, true);
        var call = starts.take();
        call.send(APPLIED);
        var attachment = attachments.take();
        call.end(Status.PERMISSION_DENIED);
        assertEquals(ErrorCode.FORBIDDEN, assertRefused(starting::get).code());
        attachment.canceled.await();
    }

    @ParameterizedTest
    @EnumSource
    void sendsItsResourcesToARehearsal(Launcher launcher) throws Exception {
        var starting = start(launcher, true);
        var call = starts.take();
        var file = call.next(StartBuildRequest.parser()).getDeclaration().getFiles(0);
        assertEquals(app.resources("email"), file.getText().toStringUtf8());
        call.send(StartBuildResponse.newBuilder().setRehearsal(true).build());
        attachments.take().finish(WELCOME);
        var again = attachments.take();
        assertTrue(starting.cancel(true), "the start has returned");
        again.canceled.await();
        call.canceled.await();
    }

    /** Release 0.6 rejects the version in a transaction, but accepts strict. */
    @Test
    void repeatsATransactionWithoutOnlyItsStateVersions() throws Exception {
        var transactions = node.collect("Entities/Transact");
        node.handle("Entities/ExecuteStream", FakeNode.Rpc::accept);
        var starting = start(Launcher.PLAIN, true);
        starts.take().send(READY);
        var attachment = attachments.take();
        var routing = new Metadata();
        routing.put(FakeNode.header("gesta-routing"), "fields");
        attachment.accept(routing);
        attachment.send(WELCOME);
        try (var running = starting.get()) {
            List<EntityCommand<?>> commands = List.of(app.first.command("ann", new Members.Join("a")));
            var result = running.client().async().transact("first", commands);
            var rejected = transactions.take();
            var request = rejected.next(TransactRequest.parser()).toBuilder();
            assertEquals(1, request.getCommands(0).getStateVersion());
            assertTrue(request.getCommands(0).getStrict(), "the command is not strict");
            rejected.rejectField();
            request.getCommandsBuilder(0).clearStateVersion();
            var repeated = transactions.take();
            assertEquals(request.build(), repeated.next(TransactRequest.parser()));
            repeated.finish(TransactResponse.getDefaultInstance());
            result.get();
            attachment.end(Status.UNAVAILABLE);
        }
    }

    @Test
    void timesOutWithoutAResponse() {
        Startup startup = Startup.of("silent");
        Duration limit = Duration.ofMillis(1);
        for (Startup limited : List.of(startup.withTimeout(limit), startup.withConnectTimeout(limit))) {
            assertEquals(
                    ErrorCode.UNAVAILABLE,
                    assertRefused(() -> node.client().start(limited)).code());
        }
    }

    @Test
    void asksToUpgradeAnOlderServer() {
        node.handle("Builds/StartBuild", rpc -> rpc.end(Status.UNIMPLEMENTED));
        GestaException error = assertRefused(start(Launcher.PLAIN, true)::get);
        assertEquals(ErrorCode.UNSUPPORTED, error.code());
        assertTrue(error.getMessage().contains("upgrade"), error.getMessage());
    }

    @Test
    void servesWithoutTypesThatAreTooLarge() throws Exception {
        try (GestaClient client = node.client().build()) {
            var serving = inBackground(() -> client.serve("old", app.first));
            var refused = attachments.take();
            Hello typed = hello(refused);
            assertFalse(typed.getStarted()
                    || typed.getKinds(0).getState().getSchema().isEmpty());
            refused.end(Status.RESOURCE_EXHAUSTED.withDescription("received message larger than max"));
            var accepted = attachments.take();
            assertFalse(hello(accepted).toString().contains("schema"));
            accepted.finish(WELCOME);
            serving.get();
        }
    }

    @Test
    void returnsTheWarningsOfAConstraint() {
        var response = ListConstraintsResponse.newBuilder();
        response.addConstraintsBuilder().addWarnings("a build lacks state.email");
        node.answer("Constraints/ListConstraints", response.build());
        try (GestaClient client = node.client().build()) {
            assertEquals(
                    List.of("a build lacks state.email"),
                    client.constraint("email").warnings());
        }
    }

    private Future<Launcher.Running> start(Launcher launcher, boolean serves) {
        return inBackground(() -> launcher.start(node.address(), app.first, app.resources("email"), serves));
    }

    private static Hello hello(FakeNode.Rpc attachment) throws Exception {
        return attachment.next(HandlerFrame.parser()).getHello();
    }
}
