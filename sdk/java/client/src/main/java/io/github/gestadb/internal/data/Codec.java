package io.github.gestadb.internal.data;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.github.gestadb.Data;
import io.github.gestadb.v1.CommandFields;
import io.github.gestadb.v1.Payload;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;

/** Encodes the values of one class. It decodes each result again, and refuses a value that would change. */
public abstract class Codec<T> {
    /**
     * An encoded value.
     *
     * @param copy the value as a reader receives it
     * @param complete false if an ignored field had a value, or a converter was skipped
     */
    public record Encoded<T>(Payload payload, T copy, boolean complete) {}

    private static final Function<Class<?>, Codec<?>> CODECS = Json.cache(Codec::create);

    Codec() {}

    @SuppressWarnings("unchecked") // The cache is keyed by the class.
    public static <T> Codec<T> of(Class<? extends T> type) {
        return (Codec<T>) CODECS.apply(type);
    }

    private static Codec<?> create(Class<?> type) {
        if (Message.class.isAssignableFrom(type)) {
            return new ProtobufCodec(type);
        }
        return FailureCodec.appliesTo(type) ? new FailureCodec(type) : new JsonCodec(type);
    }

    /** Encodes a value that has no declared type, in the same way for every client. */
    public static Payload encodeAny(Object value) {
        return encodeUndeclared(value).payload(false);
    }

    /** Encodes a value that has no declared type, and lets the client choose the form. */
    public static Undeclared encodeUndeclared(Object value) {
        Undeclared untagged = encodeUntagged(value);
        return isContainer(value) ? VariantTags.add(value, untagged) : untagged;
    }

    private static boolean isContainer(Object value) {
        return value instanceof Map || value instanceof Collection || value instanceof Optional;
    }

    private static Undeclared encodeUntagged(Object value) {
        if (value instanceof Data data) {
            return new Undeclared(Wire.payload(data));
        }
        if (value instanceof byte[] bytes) {
            return new Undeclared(Wire.payload(Data.raw("application/octet-stream", bytes)));
        }
        if (isContainer(value)) {
            return JsonCodec.encodeContainer(value);
        }
        return Codec.<Object>of(Types.of(value)).encodeForAllClients(value);
    }

    /** Encodes a reply. Unlike an event, it has no name, so a variant of a sealed interface stores its own. */
    public static Payload encodeReply(Object reply, boolean started) {
        for (Class<?> parent : reply.getClass().getInterfaces()) {
            if (Types.isSealed(parent) && !(reply instanceof Enum)) {
                return Codec.<Object>of(parent).encodeForAllClients(reply).payload(started);
            }
        }
        return VariantTags.add(reply, encodeUntagged(reply)).payload(started);
    }

    /** Encodes a value before its client is known. */
    Undeclared encodeForAllClients(T value) {
        return new Undeclared(encode("data", value).payload());
    }

    /** Returns the codec of a started client, which sorts more hash tables than release 0.5 does. */
    public Codec<T> started() {
        return this;
    }

    /** Encodes a value. The paths in errors start with {@code root}. */
    public abstract Encoded<T> encode(String root, T value);

    /** Throws if a started client must not write a value that has been encoded. */
    public void checkForStart(String root, T value) {}

    public abstract T decode(String contentType, ByteString data);

    /** Encodes an entity's state, whose collections are read into those of the initial state. */
    public Encoded<T> encodeState(T state, Supplier<T> initial) {
        return encode("state", state);
    }

    /** Encodes a state that is only being read. If it needs a Jackson 2 converter, the result is incomplete. */
    public Encoded<T> encodeExistingState(T state, Supplier<T> initial) {
        return encodeState(state, initial);
    }

    public T decodeState(String contentType, ByteString data, Supplier<T> initial) {
        return decode(contentType, data);
    }

    /** Decodes a command that a caller has just sent, which must have all primitive constructor parameters. */
    public T decodeNewCommand(String contentType, ByteString data) {
        return decode(contentType, data);
    }

    /** Returns the fields that the class reads. */
    public abstract CommandFields fields();

    /** Returns the JSON Schema of a command or of stored data. It is empty if a descriptor declares the type. */
    public abstract String schema(boolean command);

    /** Reports whether the class is known to read every field of a payload. */
    public abstract boolean readsAllOf(Payload payload);

    /** Returns the full name of the Protobuf message, or an empty string. */
    public String messageType() {
        return "";
    }
}
