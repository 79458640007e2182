package io.github.gestadb;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.github.gestadb.internal.entity.Tasks;
import io.github.gestadb.internal.transport.AttemptException;
import io.github.gestadb.internal.transport.Exchange;
import io.github.gestadb.v1.Drain;
import io.github.gestadb.v1.Goodbye;
import io.github.gestadb.v1.HandlerFrame;
import io.github.gestadb.v1.ServerFrame;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A handler's stream to one node. It never waits for the node, so one thread can serve several. */
final class Attachment {
    /** How long a draining handler waits for further tasks if the server does not confirm the end. */
    private static final long QUIET_PERIOD = MILLISECONDS.toNanos(500);

    private enum Phase {
        CONNECTING,
        SERVING,
        DRAINING,
        LEAVING,
        ENDED
    }

    private final Exchange<ServerFrame> exchange;
    private final Tasks tasks;
    private final long welcomeTimeout;
    private final Consumer<ServerFrame> observer;
    private Phase phase = Phase.CONNECTING;
    private long phaseBegan = System.nanoTime();
    private long lastActive = phaseBegan;
    private @Nullable String stopReason;
    private @Nullable AttemptException failure;

    /** Creates an attachment that passes each frame to {@code observer} before it executes the frame's tasks. */
    Attachment(Exchange<ServerFrame> exchange, Tasks tasks, long welcomeTimeout, Consumer<ServerFrame> observer) {
        this.exchange = exchange;
        this.tasks = tasks;
        this.welcomeTimeout = welcomeTimeout;
        this.observer = observer;
    }

    /** Processes the next frame, and reports whether there was one. */
    boolean step() {
        try {
            ServerFrame frame = exchange.pollNow();
            if (frame != null && phase != Phase.LEAVING) {
                process(frame);
            }
            advance();
            return frame != null;
        } catch (AttemptException e) {
            failure = e;
            close();
            return false;
        }
    }

    private void process(ServerFrame frame) {
        if (frame.hasWelcome()) {
            enter(Phase.SERVING);
        }
        observer.accept(frame);
        tasks.process(frame, exchange::send);
        Thread.interrupted(); // A decider that interrupts its own thread must not stop the handler.
        lastActive = System.nanoTime();
        if (frame.hasDrain()) {
            leave();
        }
    }

    private void advance() {
        long now = System.nanoTime();
        long elapsed = now - phaseBegan;
        boolean abandoned = phase == Phase.CONNECTING && (stopReason != null || elapsed > welcomeTimeout);
        boolean unconfirmed = phase == Phase.LEAVING && elapsed > Worker.GOODBYE_TIMEOUT;
        boolean quiet = tasks.isIdle() && now - lastActive > QUIET_PERIOD;
        if (exchange.hasEnded() || abandoned || unconfirmed) {
            close();
        } else if (phase == Phase.SERVING && stopReason != null) {
            var drain = Drain.newBuilder().setReason(stopReason);
            exchange.send(HandlerFrame.newBuilder().setDrain(drain).build());
            enter(Phase.DRAINING);
        } else if (phase == Phase.DRAINING && (quiet || elapsed > Worker.DRAIN_TIMEOUT)) {
            leave();
        }
    }

    private void leave() {
        var goodbye = Goodbye.newBuilder().setReason("drained");
        exchange.send(HandlerFrame.newBuilder().setGoodbye(goodbye).build());
        exchange.halfClose();
        enter(Phase.LEAVING);
    }

    private void enter(Phase next) {
        phase = next;
        phaseBegan = System.nanoTime();
        lastActive = phaseBegan;
    }

    /** Makes the following steps end the attachment gracefully. A node counts a broken stream as a crash. */
    void stop(String reason) {
        stopReason = reason;
    }

    /** Ends the attachment at once. */
    void close() {
        exchange.close();
        if (phase != Phase.CONNECTING) {
            tasks.dropSessions();
        }
        enter(Phase.ENDED);
    }

    boolean hasEnded() {
        return phase == Phase.ENDED;
    }

    /** Returns the error that has ended the attachment, if any. */
    @Nullable
    AttemptException failure() {
        return failure;
    }
}
