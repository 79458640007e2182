package io.github.gestadb;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.internal.entity.SessionCache;
import io.github.gestadb.internal.entity.Tasks;
import io.github.gestadb.internal.transport.AttemptException;
import io.github.gestadb.internal.transport.Cluster;
import io.github.gestadb.internal.transport.Exchange;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.v1.ExecuteRequest;
import io.github.gestadb.v1.HandlerFrame;
import io.github.gestadb.v1.Hello;
import io.github.gestadb.v1.Invitation;
import io.github.gestadb.v1.ServerFrame;
import io.github.gestadb.v1.Welcome;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Attaches a service to a node, and decides its commands on one thread.
 *
 * <p>The node of this primary attachment may invite the handler to attach to others, so that entities can run on their
 * shard's leader. A secondary attachment ends with its primary, and is not retried: the node repeats its invitation.
 */
final class HandlerWorker extends Worker {
    private static final Logger LOG = LoggerFactory.getLogger(HandlerWorker.class);
    private static final Method<ServerFrame> ATTACH =
            Method.bidirectional("Runtime/Attach", ServerFrame.getDefaultInstance());
    private static final int PROTOCOL = 1;
    private static final int CREDIT = 1024;
    private static final long RESTART_DELAY = SECONDS.toNanos(5);

    /** How often an idle handler checks its deadlines, and whether it has been closed. */
    private static final long POLL_INTERVAL = MILLISECONDS.toNanos(100);

    /** Limits the handshake of a secondary, which neither discovery nor keepalive pings cover. */
    private static final long WELCOME_TIMEOUT = SECONDS.toNanos(30);

    private final Cluster cluster;
    private final EntityService service;
    private final Map<String, Definition<?, ?, ?>> kinds = new LinkedHashMap<>();
    private HandlerFrame hello;
    private final CompletableFuture<Void> accepted = new CompletableFuture<>();
    private volatile boolean onOlderNode;

    private final SessionCache sessions;
    private final Semaphore arrivals = new Semaphore(0);

    /** All attachments that have not ended, including the secondaries of earlier primaries. */
    private final List<Attachment> attachments = new CopyOnWriteArrayList<>();

    /** The secondaries of the current primary, by node ID. */
    private final Map<String, Attachment> secondaries = new HashMap<>();

    HandlerWorker(Cluster cluster, EntityService service, boolean started) {
        super(cluster, "handler " + service.name());
        this.cluster = cluster;
        this.service = service;
        this.sessions = new SessionCache(service.cacheSize());
        var greeting = Hello.newBuilder()
                .setService(service.name())
                .setBuild(service.build())
                .setProcess(service.process())
                .setProtocol(PROTOCOL)
                .setAcceptsInvitations(cluster.discovers())
                .setDescriptors(Definition.descriptors(service.entities()))
                .setStarted(started)
                .setCredit(CREDIT);
        for (Entity<?, ?, ?> entity : service.entities()) {
            Definition<?, ?, ?> kind = Definition.of(entity);
            kinds.put(kind.kind(), kind);
            greeting.addKinds(kind.typedDeclaration());
        }
        this.hello = HandlerFrame.newBuilder().setHello(greeting).build();
    }

    /** Waits until a server has accepted the handler. Otherwise it stops the handler and throws the reason. */
    void awaitAccepted() {
        awaitAccepted(termination());
    }

    /** Also throws the error with which {@code failure} completes in the meantime. */
    void awaitAccepted(CompletableFuture<?> failure) {
        try {
            CompletableFuture.anyOf(accepted, termination(), failure)
                    .get(service.startupTimeout().toNanos(), NANOSECONDS);
            if (!accepted.isDone()) {
                throw Cluster.closedError();
            }
        } catch (ExecutionException e) {
            throw causeOf(e);
        } catch (TimeoutException e) {
            close();
            throw reconnector.timedOut(service.startupTimeout());
        } catch (InterruptedException e) {
            reconnector.stop();
            throw Wire.interrupted();
        }
    }

    static RuntimeException causeOf(ExecutionException error) {
        return error.getCause() instanceof GestaException refusal
                ? refusal
                : new IllegalStateException(error.getCause());
    }

    /** Reports whether a strict command could reach this handler. An older node ignores the declared fields. */
    boolean declaresAllOf(ExecuteRequest command) {
        Definition<?, ?, ?> kind = kinds.get(command.getKind());
        return kind != null
                && !onOlderNode
                && !reconnector.isStopped()
                && kind.readsAllOf(command.getCommand(), command.getPayload());
    }

    @Override
    void connect() throws InterruptedException {
        try {
            while (!reconnector.isStopped()) {
                long delay = servePrimary();
                long due = System.nanoTime() + delay;
                serveUntil(() -> reconnector.isStopped() || System.nanoTime() - due >= 0, delay);
            }
            serveUntil(attachments::isEmpty, POLL_INTERVAL);
        } finally {
            connected = false;
            attachments.forEach(Attachment::close);
        }
    }

    /** Runs one primary attachment, and returns the delay before the next one. */
    private long servePrimary() throws InterruptedException {
        Exchange<ServerFrame> exchange = reconnector.open(ATTACH, hello, "");
        Attachment primary = add(exchange, Long.MAX_VALUE, frame -> observePrimary(exchange, frame));
        serveUntil(primary::hasEnded, POLL_INTERVAL);
        connected = false;
        secondaries.values().forEach(secondary -> secondary.stop("the primary attachment has ended"));
        secondaries.clear();
        AttemptException failure = primary.failure();
        try {
            return failure == null ? reconnector.recordEnd(exchange) : reconnector.recordFailure(exchange, failure);
        } catch (GestaException e) {
            if (mayBeCausedByTypes(e)) {
                LOG.warn("{} was refused, and tries again without declared types: {}", this, e.getMessage());
                hello = untypedHello();
                return 0;
            }
            if (!accepted.isDone()) {
                throw e;
            }
            LOG.error("{} failed, and will attach again", this, e);
            return RESTART_DELAY;
        }
    }

    /** Older nodes ignore the types unless those exceed a limit. A started build must not run without them. */
    private boolean mayBeCausedByTypes(GestaException refusal) {
        boolean tooLarge = refusal.code() == ErrorCode.TOO_LARGE;
        return tooLarge && !hello.getHello().getStarted() && !hello.equals(untypedHello());
    }

    private HandlerFrame untypedHello() {
        var greeting = hello.getHello().toBuilder().clearKinds();
        kinds.values().forEach(kind -> greeting.addKinds(kind.declaration()));
        return HandlerFrame.newBuilder().setHello(greeting).build();
    }

    private void observePrimary(Exchange<ServerFrame> exchange, ServerFrame frame) {
        if (frame.hasWelcome()) {
            Welcome welcome = frame.getWelcome();
            LOG.info("{} attached to node {} as {}", this, welcome.getNodeId(), welcome.getProcess());
            onOlderNode = exchange.header("gesta-routing") == null;
            connected = true;
            reconnector.responded();
            accepted.complete(null);
        }
        if (cluster.discovers() && !reconnector.isStopped()) {
            frame.getInvitationsList().forEach(this::attachSecondary);
        }
    }

    private void attachSecondary(Invitation invitation) {
        secondaries.values().removeIf(Attachment::hasEnded);
        if (secondaries.containsKey(invitation.getNodeId()) || !cluster.mayDial(invitation.getAddress())) {
            return;
        }
        HandlerFrame first = hello.toBuilder().setTicket(invitation.getTicket()).build();
        Exchange<ServerFrame> exchange = Exchange.openAt(cluster, invitation.getAddress(), ATTACH, first);
        secondaries.put(invitation.getNodeId(), add(exchange, WELCOME_TIMEOUT, frame -> {}));
    }

    private Attachment add(Exchange<ServerFrame> exchange, long welcomeTimeout, Consumer<ServerFrame> observer) {
        exchange.onArrival(arrivals::release);
        var tasks = new Tasks(kinds, sessions, hello.getHello().getStarted());
        var attachment = new Attachment(exchange, tasks, welcomeTimeout, observer);
        attachments.add(attachment);
        return attachment;
    }

    /** Serves all attachments until a condition is true, which it checks at least once in each interval. */
    private void serveUntil(BooleanSupplier done, long interval) throws InterruptedException {
        boolean progressed = true;
        while (!done.getAsBoolean()) {
            if (!progressed) {
                var unused = arrivals.tryAcquire(Math.min(interval, POLL_INTERVAL), NANOSECONDS);
            }
            arrivals.drainPermits();
            progressed = stepAll();
        }
    }

    /** Processes at most one frame of each attachment, and reports whether there was any. */
    private boolean stepAll() {
        boolean progressed = false;
        for (Attachment attachment : attachments) {
            if (reconnector.isStopped()) {
                attachment.stop("process is shutting down");
            }
            progressed |= attachment.step();
        }
        attachments.removeIf(Attachment::hasEnded);
        return progressed;
    }
}
