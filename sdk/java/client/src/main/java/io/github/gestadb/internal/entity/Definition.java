package io.github.gestadb.internal.entity;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.github.gestadb.Action;
import io.github.gestadb.CommandContext;
import io.github.gestadb.Data;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.EntityCommand;
import io.github.gestadb.GestaException;
import io.github.gestadb.RecordedEvent;
import io.github.gestadb.RejectedException;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.data.ProtobufCodec;
import io.github.gestadb.internal.data.Types;
import io.github.gestadb.internal.data.UnstoredFields;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Command;
import io.github.gestadb.v1.CommandFields;
import io.github.gestadb.v1.EntityKind;
import io.github.gestadb.v1.EntityState;
import io.github.gestadb.v1.Event;
import io.github.gestadb.v1.EventType;
import io.github.gestadb.v1.Payload;
import io.github.gestadb.v1.StateType;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** An entity kind: the application's classes and functions, and their stored names. */
public final class Definition<S, C, E> implements Entity<S, C, E> {
    /** Ends the type of a state that has lost a value. No server stores such a state. */
    private static final String INCOMPLETE = ":incomplete";

    /** The stored name of a class. */
    public record Name(String name, int version) {}

    /** Sets the attributes of an encoded event. */
    public interface Attributes<E> {
        Event apply(E event, Event encoded, CommandContext context);
    }

    /** What an application has registered. */
    public record Parts<S, C, E>(
            Class<S> stateClass,
            Supplier<S> initial,
            Map<Class<?>, Entity.Decider<S, C, E>> deciders,
            Map<Class<?>, BiFunction<S, E, S>> folds,
            Map<Class<?>, Name> names,
            Map<Class<?>, Class<?>> replies,
            Map<Integer, Function<Data, S>> oldStates,
            Attributes<E> attributes) {}

    /** An encoded event, and the value that a replay will fold. */
    public record Emitted<E>(Event encoded, E copy) {}

    private final Parts<S, C, E> parts;
    private final Map<String, Class<?>> commands = new TreeMap<>();
    private final Map<String, TreeMap<Integer, Class<?>>> events = new TreeMap<>();
    private final Map<Class<?>, Name> names = new HashMap<>();
    private final List<Class<?>> messages;
    private final EntityKind declaration;

    public Definition(EntityKind options, Parts<S, C, E> parts) {
        this.parts = parts;
        for (Class<?> type : parts.deciders().keySet()) {
            putDistinct(commands, register(type).name(), type);
        }
        for (Class<?> type : parts.folds().keySet()) {
            Name name = register(type);
            putDistinct(events.computeIfAbsent(name.name(), unused -> new TreeMap<>()), name.version(), type);
        }
        this.messages = Stream.of(names.keySet(), parts.replies().values(), List.<Class<?>>of(parts.stateClass()))
                .<Class<?>>flatMap(Collection::stream)
                .filter(Message.class::isAssignableFrom)
                .sorted(Comparator.comparing(Class::getName))
                .toList();
        this.declaration = declare(options.toBuilder());
    }

    public static <S, C, E> Definition<S, C, E> of(Entity<S, C, E> entity) {
        if (entity instanceof Definition<S, C, E> definition) {
            return definition;
        }
        throw Wire.invalid("entity", "an entity must be created by Entity.builder");
    }

    private Name register(Class<?> type) {
        Name explicit = parts.names().get(type);
        Name name = explicit == null ? new Name(Types.name(type), Types.version(type)) : explicit;
        if (name.name().startsWith("gesta.")) {
            throw Wire.invalid("entity", name.name() + " has the reserved prefix gesta.");
        }
        names.put(type, name);
        return name;
    }

    private static <K> void putDistinct(Map<K, Class<?>> types, K key, Class<?> type) {
        Class<?> other = types.put(key, type);
        if (other != null) {
            throw Wire.invalid("entity", type + " and " + other + " have the same name; use @StoredAs");
        }
    }

    private EntityKind declare(EntityKind.Builder kind) {
        commands.forEach((name, type) -> {
            Class<?> reply = parts.replies().get(type);
            kind.addCommandsBuilder()
                    .setName(name)
                    .setType(Codec.of(type).messageType())
                    .setFields(Codec.of(type).fields())
                    .setReplyType(reply == null ? "" : Codec.of(reply).messageType());
        });
        events.forEach((name, versions) -> {
            String newest = Codec.of(versions.lastEntry().getValue()).messageType();
            var event = kind.addEventsBuilder().setName(name).setType(newest).addAllVersions(versions.keySet());
            versions.forEach((version, type) -> {
                String message = Codec.of(type).messageType();
                if (message.equals(newest)) {
                    event.putFields(version, Codec.of(type).fields());
                } else if (!message.isEmpty()) {
                    event.putFields(
                            version, CommandFields.newBuilder().setType(message).build());
                }
            });
        });
        var state = kind.getStateBuilder()
                .addAllReads(new TreeSet<>(parts.oldStates().keySet()));
        if (state.getName().isEmpty()) {
            String message = Codec.of(parts.stateClass()).messageType();
            state.setName(message.isEmpty() ? kind.getName() : message);
        }
        return kind.build();
    }

    @Override
    public String kind() {
        return declaration.getName();
    }

    public EntityKind declaration() {
        return declaration;
    }

    /** Returns the declaration with the schemas of its classes, which it computes on each call. */
    public EntityKind typedDeclaration() {
        var kind = declaration.toBuilder();
        kind.getStateBuilder().setSchema(Codec.of(parts.stateClass()).schema(false));
        for (var command : kind.getCommandsBuilderList()) {
            command.setSchema(
                    Codec.of(requireNonNull(commands.get(command.getName()))).schema(true));
        }
        for (var event : kind.getEventsBuilderList()) {
            requireNonNull(events.get(event.getName())).forEach((version, type) -> {
                String schema = Codec.of(type).schema(false);
                if (!schema.isEmpty()) {
                    event.putSchemas(version, schema);
                }
            });
        }
        return kind.build();
    }

    /** Refuses a state class that would make an entity fail as soon as a fold sets one of its fields. */
    public void requireStorableState() {
        var fields = UnstoredFields.of(parts.stateClass());
        if (!fields.isEmpty()) {
            throw Wire.invalid(
                    "state",
                    "cannot store the state of " + kind() + ": Jackson has no property for " + String.join(", ", fields)
                            + "; add @JsonProperty to a field with data, make a computed field transient,"
                            + " and make a helper static");
        }
    }

    /** Returns the kind's Protobuf classes. */
    public List<Class<?>> messages() {
        return messages;
    }

    /** Returns the FileDescriptorSet of the Protobuf classes of some kinds. */
    public static ByteString descriptors(List<Entity<?, ?, ?>> entities) {
        List<Class<?>> types = new ArrayList<>();
        entities.forEach(entity -> types.addAll(of(entity).messages));
        return ProtobufCodec.descriptors(types);
    }

    public String commandName(Class<?> type) {
        if (!parts.deciders().containsKey(type)) {
            throw Wire.invalid("command", type.getName() + " is not a command of " + kind());
        }
        return requireNonNull(names.get(type)).name();
    }

    /** Reports whether this build reads every field of a command. */
    public boolean readsAllOf(String command, Payload payload) {
        Class<?> type = commands.get(command);
        return type != null && Codec.of(type).readsAllOf(payload);
    }

    S initial() {
        return requireNonNull(parts.initial().get(), "initial returned null");
    }

    @SuppressWarnings("unchecked") // Only subtypes of C are registered.
    Decision<? extends E> decide(S state, Command sent, CommandContext context) {
        Class<?> type = commands.get(context.command());
        if (type == null) {
            return Decision.reject("unknown_command", kind() + " has no command " + context.command());
        }
        C command;
        try {
            Payload payload = sent.getPayload();
            command = (C)
                    (sent.getDirect()
                            ? Codec.of(type).decodeNewCommand(payload.getContentType(), payload.getData())
                            : Codec.of(type).decode(payload.getContentType(), payload.getData()));
        } catch (RejectedException e) {
            return rejection(e);
        } catch (GestaException e) {
            return Decision.reject("invalid", e.getMessage(), e.details());
        }
        var decider = requireNonNull(parts.deciders().get(type));
        try {
            return requireNonNull(decider.decide(state, command, context), "decide returned null");
        } catch (RejectedException e) {
            return rejection(e);
        }
    }

    private Decision<E> rejection(RejectedException thrown) {
        Map<String, String> details = new HashMap<>(thrown.details());
        details.remove("rejection_code");
        return Decision.reject(thrown.rejectionCode(), thrown.getMessage(), details);
    }

    S fold(S state, E event) {
        var fold = requireNonNull(parts.folds().get(Types.of(event)));
        return requireNonNull(fold.apply(state, event), "fold returned null");
    }

    @SuppressWarnings("unchecked") // The copy has the event's class.
    public Emitted<E> encodeEvent(E event, boolean started) {
        Class<?> type = Types.of(event);
        if (!parts.folds().containsKey(type)) {
            throw Wire.invalid("type", type.getName() + " is not an event of " + kind());
        }
        Name name = requireNonNull(names.get(type));
        Codec<Object> codec = Codec.of(type);
        var value = codec.encode(name.name(), event);
        if (started) {
            codec.checkForStart(name.name(), event);
        }
        return new Emitted<>(event(name, value.payload()), (E) value.copy());
    }

    private static Event event(Name name, Payload data) {
        return Event.newBuilder()
                .setType(name.name())
                .setSchemaVersion(name.version())
                .setContentType(data.getContentType())
                .setData(data.getData())
                .build();
    }

    Event withAttributes(Emitted<E> event, CommandContext context) {
        return parts.attributes().apply(event.copy(), event.encoded(), context);
    }

    @Override
    public Optional<E> decode(RecordedEvent event) {
        return decodeEvent(event(new Name(event.type(), event.schemaVersion()), Wire.payload(event.data())));
    }

    @SuppressWarnings("unchecked") // Only subtypes of E are registered.
    public Optional<E> decodeEvent(Event event) {
        var versions = events.get(event.getType());
        Class<?> type = versions == null ? null : versions.get(event.getSchemaVersion());
        if (type != null) {
            return Optional.of((E) Codec.of(type).decode(event.getContentType(), event.getData()));
        }
        if (event.getType().equals(Wire.TOMBSTONE) || ignores(event)) {
            return Optional.empty();
        }
        throw Wire.invalid(
                "type", kind() + " has no event " + event.getType() + " version " + event.getSchemaVersion());
    }

    private boolean ignores(Event event) {
        return declaration.getIgnoredList().stream()
                .filter(type -> type.getName().equals(event.getType()))
                .map(EventType::getVersionsList)
                .anyMatch(versions -> versions.isEmpty() || versions.contains(event.getSchemaVersion()));
    }

    /** Encodes a state. Its type is marked if it has lost the value of an ignored field. */
    public EntityState encodeState(S state, long revision, boolean started) {
        return entityState(stateCodec(started).encodeState(state, this::initial), revision);
    }

    /** Encodes a state that has no new events. One that needs a Jackson 2 converter is marked instead of refused. */
    public EntityState encodeExistingState(S state, long revision, boolean started) {
        return entityState(stateCodec(started).encodeExistingState(state, this::initial), revision);
    }

    private Codec<S> stateCodec(boolean started) {
        Codec<S> codec = Codec.of(parts.stateClass());
        return started ? codec.started() : codec;
    }

    private EntityState entityState(Codec.Encoded<S> encoded, long revision) {
        StateType own = declaration.getState();
        return EntityState.newBuilder()
                .setType(encoded.complete() ? own.getName() : own.getName() + INCOMPLETE)
                .setVersion(own.getVersion())
                .setContentType(encoded.payload().getContentType())
                .setData(encoded.payload().getData())
                .setRevision(revision)
                .build();
    }

    public boolean isComplete(EntityState state) {
        return state.getType().equals(declaration.getState().getName());
    }

    public S decodeState(EntityState state) {
        return decodeState(state, false);
    }

    S decodeState(EntityState state, boolean started) {
        StateType own = declaration.getState();
        if (!isComplete(state) && !state.getType().equals(own.getName() + INCOMPLETE)) {
            throw Wire.invalid("state", "cannot decode a state of type " + state.getType() + " as " + own.getName());
        }
        if (state.getVersion() == own.getVersion()) {
            return stateCodec(started).decodeState(state.getContentType(), state.getData(), this::initial);
        }
        Function<Data, S> upgrade = parts.oldStates().get(state.getVersion());
        if (upgrade == null) {
            throw Wire.invalid("state", kind() + " has no oldState for version " + state.getVersion());
        }
        return upgrade.apply(Data.raw(state.getContentType(), state.getData().toByteArray()));
    }

    /** Encodes an action of the entity with the given key. */
    public io.github.gestadb.v1.Action encodeAction(Action action, String key, boolean started) {
        var encoded = io.github.gestadb.v1.Action.newBuilder().setName(Wire.text("name", action.name()));
        if (!(action instanceof Action.Send send)) {
            return encoded.setCancel(true).build();
        }
        EntityCommand<?> command = send.command() instanceof EntityCommand<?> addressed
                ? addressed
                : EntityCommand.of(kind(), key, commandName(Types.of(send.command())), send.command());
        if (command.id().isPresent() || command.expectedRevision().isPresent()) {
            throw Wire.invalid("actions", "the command of an action cannot have an ID or an expected revision");
        }
        if (!declaration.getSendsList().contains(command.kind())) {
            throw Wire.invalid("actions", kind() + " must declare sends(\"" + command.kind() + "\")");
        }
        if (command.kind().equals(kind()) && !commands.containsKey(command.name())) {
            throw Wire.invalid("actions", kind() + " has no command " + command.name());
        }
        if (started) {
            command.checkForStart();
        }
        encoded.getSendBuilder()
                .setKind(command.kind())
                .setKey(command.key())
                .setCommand(command.name())
                .setPayload(Wire.payload(command.data()))
                .putAllMetadata(command.metadata())
                .setAtUnixNanos(send.at().map(Wire::unixNanos).orElse(0L))
                .setOnFailure(send.failureCommand().map(this::commandName).orElse(""));
        return encoded.build();
    }

    @Override
    public String toString() {
        return "Entity[" + kind() + "]";
    }
}
