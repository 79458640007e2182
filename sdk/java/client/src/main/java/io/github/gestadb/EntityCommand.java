package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import com.google.protobuf.Message;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.data.Types;
import io.github.gestadb.internal.data.Undeclared;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.v1.ExecuteRequest;
import io.github.gestadb.v1.Payload;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** A command for one entity with the state S. Create it with {@link Entity#command}. */
@CheckReturnValue
public final class EntityCommand<S> {
    final ExecuteRequest proto;
    final StateDecoder<S> states;

    /** Has the data that a started client sends. */
    private final Undeclared encoded;

    private EntityCommand(ExecuteRequest.Builder request, StateDecoder<S> states, Undeclared encoded) {
        this.proto = request.build();
        this.states = states;
        this.encoded = encoded;
    }

    private EntityCommand<S> with(ExecuteRequest.Builder request) {
        return new EntityCommand<>(request, states, encoded);
    }

    Payload payload(boolean started) {
        if (!started) {
            return proto.getPayload();
        }
        checkForStart();
        return encoded.sorted();
    }

    /**
     * Throws if a started client must not send the command. It is not part of the API.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know this standard tag.
    public void checkForStart() {
        encoded.checkForStart();
    }

    /** Returns a command for a kind whose definition the caller lacks, with any data that {@link Data#of} accepts. */
    public static EntityCommand<Data> of(String kind, String key, String name, Object data) {
        return create(kind, key, name, data, StateDecoder.UNTYPED);
    }

    static <S> EntityCommand<S> typed(Definition<S, ?, ?> kind, String key, Object command) {
        return create(kind.kind(), key, kind.commandName(Types.of(command)), command, StateDecoder.of(kind));
    }

    private static <S> EntityCommand<S> create(
            String kind, String key, String name, Object data, StateDecoder<S> states) {
        var request = ExecuteRequest.newBuilder()
                .setKind(Wire.text("kind", kind))
                .setKey(Wire.text("key", key))
                .setCommand(Wire.text("name", name))
                .setAsJson(states.asJson() && !(data instanceof Message));
        Undeclared encoded = Codec.encodeUndeclared(data);
        return new EntityCommand<>(request.setPayload(encoded.payload(false)), states, encoded);
    }

    /** Sets the idempotency key. A duplicate returns the first outcome. */
    public EntityCommand<S> withId(String id) {
        return with(proto.toBuilder().setId(Wire.id(id)));
    }

    /** Requires this revision, or 0 for a new entity. */
    public EntityCommand<S> expectingRevision(long revision) {
        return with(proto.toBuilder().setExpectedRevision(Wire.unsigned("revision", revision)));
    }

    /** Adds a metadata entry, which the decider receives and the events store. */
    public EntityCommand<S> withMetadata(String name, String value) {
        return with(proto.toBuilder().putMetadata(Wire.text("metadata", name), Wire.text(name, value)));
    }

    /** Includes the resulting state in the outcome. */
    public EntityCommand<S> returningState() {
        return with(proto.toBuilder().setReturnState(true));
    }

    /** Returns the entity's kind. */
    public String kind() {
        return proto.getKind();
    }

    /** Returns the entity's key. */
    public String key() {
        return proto.getKey();
    }

    /** Returns the command's name. */
    public String name() {
        return proto.getCommand();
    }

    /** Returns the encoded command. */
    public Data data() {
        return new Data(proto.getPayload());
    }

    /** Returns the metadata. */
    public Map<String, String> metadata() {
        return proto.getMetadataMap();
    }

    /** Returns the idempotency key. */
    public Optional<String> id() {
        return Optional.of(proto.getId()).filter(id -> !id.isEmpty());
    }

    /** Returns the required revision. */
    public OptionalLong expectedRevision() {
        return proto.hasExpectedRevision() ? OptionalLong.of(proto.getExpectedRevision()) : OptionalLong.empty();
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof EntityCommand<?> command && proto.equals(command.proto);
    }

    @Override
    public int hashCode() {
        return proto.hashCode();
    }

    @Override
    public String toString() {
        return name() + " for " + kind() + "/" + key();
    }
}
