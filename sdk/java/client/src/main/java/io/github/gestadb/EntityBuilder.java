package io.github.gestadb;

import com.google.protobuf.Message;
import io.github.gestadb.internal.data.Types;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.v1.EntityKind;
import io.github.gestadb.v1.Event;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Defines an {@link Entity}. Functions can be registered for single classes, or for a whole sealed interface. */
public final class EntityBuilder<S, C, E> {
    /** Sets the attributes of emitted events. */
    @FunctionalInterface
    public interface Envelope<E> {
        /** Returns {@code encoded} with tags, metadata, an ID, a time or a source. */
        NewEvent apply(E event, NewEvent encoded, CommandContext context);
    }

    private final EntityKind.Builder kind;
    private final Class<S> state;
    private final Class<C> commands;
    private final Class<E> events;
    private final Map<Class<?>, Entity.Decider<S, C, E>> deciders = new HashMap<>();
    private final Map<Class<?>, BiFunction<S, E, S>> folds = new HashMap<>();
    private final Map<Class<?>, Definition.Name> names = new HashMap<>();
    private final Map<Class<?>, Class<?>> replies = new HashMap<>();
    private final Map<Integer, Function<Data, S>> oldStates = new HashMap<>();
    private Definition.Attributes<E> attributes = (event, encoded, context) -> encoded;
    private @Nullable Supplier<S> initial;

    EntityBuilder(String kind, Class<S> state, Class<C> commands, Class<E> events) {
        this.kind = EntityKind.newBuilder().setName(Wire.text("kind", kind)).setStrict(true);
        this.state = state;
        this.commands = commands;
        this.events = events;
    }

    /** Sets the state of an entity without events. If that is mutable, each call must return a new object. */
    public EntityBuilder<S, C, E> initial(Supplier<S> supplier) {
        initial = supplier;
        return this;
    }

    /** Decides all commands with one function. */
    public EntityBuilder<S, C, E> decide(Entity.Decider<S, C, E> decider) {
        return decide(commands, decider);
    }

    /** Decides the commands of a class or a sealed interface. */
    public <T extends C> EntityBuilder<S, C, E> decide(Class<T> type, Entity.Decider<S, T, E> decider) {
        register(deciders, type, (current, command, context) -> decider.decide(current, type.cast(command), context));
        return this;
    }

    /** Folds all events with one pure function, which returns the next state. */
    public EntityBuilder<S, C, E> fold(BiFunction<S, E, S> fold) {
        return fold(events, fold);
    }

    /** Folds the events of a class or a sealed interface. */
    public <T extends E> EntityBuilder<S, C, E> fold(Class<T> type, BiFunction<S, T, S> fold) {
        register(folds, type, (current, event) -> fold.apply(current, type.cast(event)));
        return this;
    }

    /** Does what {@link StoredAs} does, for a generated class. */
    public EntityBuilder<S, C, E> storedAs(Class<?> type, String name, int version) {
        names.put(type, new Definition.Name(Wire.text("name", name), Wire.unsigned("version", version)));
        return this;
    }

    /** Declares the Protobuf reply of a command, so that the server can convert it to JSON. */
    public EntityBuilder<S, C, E> replies(Class<? extends C> command, Class<? extends Message> reply) {
        replies.put(command, reply);
        return this;
    }

    /** Lists the kinds that actions may address, including this one for its own timers. */
    public EntityBuilder<S, C, E> sends(String... kinds) {
        kind.addAllSends(Wire.texts("sends", kinds));
        return this;
    }

    /** Sets the attributes of emitted events. It cannot change their type, version or data. */
    public EntityBuilder<S, C, E> envelope(Envelope<E> envelope) {
        attributes = (event, encoded, context) -> {
            Event result = envelope.apply(event, new NewEvent(encoded.toBuilder()), context).proto;
            boolean same = result.getType().equals(encoded.getType())
                    && result.getSchemaVersion() == encoded.getSchemaVersion()
                    && result.getData().equals(encoded.getData());
            if (!same) {
                throw Wire.invalid("envelope", "an envelope must not change the type, version or data");
            }
            return result;
        };
        return this;
    }

    /** Skips stored events of a type: those with these versions, or else all that are not registered. */
    public EntityBuilder<S, C, E> ignore(String type, int... versions) {
        var ignored = kind.addIgnoredBuilder().setName(Wire.text("type", type));
        Arrays.stream(versions).forEach(ignored::addVersions);
        return this;
    }

    /** Sets the name of snapshots. The default is the Protobuf message's name, or the kind's. */
    public EntityBuilder<S, C, E> stateType(String name) {
        kind.getStateBuilder().setName(Wire.text("stateType", name));
        return this;
    }

    /** Sets the version of snapshots. Increase it when the state or a fold changes. */
    public EntityBuilder<S, C, E> stateVersion(int version) {
        kind.getStateBuilder().setVersion(Wire.unsigned("version", version));
        return this;
    }

    /** Converts the snapshots of an older version, which are otherwise ignored. */
    public <T> EntityBuilder<S, C, E> oldState(int version, Class<T> type, Function<T, S> convert) {
        oldStates.put(Wire.unsigned("version", version), data -> convert.apply(data.as(type)));
        return this;
    }

    /** Sets the number of events between snapshots. The default is 100. */
    public EntityBuilder<S, C, E> snapshotEvery(int count) {
        kind.getSnapshotsBuilder().setEvery(Wire.unsigned("snapshotEvery", count));
        return this;
    }

    /** Loads entities from all their events. */
    public EntityBuilder<S, C, E> noSnapshots() {
        kind.getSnapshotsBuilder().setNever(true);
        return this;
    }

    /** Allows a deleted entity to be recreated. */
    public EntityBuilder<S, C, E> allowRecreation() {
        kind.setNewLife(true);
        return this;
    }

    /** Accepts a command with a field that no attached build has, as after the field's removal. */
    public EntityBuilder<S, C, E> allowUnknownFields() {
        kind.setStrict(false);
        return this;
    }

    /** Admits this build although it cannot read some stored events, as after a rollback. */
    public EntityBuilder<S, C, E> allowUnreadable() {
        kind.setAllowUnreadable(true);
        return this;
    }

    /** Recomputes and compares each snapshot from which an entity is loaded. */
    public EntityBuilder<S, C, E> checkReplay() {
        kind.setCheckReplay(true);
        return this;
    }

    /** Sets how long an unused state stays cached. The default is 2 minutes. */
    public EntityBuilder<S, C, E> idle(Duration idle) {
        kind.setIdle(Wire.duration(idle));
        return this;
    }

    /** Limits the time for loading an entity and deciding its commands. The default is 10 seconds. */
    public EntityBuilder<S, C, E> timeout(Duration timeout) {
        kind.setTimeout(Wire.duration(timeout));
        return this;
    }

    /** Limits the entities with commands in flight on one node. The default is 1,024. */
    public EntityBuilder<S, C, E> concurrency(int entities) {
        kind.setConcurrency(Wire.unsigned("concurrency", entities));
        return this;
    }

    /** Limits the queued commands on one node. The defaults are 65,536 and 4,096. */
    public EntityBuilder<S, C, E> queue(int perKind, int perEntity) {
        kind.setQueue(Wire.unsigned("queue", perKind)).setEntityQueue(Wire.unsigned("queue", perEntity));
        return this;
    }

    /** Returns the definition. It fails unless every class of the sealed interfaces has a function. */
    public Entity<S, C, E> build() {
        if (initial == null) {
            throw invalid("it needs an initial state");
        }
        requireAll("decide", commands, deciders.keySet());
        requireAll("fold", events, folds.keySet());
        var parts = new Definition.Parts<>(
                state,
                initial,
                Map.copyOf(deciders),
                Map.copyOf(folds),
                Map.copyOf(names),
                Map.copyOf(replies),
                Map.copyOf(oldStates),
                attributes);
        var definition = new Definition<>(kind.build(), parts);
        definition.encodeExistingState(initial.get(), 0, false); // fails at startup if the state cannot be read back
        return definition;
    }

    private <F> void register(Map<Class<?>, F> functions, Class<?> type, F function) {
        Set<Class<?>> variants = Types.variants(type);
        if (variants.isEmpty()) {
            throw invalid(type.getName() + " is not sealed; register each of its classes");
        }
        for (Class<?> variant : variants) {
            if (functions.containsKey(variant)) {
                throw invalid(variant.getName() + " is registered twice");
            }
            functions.put(variant, function);
        }
    }

    private void requireAll(String function, Class<?> type, Set<Class<?>> registered) {
        for (Class<?> variant : Types.variants(type)) {
            if (!registered.contains(variant)) {
                throw invalid("it has no " + function + " for " + variant.getName());
            }
        }
    }

    private GestaException invalid(String problem) {
        return Wire.invalid("entity", "invalid entity " + kind.getName() + ": " + problem);
    }
}
