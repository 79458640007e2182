package io.github.gestadb;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.github.gestadb.internal.entity.Tasks;
import io.github.gestadb.internal.transport.AttemptException;
import io.github.gestadb.internal.transport.Exchange;
import io.github.gestadb.v1.Drain;
import io.github.gestadb.v1.Failure;
import io.github.gestadb.v1.Goodbye;
import io.github.gestadb.v1.HandlerFrame;
import io.github.gestadb.v1.Result;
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
    private long maxFrameBytes = Long.MAX_VALUE;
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
            String limit = exchange.header("gesta-max-frame-bytes");
            if (limit != null) { // Older nodes omit it.
                maxFrameBytes = Long.parseLong(limit);
            }
        }
        observer.accept(frame);
        tasks.process(frame, this::sendResults);
        Thread.interrupted(); // A decider that interrupts its own thread must not stop the handler.
        lastActive = System.nanoTime();
        if (frame.hasDrain()) {
            leave();
        }
    }

    /** Sends a frame, in parts if necessary. An oversized one would end the attachment for all entities. */
    private void sendResults(HandlerFrame frame) {
        if (frame.getSerializedSize() <= maxFrameBytes) {
            exchange.send(frame);
            return;
        }
        frame.getResultsList().forEach(result -> exchange.send(frameOf(result)));
        exchange.send(HandlerFrame.newBuilder().setCredit(frame.getCredit()).build());
    }

    /** Returns a frame with one result, or with the failure of its task if that does not fit. */
    private HandlerFrame frameOf(Result result) {
        HandlerFrame frame = HandlerFrame.newBuilder().addResults(result).build();
        if (frame.getSerializedSize() <= maxFrameBytes) {
            return frame;
        }
        String message = "its result of " + frame.getSerializedSize() + " bytes does not fit in a message of "
                + maxFrameBytes + "; reduce the size of the state or the events";
        var cause = Failure.newBuilder().setMessage(message);
        var failed = Result.newBuilder().setTaskId(result.getTaskId()).setFailure(cause);
        return HandlerFrame.newBuilder().addResults(failed).build();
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
