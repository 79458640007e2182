package io.github.gestadb.test;

import io.github.gestadb.ActionFailure;
import io.github.gestadb.Entity;
import io.github.gestadb.EntityCommand;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaException;
import io.github.gestadb.Outcome;
import io.github.gestadb.StreamId;
import io.github.gestadb.TransactionResult;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.v1.Acceptance;
import io.github.gestadb.v1.Command;
import io.github.gestadb.v1.Event;
import io.github.gestadb.v1.Rejection;
import io.github.gestadb.v1.SendCommand;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;

/**
 * Runs several kinds in memory, under a fake clock. It delivers their actions and fires their timers as a server does,
 * and fails the test where a server would park an action. IDs, constraints and views need a {@link GestaNode}.
 */
public final class World {
    private static final int MAX_HOPS = 100;
    private static final int MAX_COMMANDS = 32;
    private static final Set<String> INHERITED_METADATA = Set.of("actor", "correlation_id", "traceparent");

    /** A timer that has not fired. */
    public record Timer(String name, Instant at, StreamId target, String command) {}

    /** A stored action. {@code hops} counts the consecutive actions that led to it. */
    private record Pending(String id, StreamId sender, String name, SendCommand send, Instant due, int hops) {
        StreamId target() {
            return new StreamId(send.getKind(), send.getKey());
        }

        boolean isNamed(StreamId owner, String timer) {
            return !timer.isEmpty() && sender.equals(owner) && name.equals(timer);
        }
    }

    private final Map<String, Definition<?, ?, ?>> kinds = new HashMap<>();
    private final Map<StreamId, List<Event>> streams = new HashMap<>();
    private final List<Pending> outbox = new ArrayList<>();
    private final List<Pending> timers = new ArrayList<>(); // earliest first
    private final List<Pending> canceled = new ArrayList<>(); // latest first
    private final List<ActionFailure> failures = new ArrayList<>();
    private final Set<String> paused = new HashSet<>();
    private Instant now = History.START;
    private int lastId;

    /** Creates a world with every kind that receives a command. */
    public World(Entity<?, ?, ?>... entities) {
        for (Entity<?, ?, ?> entity : entities) {
            kinds.put(entity.kind(), Definition.of(entity));
        }
    }

    /** Returns the current time. */
    public Instant now() {
        return now;
    }

    /** Decides a command and delivers the resulting actions. It throws what a client does. */
    public <C> Outcome<?> execute(Entity<?, C, ?> entity, String key, C command) {
        return transact(entity.command(key, command)).outcomes().get(0);
    }

    /** Decides commands as one transaction. After an error, the world is unchanged. */
    public TransactionResult transact(EntityCommand<?>... commands) {
        History.require(commands.length > 0 && commands.length <= MAX_COMMANDS, "a transaction has 1 to 32 commands");
        Map<StreamId, History<?, ?, ?>> staged = new HashMap<>();
        List<Runnable> writes = new ArrayList<>();
        List<Outcome<?>> outcomes = new ArrayList<>();
        for (EntityCommand<?> command : commands) {
            var entity = new StreamId(command.kind(), command.key());
            Command encoded = History.encode(command, nextId(), now);
            History<?, ?, ?> before = staged.getOrDefault(entity, history(entity));
            Acceptance accepted = accept(before, encoded, command.expectedRevision(), outcomes.size());
            History<?, ?, ?> after = before.after(accepted);
            staged.put(entity, after);
            writes.add(() -> store(entity, encoded, accepted, 0));
            int revision = after.stored().size();
            int events = revision - before.stored().size();
            outcomes.add(new Outcome<>(
                    entity, revision, events, History.reply(accepted), Optional.empty(), "", false, false));
        }
        writes.forEach(Runnable::run);
        settle();
        return new TransactionResult(List.copyOf(outcomes), "", false);
    }

    private static Acceptance accept(History<?, ?, ?> entity, Command command, OptionalLong expected, int index) {
        Map<String, String> details = new HashMap<>(Map.of("command_index", Integer.toString(index)));
        int revision = entity.stored().size();
        if (entity.isGone()) {
            throw new GestaException(ErrorCode.GONE, "the entity has been deleted", details);
        }
        if (expected.orElse(revision) != revision) {
            throw new GestaException(ErrorCode.CONFLICT, "the entity is at revision " + revision, details);
        }
        var decision = entity.decide(command);
        if (decision.hasRetry()) {
            throw new GestaException(ErrorCode.UNAVAILABLE, "the entity asked for a retry", details);
        }
        if (decision.hasRejection()) {
            Rejection rejection = decision.getRejection();
            details.putAll(rejection.getDetailsMap());
            details.put("rejection_code", rejection.getCode());
            throw GestaException.of(
                    isMalformed(rejection) ? ErrorCode.INVALID : ErrorCode.REJECTED,
                    rejection.getMessage(),
                    details,
                    List.of());
        }
        return decision.getAcceptance();
    }

    /** Moves the clock from one timer to the next, and delivers the resulting actions at each step. */
    public void advance(Duration duration) {
        History.require(!duration.isNegative(), "the clock cannot move backwards");
        Instant end = now.plus(duration);
        while (!timers.isEmpty() && timers.get(0).due().isBefore(end)) {
            now = timers.get(0).due();
            settle();
        }
        now = end;
        settle();
    }

    /** Returns an entity's state. */
    public <S> S state(Entity<S, ?, ?> entity, String key) {
        return history(entity, key).replay().state();
    }

    /** Returns an entity's events since it was last deleted. */
    public <E> List<E> events(Entity<?, ?, E> entity, String key) {
        return history(entity, key).events();
    }

    /** Returns an entity's pending timers, earliest first. */
    public List<Timer> timers(Entity<?, ?, ?> entity, String key) {
        return timers.stream()
                .filter(timer -> timer.sender().equals(new StreamId(entity.kind(), key)))
                .map(timer -> new Timer(
                        timer.name(), timer.due(), timer.target(), timer.send().getCommand()))
                .toList();
    }

    /** Returns the actions that were rejected or whose target was deleted. */
    public List<ActionFailure> failures() {
        return List.copyOf(failures);
    }

    /** Stops delivering actions to a kind, as in an outage of its handler. */
    public void pause(Entity<?, ?, ?> entity) {
        paused.add(entity.kind());
    }

    /** Ends a pause, and delivers the pending actions. */
    public void resume(Entity<?, ?, ?> entity) {
        paused.remove(entity.kind());
        settle();
    }

    /** Delivers the timer of this name that was last canceled or replaced, as if it had fired just before. */
    public void deliverCanceled(Entity<?, ?, ?> entity, String key, String name) {
        var owner = new StreamId(entity.kind(), key);
        Pending timer = canceled.stream()
                .filter(candidate -> candidate.isNamed(owner, name))
                .findFirst()
                .orElseThrow(() -> new AssertionError(owner + " has no canceled timer " + name));
        canceled.remove(timer);
        outbox.add(timer);
        settle();
    }

    private History<?, ?, ?> history(StreamId entity) {
        Definition<?, ?, ?> kind = kinds.get(entity.topic());
        if (kind == null) {
            throw new AssertionError("the world lacks the kind " + entity.topic());
        }
        return history(kind, entity.key());
    }

    private <S, C, E> History<S, C, E> history(Entity<S, C, E> entity, String key) {
        return new History<>(
                Definition.of(entity), key, streams.getOrDefault(new StreamId(entity.kind(), key), List.of()));
    }

    private void store(StreamId entity, Command command, Acceptance accepted, int hops) {
        streams.put(entity, history(entity).after(accepted).stored());
        Map<String, String> inherited = new HashMap<>(command.getMetadataMap());
        inherited.keySet().retainAll(INHERITED_METADATA);
        inherited.put("causation_id", command.getId());
        for (var action : accepted.getActionsList()) {
            var replaced = timers.stream()
                    .filter(timer -> timer.isNamed(entity, action.getName()))
                    .toList();
            timers.removeAll(replaced);
            canceled.addAll(0, replaced);
            if (action.hasSend()) {
                var send = SendCommand.newBuilder()
                        .putAllMetadata(inherited)
                        .mergeFrom(action.getSend())
                        .build();
                Instant due = notBeforeNow(Wire.instant(send.getAtUnixNanos()));
                int chain = due.isBefore(now.plusMillis(999)) ? hops + 1 : 1; // A longer delay starts a new chain.
                History.require(chain <= MAX_HOPS, send.getCommand() + " is part of an endless chain of actions");
                List<Pending> queue = send.getAtUnixNanos() == 0 ? outbox : timers;
                queue.add(new Pending(nextId(), entity, action.getName(), send, due, chain));
            }
        }
        timers.removeIf(timer -> accepted.getDelete() && timer.sender().equals(entity));
        timers.sort(Comparator.comparing(Pending::due));
    }

    private void settle() {
        boolean delivered = true;
        while (delivered) {
            while (!timers.isEmpty() && !timers.get(0).due().isAfter(now)) {
                outbox.add(timers.remove(0));
            }
            delivered = deliverNext();
        }
    }

    /** Delivers the oldest action that can reach an outcome. Those with the same sender and target stay in order. */
    private boolean deliverNext() {
        Set<List<StreamId>> routes = new HashSet<>();
        for (Pending action : List.copyOf(outbox)) {
            boolean first = routes.add(List.of(action.sender(), action.target()));
            boolean delivered = first && !paused.contains(action.send().getKind()) && deliver(action);
            if (delivered) {
                outbox.remove(action);
                return true;
            }
        }
        return false;
    }

    private boolean deliver(Pending action) {
        History<?, ?, ?> target = history(action.target());
        if (target.isGone()) {
            fail(action, "gone", Rejection.newBuilder().setCode("gone").build());
            return true;
        }
        SendCommand send = action.send();
        var command = Command.newBuilder()
                .setId(action.id())
                .setName(send.getCommand())
                .setPayload(send.getPayload())
                .putAllMetadata(send.getMetadataMap())
                .setReceivedUnixNanos(Wire.unixNanos(notBeforeNow(action.due())))
                .build();
        var decision = target.decide(command);
        if (decision.hasAcceptance()) {
            store(action.target(), command, decision.getAcceptance(), action.hops());
        } else if (decision.hasRejection()) {
            History.require(!isMalformed(decision.getRejection()), "a server would park the action: " + decision);
            fail(action, "rejected", decision.getRejection());
        }
        return !decision.hasRetry();
    }

    private void fail(Pending action, String outcome, Rejection rejection) {
        SendCommand send = action.send();
        var failure = new ActionFailure(
                action.id(),
                action.name(),
                send.getKind(),
                send.getKey(),
                send.getCommand(),
                outcome,
                rejection.getCode(),
                rejection.getMessage(),
                rejection.getDetailsMap());
        failures.add(failure);
        if (!send.getOnFailure().isEmpty()) {
            var report = SendCommand.newBuilder()
                    .setKind(action.sender().topic())
                    .setKey(action.sender().key())
                    .setCommand(send.getOnFailure())
                    .setPayload(Codec.encodeAny(failure))
                    .putAllMetadata(send.getMetadataMap());
            outbox.add(new Pending(nextId(), action.target(), "", report.build(), now, action.hops() + 1));
        }
    }

    private static boolean isMalformed(Rejection rejection) {
        String code = rejection.getCode();
        return code.equals("unknown_command") || (code.equals("invalid") && rejection.containsDetails("field"));
    }

    private Instant notBeforeNow(Instant time) {
        return time.isAfter(now) ? time : now;
    }

    private String nextId() {
        lastId++;
        return "command-" + lastId;
    }
}
