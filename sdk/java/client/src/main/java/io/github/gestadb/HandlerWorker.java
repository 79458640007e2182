package io.github.gestadb;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.github.gestadb.internal.data.ProtobufCodec;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.internal.entity.Tasks;
import io.github.gestadb.internal.transport.AttemptException;
import io.github.gestadb.internal.transport.Cluster;
import io.github.gestadb.internal.transport.Exchange;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.v1.Drain;
import io.github.gestadb.v1.ExecuteRequest;
import io.github.gestadb.v1.Goodbye;
import io.github.gestadb.v1.HandlerFrame;
import io.github.gestadb.v1.Hello;
import io.github.gestadb.v1.ServerFrame;
import io.github.gestadb.v1.Welcome;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Attaches a service to a node, and decides its commands on one thread. */
final class HandlerWorker extends Worker {
    private static final Logger LOG = LoggerFactory.getLogger(HandlerWorker.class);
    private static final Method<ServerFrame> ATTACH =
            Method.bidirectional("Runtime/Attach", ServerFrame.getDefaultInstance());
    private static final int PROTOCOL = 1;
    private static final int CREDIT = 1024;
    private static final long RESTART_DELAY = SECONDS.toNanos(5);

    /** How long a draining handler waits for further tasks if the server does not confirm the end. */
    private static final long QUIET_PERIOD = MILLISECONDS.toNanos(500);

    private final EntityService service;
    private final Map<String, Definition<?, ?, ?>> kinds = new LinkedHashMap<>();
    private final HandlerFrame hello;
    private final CompletableFuture<Void> accepted = new CompletableFuture<>();
    private volatile boolean onOlderNode;

    HandlerWorker(Cluster cluster, EntityService service) {
        super(cluster, "handler " + service.name());
        this.service = service;
        var greeting = Hello.newBuilder()
                .setService(service.name())
                .setBuild(service.build())
                .setProcess(service.process())
                .setProtocol(PROTOCOL)
                .setCredit(CREDIT);
        List<Class<?>> messages = new ArrayList<>();
        for (Entity<?, ?, ?> entity : service.entities()) {
            Definition<?, ?, ?> kind = Definition.of(entity);
            kinds.put(kind.kind(), kind);
            greeting.addKinds(kind.declaration());
            messages.addAll(kind.messages());
        }
        greeting.setDescriptors(ProtobufCodec.descriptors(messages));
        this.hello = HandlerFrame.newBuilder().setHello(greeting).build();
    }

    /** Waits until a server has accepted the handler. Otherwise it stops the handler and throws the reason. */
    void awaitAccepted() {
        try {
            CompletableFuture.anyOf(accepted, termination())
                    .get(service.startupTimeout().toNanos(), NANOSECONDS);
            if (!accepted.isDone()) {
                throw Cluster.closedError();
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof GestaException refusal ? refusal : new IllegalStateException(e.getCause());
        } catch (TimeoutException e) {
            close();
            throw reconnector.timedOut(service.startupTimeout());
        } catch (InterruptedException e) {
            reconnector.stop();
            throw Wire.interrupted();
        }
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
            attach();
        } catch (GestaException e) {
            if (!accepted.isDone()) {
                throw e;
            }
            LOG.error("{} failed, and will attach again", this, e);
            reconnector.pause(RESTART_DELAY);
        }
    }

    private void attach() throws InterruptedException {
        Exchange<ServerFrame> exchange = reconnector.open(ATTACH, hello, "");
        try (exchange) {
            serve(exchange);
        } catch (AttemptException e) {
            reconnector.failed(exchange, e);
            return;
        }
        reconnector.ended(exchange);
    }

    private void serve(Exchange<ServerFrame> exchange) throws AttemptException, InterruptedException {
        var tasks = new Tasks(kinds, service.cacheSize());
        try {
            boolean drained = false;
            while (!drained && !exchange.hasEnded() && !reconnector.isStopped()) {
                ServerFrame frame = process(exchange, tasks);
                drained = frame != null && frame.hasDrain();
            }
            if (connected && !exchange.hasEnded()) {
                if (!drained) {
                    drain(exchange, tasks);
                }
                exchange.send(HandlerFrame.newBuilder()
                        .setGoodbye(Goodbye.newBuilder().setReason("drained"))
                        .build());
                exchange.finish(GOODBYE_TIMEOUT);
            }
        } finally {
            connected = false;
        }
    }

    private void drain(Exchange<ServerFrame> exchange, Tasks tasks) throws AttemptException, InterruptedException {
        exchange.send(HandlerFrame.newBuilder()
                .setDrain(Drain.newBuilder().setReason("process is shutting down"))
                .build());
        long began = System.nanoTime();
        long lastFrame = began;
        while (!exchange.hasEnded() && System.nanoTime() - began < DRAIN_TIMEOUT) {
            ServerFrame frame = process(exchange, tasks);
            if (frame != null) {
                lastFrame = System.nanoTime();
            }
            boolean quiet = tasks.isIdle() && System.nanoTime() - lastFrame > QUIET_PERIOD;
            if (quiet || (frame != null && frame.hasDrain())) {
                return;
            }
        }
    }

    private @Nullable ServerFrame process(Exchange<ServerFrame> exchange, Tasks tasks)
            throws AttemptException, InterruptedException {
        ServerFrame frame = exchange.poll();
        if (frame == null) {
            return null;
        }
        if (frame.hasWelcome()) {
            Welcome welcome = frame.getWelcome();
            LOG.info("{} attached to node {} as {}", this, welcome.getNodeId(), welcome.getProcess());
            onOlderNode = !exchange.hasHeader("gesta-routing");
            connected = true;
            reconnector.responded();
            accepted.complete(null);
        }
        tasks.process(frame, exchange::send);
        Thread.interrupted(); // A decider that interrupts its own thread must not stop the handler.
        return frame;
    }
}
