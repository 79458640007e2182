package io.github.gestadb.test;

import com.google.protobuf.ByteString;
import io.github.gestadb.Data;
import io.github.gestadb.EntityCommand;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.internal.entity.Session;
import io.github.gestadb.v1.Acceptance;
import io.github.gestadb.v1.Command;
import io.github.gestadb.v1.EntityState;
import io.github.gestadb.v1.Event;
import io.github.gestadb.v1.Payload;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The stored events of one entity. It decides commands with the handler's own code, and checks that they are pure. */
record History<S, C, E>(Definition<S, C, E> kind, String key, List<Event> stored) {
    static final Instant START = Instant.ofEpochSecond(1_700_000_000);

    private static final Event TOMBSTONE =
            Event.newBuilder().setType(Wire.TOMBSTONE).build();
    private static final int MAX_ACTIONS = 100;

    static void require(boolean condition, String message) {
        if (!condition) {
            throw new AssertionError(message);
        }
    }

    static Command encode(EntityCommand<?> command, String defaultId, Instant now) {
        return Command.newBuilder()
                .setId(command.id().orElse(defaultId))
                .setName(command.name())
                .setPayload(Wire.payload(command.data()))
                .putAllMetadata(command.metadata())
                .setReceivedUnixNanos(Wire.unixNanos(now))
                .setDirect(true)
                .build();
    }

    static Optional<Data> reply(Acceptance accepted) {
        Payload reply = accepted.getReply();
        return accepted.hasReply()
                ? Optional.of(Data.raw(reply.getContentType(), reply.getData().toByteArray()))
                : Optional.empty();
    }

    boolean isGone() {
        return !stored.isEmpty()
                && stored.lastIndexOf(TOMBSTONE) == stored.size() - 1
                && !kind.declaration().getNewLife();
    }

    List<E> events() {
        return decode(stored.subList(stored.lastIndexOf(TOMBSTONE) + 1, stored.size()));
    }

    List<E> decode(List<Event> events) {
        return events.stream().map(kind::decodeEvent).flatMap(Optional::stream).toList();
    }

    Session<S, C, E> replay() {
        var session = new Session<>(kind, key, 0, null, false);
        for (int i = 0; i < stored.size(); i++) {
            session.replay(stored.get(i), i + 1L);
        }
        return session;
    }

    History<S, C, E> after(Acceptance accepted) {
        List<Event> events = new ArrayList<>(stored);
        events.addAll(accepted.getEventsList());
        if (accepted.getDelete()) {
            events.add(TOMBSTONE);
        }
        return new History<>(kind, key, events);
    }

    io.github.gestadb.v1.Decision decide(Command command) {
        Session<S, C, E> first = replay();
        EntityState snapshot = first.encode(true);
        var decision = execute(first, command);
        require(!first.hasDiscardedData() || decision.getAcceptance().getDelete(), "decide modified the state");
        Session<S, C, E> second = replay();
        require(decision.equals(execute(second, command)), "decide is not deterministic");
        require(stateOf(first).equals(stateOf(second)), "fold is not deterministic");
        if (kind.isComplete(snapshot)) {
            var loaded = new Session<>(kind, key, 0, snapshot, false);
            require(decision.equals(execute(loaded, command)), "the decision differs after loading a snapshot");
        }
        Acceptance accepted = decision.getAcceptance();
        require(
                accepted.getDelete()
                        || stateOf(first).equals(stateOf(after(accepted).replay())),
                "decide modified the state");
        checkActions(accepted);
        return decision;
    }

    private static ByteString stateOf(Session<?, ?, ?> session) {
        return session.encode(true).getData();
    }

    private static io.github.gestadb.v1.Decision execute(Session<?, ?, ?> session, Command command) {
        return session.execute(command, new Session.Snapshots(0, false), error -> {
            throw new AssertionError(command.getName() + " failed: " + error, error);
        });
    }

    private static void checkActions(Acceptance accepted) {
        require(accepted.getActionsCount() <= MAX_ACTIONS, "a decision can have at most " + MAX_ACTIONS + " actions");
        for (var action : accepted.getActionsList()) {
            require(accepted.getEventsCount() > 0 || accepted.getDelete(), "actions need an event or a deletion");
            require(!accepted.getDelete() || action.getSend().getAtUnixNanos() == 0, "a deletion cannot set a timer");
        }
    }
}
