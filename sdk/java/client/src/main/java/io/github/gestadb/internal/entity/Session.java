package io.github.gestadb.internal.entity;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.github.gestadb.CommandContext;
import io.github.gestadb.Decision;
import io.github.gestadb.internal.data.Checkpoint;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.data.Types;
import io.github.gestadb.internal.data.Warnings;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Acceptance;
import io.github.gestadb.v1.Command;
import io.github.gestadb.v1.EntityState;
import io.github.gestadb.v1.Event;
import io.github.gestadb.v1.Failure;
import io.github.gestadb.v1.Retry;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The state of one entity in a handler. If a method throws, the session must be discarded. */
public final class Session<S, C, E> {
    private static final int MAX_TEXT_BYTES = 4 << 10;
    private static final int MAX_CODE_BYTES = 256;

    /** A checkpoint with fewer values costs little in comparison with its command. */
    private static final int LARGE_STATE = 1000;

    /** Loading an entity costs about as much as this many checkpoints. */
    private static final int CHECKPOINTS_PER_LOAD = 100;

    /** The snapshots that the server has requested in one task. */
    public static final class Snapshots {
        private final long dueAt;
        private final boolean everyEvent;
        private long budgetBytes = 4 << 20; // The server computes the states that do not fit.
        private boolean taken;

        public Snapshots(long dueAt, boolean everyEvent) {
            this.dueAt = dueAt;
            this.everyEvent = everyEvent;
        }

        private boolean wantsEach() {
            return everyEvent && budgetBytes > 0;
        }
    }

    final long id;

    private final Definition<S, C, E> kind;
    private final String key;
    private final boolean started;
    private S state;
    private long revision;
    private boolean hasNewEvents;
    private boolean verified;
    private boolean discardedData;
    private boolean stale;
    private boolean skipsCheckpoints;
    private int checkpointSize;
    private long consecutiveWrites;
    private long snapshotRevision;

    public Session(Definition<S, C, E> kind, String key, long id, @Nullable EntityState snapshot, boolean started) {
        this.kind = kind;
        this.key = key;
        this.id = id;
        this.started = started;
        this.state = snapshot == null ? kind.initial() : kind.decodeState(snapshot, started);
        this.revision = snapshot == null ? 0 : snapshot.getRevision();
        this.snapshotRevision = revision;
    }

    public S state() {
        return state;
    }

    long revision() {
        return revision;
    }

    public void replay(Event event, long eventRevision) {
        if (eventRevision <= revision) {
            return;
        }
        if (event.getType().equals(Wire.TOMBSTONE)) {
            state = kind.initial();
        } else {
            kind.decodeEvent(event).ifPresent(decoded -> state = kind.fold(state, decoded));
        }
        revision = eventRevision;
    }

    /** Encodes the state. An incomplete one is marked only if the server would load the entity from it. */
    public EntityState encode(boolean reusable) {
        EntityState encoded = hasNewEvents
                ? kind.encodeState(state, revision, started)
                : kind.encodeExistingState(state, revision, started);
        verified = hasNewEvents;
        String unmarked = kind.declaration().getState().getName();
        return reusable ? encoded : encoded.toBuilder().setType(unmarked).build();
    }

    /**
     * Chooses whether the next task takes checkpoints. Only a command without events needs one, so for a large state
     * that rarely has such commands, it is cheaper to reload the entity and repeat their tasks. A new session takes
     * checkpoints again. A class with a hashCode always needs them, since a change also fails an accepted command.
     */
    void beginTask() {
        skipsCheckpoints = checkpointSize >= LARGE_STATE
                && consecutiveWrites >= CHECKPOINTS_PER_LOAD
                && revision - snapshotRevision <= checkpointSize // bounds the events that a load replays
                && !Types.overrides(state.getClass(), "hashCode");
    }

    /** Reports whether the last command needed a checkpoint that was skipped. */
    boolean mustRepeatTask() {
        return skipsCheckpoints && consecutiveWrites == 0;
    }

    /** Decides a command and folds its events. {@code failures} receives an exception that fails only the command. */
    public io.github.gestadb.v1.Decision execute(Command command, Snapshots snapshots, Consumer<Throwable> failures) {
        var result = io.github.gestadb.v1.Decision.newBuilder();
        List<E> events = List.of();
        Checkpoint checkpoint = skipsCheckpoints ? null : Checkpoint.of(state);
        if (checkpoint != null) {
            checkpointSize = checkpoint.size();
        }
        try {
            events = decide(command, result);
        } catch (Throwable e) { // includes a StackOverflowError, and checked exceptions in Kotlin
            failures.accept(e);
            result.setFailure(failure(e));
        }
        consecutiveWrites = events.isEmpty() ? 0 : consecutiveWrites + 1;
        if (checkpoint != null && checkpoint.changed()) {
            handleChange(checkpoint, command.getName(), result.hasAcceptance(), !events.isEmpty());
        }
        if (result.hasAcceptance()) {
            fold(events, result.getAcceptanceBuilder(), command.getReturnState(), snapshots);
        }
        return result.build();
    }

    /** Handles a decider's change to the state. It stays if the command has events, since fold may rely on it. */
    private void handleChange(Checkpoint checkpoint, String command, boolean accepted, boolean hasEvents) {
        String problem = command + " modified the state; only fold may change it";
        boolean changedData = checkpoint.changedData();
        if (accepted && checkpoint.changedHashCode()) {
            throw new IllegalStateException(problem);
        }
        if (changedData) {
            Warnings.once(state.getClass(), problem, problem);
        }
        if (!accepted || (changedData && !hasEvents)) {
            discardedData |= changedData;
            stale |= !checkpoint.undo();
        }
    }

    /** Reports whether a decider's change to a stored value has been discarded. */
    public boolean hasDiscardedData() {
        return discardedData;
    }

    /** Reports whether a decider's change could not be undone, so that the entity must be loaded again. */
    boolean isStale() {
        return stale;
    }

    private List<E> decide(Command command, io.github.gestadb.v1.Decision.Builder result) {
        Instant now = Wire.instant(command.getReceivedUnixNanos());
        var context = new CommandContext(
                kind.kind(), key, command.getName(), command.getId(), revision, command.getMetadataMap(), now);
        Decision<? extends E> decision = kind.decide(state, command, context);
        if (decision instanceof Decision.Accepted<? extends E> accepted) {
            return accept(accepted, context, result.getAcceptanceBuilder());
        }
        if (decision instanceof Decision.Rejected<?> rejected) {
            var rejection = result.getRejectionBuilder()
                    .setCode(Wire.truncate(rejected.code(), MAX_CODE_BYTES))
                    .setMessage(Wire.truncate(rejected.message(), MAX_TEXT_BYTES));
            rejected.details()
                    .forEach((name, value) -> rejection.putDetails(name, Wire.truncate(value, MAX_TEXT_BYTES)));
        } else if (decision instanceof Decision.Deferred<?> deferred) {
            result.setRetry(retry(deferred.delay(), deferred.reason()));
        }
        return List.of();
    }

    private List<E> accept(
            Decision.Accepted<? extends E> accepted, CommandContext context, Acceptance.Builder acceptance) {
        List<E> copies = new ArrayList<>();
        for (E event : accepted.events()) {
            var emitted = kind.encodeEvent(event, started);
            acceptance.addEvents(kind.withAttributes(emitted, context));
            copies.add(emitted.copy());
        }
        accepted.actions().forEach(action -> acceptance.addActions(kind.encodeAction(action, key, started)));
        accepted.reply().ifPresent(reply -> acceptance.setReply(Codec.encodeReply(reply, started)));
        acceptance.setDelete(accepted.deletes());
        return copies;
    }

    private void fold(List<E> events, Acceptance.Builder acceptance, boolean returnState, Snapshots snapshots) {
        for (int i = 0; i < events.size(); i++) {
            state = kind.fold(state, events.get(i));
            hasNewEvents = true;
            revision++;
            if (snapshots.wantsEach() && i < events.size() - 1) {
                snapshot(snapshots).ifPresent(acceptance::addEarlierStates);
            }
        }
        if (acceptance.getEarlierStatesCount() < events.size() - 1) {
            acceptance.clearEarlierStates();
        }
        if (acceptance.getDelete()) {
            revision++;
        }
        boolean changed = !events.isEmpty();
        boolean due = snapshots.dueAt > 0 && snapshots.dueAt <= revision;
        if (returnState) {
            acceptance.setState(encode(due && changed));
        } else if ((due && !snapshots.taken && !stale) || (changed && snapshots.wantsEach())) {
            snapshot(snapshots).ifPresent(acceptance::setState);
        } else if (changed && !verified) {
            encode(true); // reveals a state that cannot be stored at its first command, not at its first snapshot
        }
        if (due && kind.isComplete(acceptance.getState())) {
            snapshotRevision = revision;
        }
        snapshots.taken = due;
    }

    private Optional<EntityState> snapshot(Snapshots snapshots) {
        EntityState encoded = encode(true);
        snapshots.budgetBytes -= encoded.getData().size();
        return Optional.of(encoded).filter(kind::isComplete);
    }

    static Failure failure(Throwable error) {
        return Failure.newBuilder()
                .setMessage(Wire.truncate(error.toString(), MAX_TEXT_BYTES))
                .build();
    }

    static Retry retry(Duration delay, String reason) {
        long millis = Math.max(1, Math.min(MILLISECONDS.convert(delay), 60_000));
        return Retry.newBuilder()
                .setAfter(Wire.duration(Duration.ofMillis(millis)))
                .setMessage(Wire.truncate(reason, MAX_TEXT_BYTES))
                .build();
    }
}
