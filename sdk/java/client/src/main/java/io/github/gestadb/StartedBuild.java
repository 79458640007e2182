package io.github.gestadb;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.transport.AttemptException;
import io.github.gestadb.internal.transport.Cluster;
import io.github.gestadb.internal.transport.Exchange;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.internal.transport.Reconnector;
import io.github.gestadb.v1.BuildDeclaration;
import io.github.gestadb.v1.StartBuildRequest;
import io.github.gestadb.v1.StartBuildResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The StartBuild call of a started client. It stays open for the client's life, because that keeps the build's tables.
 * Until the build is ready, an error fails the start. Afterwards, the call is repeated without limit.
 */
final class StartedBuild {
    private static final Logger LOG = LoggerFactory.getLogger(StartedBuild.class);
    private static final Method<StartBuildResponse> START =
            Method.of("Builds/StartBuild", StartBuildResponse.getDefaultInstance());
    private static final long RESTART_DELAY = SECONDS.toNanos(5);

    final Startup startup;
    private final BuildDeclaration declaration;
    private final String name;
    private final Reconnector reconnector;
    private final WarningLog warnings = new WarningLog(LOG);
    private final long began = System.nanoTime();

    private final CompletableFuture<Void> applied = new CompletableFuture<>();
    private final CompletableFuture<Void> ready = new CompletableFuture<>();
    private volatile String tables = "";
    private volatile boolean rehearsal;
    private volatile Optional<Worker> handler = Optional.empty();

    // Confined to the call's thread.
    private long lastConnected = began;
    private String waitingFor = "";

    StartedBuild(Cluster cluster, Startup startup, BuildDeclaration declaration) {
        this.startup = startup;
        this.declaration = declaration;
        this.name = "service " + startup.service;
        this.reconnector = new Reconnector(cluster, name, true);
    }

    /** Returns the state version of a kind, if the build has that kind. */
    OptionalInt stateVersion(String kind) {
        return declaration.getKindsList().stream()
                .filter(declared -> declared.getName().equals(kind))
                .mapToInt(declared -> declared.getState().getVersion())
                .findFirst();
    }

    /** Applies, attaches and waits. If it throws, the caller must close the client. */
    void start(Function<EntityService, HandlerWorker> attach) {
        var thread = new Thread(this::run, "gesta-start-" + startup.service);
        thread.setDaemon(true);
        thread.start();
        await(applied);
        startup.served(welcomeTimeout()).map(attach).ifPresent(this::awaitAccepted);
        await(ready);
    }

    private Duration welcomeTimeout() {
        return Duration.ofNanos(Math.max(1, Math.min(remaining(), startup.connectTimeout.toNanos())));
    }

    private long remaining() {
        return startup.timeout
                .map(limit -> limit.toNanos() - (System.nanoTime() - began))
                .orElse(Long.MAX_VALUE);
    }

    private void awaitAccepted(HandlerWorker attached) {
        handler = Optional.of(attached);
        if (rehearsal) {
            await(CompletableFuture.anyOf(ready, attached.termination()));
        } else {
            attached.awaitAccepted(ready.thenCompose(done -> attached.termination()));
        }
    }

    /** Waits without a timeout, which is also how Spring recognizes a startup that it must interrupt at shutdown. */
    private static void await(CompletableFuture<?> step) {
        try {
            step.get();
        } catch (ExecutionException e) {
            throw HandlerWorker.causeOf(e);
        } catch (InterruptedException e) {
            throw Wire.interrupted();
        }
    }

    /** Returns the value that selects the build's own tables in a query. */
    String tables() {
        return tables;
    }

    Optional<Worker> handler() {
        return handler;
    }

    void stop() {
        reconnector.stop();
    }

    private void run() {
        try {
            while (!reconnector.isStopped()) {
                reconnector.pause(attempt());
            }
        } catch (Throwable e) {
            if (ready.isDone()) {
                LOG.error("{} no longer keeps its tables; restart the process", name, e);
            }
            applied.completeExceptionally(e);
            ready.completeExceptionally(e);
        }
    }

    /** Makes one call, and returns the delay before the next one. */
    private long attempt() throws InterruptedException {
        try {
            return call();
        } catch (GestaException e) {
            if (!ready.isDone()) {
                throw e;
            }
            if (!reconnector.isStopped()) {
                LOG.error("{} cannot keep its tables, and will try again", name, e);
            }
            return RESTART_DELAY;
        }
    }

    private long call() throws InterruptedException {
        checkTimeouts();
        var request = StartBuildRequest.newBuilder().setDeclaration(declaration);
        if (ready.isDone()) {
            request.setResumed(tables);
        }
        Exchange<StartBuildResponse> exchange = reconnector.open(START, request.build(), "");
        try (exchange) {
            receive(exchange);
            return reconnector.recordEnd(exchange);
        } catch (AttemptException e) {
            return reconnector.recordFailure(
                    exchange, e.ifUnimplemented("start needs release 0.6 or later; upgrade the cluster"));
        }
    }

    private void receive(Exchange<StartBuildResponse> exchange) throws AttemptException, InterruptedException {
        boolean connected = false;
        while (!exchange.hasEnded() && !reconnector.isStopped()) {
            StartBuildResponse response = exchange.poll();
            if (response != null) {
                connected = true;
                reconnector.responded();
                observe(response);
            }
            if (connected) {
                lastConnected = System.nanoTime();
            }
            checkTimeouts();
        }
    }

    private void observe(StartBuildResponse response) {
        if (!response.getTables().isEmpty()) {
            tables = response.getTables();
        }
        if (response.getRehearsal()) {
            rehearsal = true;
        }
        // As its own subject, a warning is not mistaken for one about another version.
        response.getWarningsList().forEach(warning -> warnings.report(warning, List.of(warning), List.of()));
        if (!response.getWaitingFor().isEmpty()) {
            waitingFor = response.getWaitingFor();
            warnings.reportProgress(name + " is waiting for " + waitingFor);
            return; // progress can precede the apply
        }
        applied.complete(null);
        if (response.getReady()) {
            ready.complete(null);
        }
    }

    private void checkTimeouts() {
        if (ready.isDone() || rehearsal) {
            return;
        }
        if (System.nanoTime() - lastConnected > startup.connectTimeout.toNanos()) {
            throw reconnector.timedOut(startup.connectTimeout);
        }
        if (remaining() <= 0) {
            Duration limit = startup.timeout.orElseThrow();
            String message =
                    name + " was not ready within " + limit.toMillis() + " ms; it was waiting for " + waitingFor;
            throw waitingFor.isEmpty()
                    ? reconnector.timedOut(limit)
                    : new GestaException(ErrorCode.UNAVAILABLE, message, Map.of("reason", "timeout"));
        }
    }
}
