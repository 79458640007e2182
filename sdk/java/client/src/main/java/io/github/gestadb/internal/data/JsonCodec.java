package io.github.gestadb.internal.data;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.github.gestadb.GestaException;
import io.github.gestadb.v1.CommandFields;
import io.github.gestadb.v1.Payload;
import java.io.OutputStream;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.exc.StreamReadException;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.ObjectWriter;

/** Encodes records and other classes with Jackson. */
final class JsonCodec extends Codec<Object> {
    private static final Function<Class<?>, Shape> SHAPES = Json.cache(Shape::of);
    private static final Function<Class<?>, ObjectWriter> UNCONVERTED =
            Json.cache(type -> Json.createRefusing(Jackson2.Refuse.NONE).writerFor(type));
    private static final Function<Class<?>, ObjectWriter> REFUSING =
            Json.cache(unused -> Json.createRefusing(Jackson2.Refuse.WITH_START).writer());
    private static final Function<Class<?>, JsonCodec> STARTED = Json.cache(type -> new JsonCodec(type, true));

    private final Class<?> type;
    private final boolean started;
    private final ObjectReader reader;
    private final ObjectReader commandReader;
    private final ObjectWriter writer;

    JsonCodec(Class<?> type) {
        this(type, false);
    }

    private JsonCodec(Class<?> type, boolean started) {
        this.type = type;
        this.started = started;
        this.reader = Json.mapper().readerFor(type).withAttribute(StableOrder.STARTED, started);
        this.commandReader = reader.withAttribute(RequiredPrimitives.ENFORCED, true);
        this.writer = Json.mapper().writerFor(type).withAttribute(StableOrder.STARTED, started);
    }

    @Override
    public Codec<Object> started() {
        return STARTED.apply(type);
    }

    @Override
    public Encoded<Object> encode(String root, Object value) {
        return encode(writer, root, value, null);
    }

    @Override
    Undeclared encodeForAllClients(Object value) {
        var unsorted = new AtomicBoolean();
        Payload plain = encode(writer.withAttribute(StableOrder.UNSORTED, unsorted), "data", value, null)
                .payload();
        Payload sorted = unsorted.get() ? started().encode("data", value).payload() : plain;
        return new Undeclared(plain, sorted, refusalWithStart("data", value));
    }

    @Override
    public void checkForStart(String root, Object value) {
        GestaException refusal = refusalWithStart(root, value);
        if (refusal != null) {
            throw refusal;
        }
    }

    /** Returns the error with which a started client refuses a value. Call it after encoding the value. */
    private static @Nullable GestaException refusalWithStart(String root, Object value) {
        try {
            if (Jackson2.anyTolerated()) {
                REFUSING.apply(Object.class).writeValue(OutputStream.nullOutputStream(), value);
            }
            return null;
        } catch (JacksonException e) {
            return Json.invalid(root, e);
        }
    }

    private Encoded<Object> encode(ObjectWriter output, String root, Object value, @Nullable Supplier<?> initialState) {
        try {
            byte[] json = output.writeValueAsBytes(value);
            Object copy;
            try {
                copy = InitialCollections.read(reader, json, initialState);
            } catch (StreamReadException e) {
                json = withoutDuplicateNames(json);
                copy = InitialCollections.read(reader, json, initialState);
            }
            boolean complete = Comparison.verify(root, value, copy, initialState != null);
            return new Encoded<>(payload(json), requireNonNull(copy), complete);
        } catch (JacksonException e) {
            throw Json.invalid(root, e);
        }
    }

    /** Jackson writes a name twice if both a type ID and a property have it. */
    private static byte[] withoutDuplicateNames(byte[] json) {
        return Json.lenientMapper().writeValueAsBytes(Json.lenientMapper().readTree(json));
    }

    /** Encodes a container whose type arguments are unknown. Each element must survive as its own class. */
    static Undeclared encodeContainer(Object container) {
        try {
            var unsorted = new AtomicBoolean();
            var output = Json.mapper().writer().withAttribute(StableOrder.UNSORTED, unsorted);
            byte[] json = output.writeValueAsBytes(container); // refuses a cycle
            verifyElements("data", container);
            Json.mapper().readTree(json); // refuses keys that collide
            Payload plain = payload(json);
            Payload sorted = unsorted.get() ? writeSorted(container) : plain;
            return new Undeclared(plain, sorted, refusalWithStart("data", container));
        } catch (JacksonException e) {
            throw Json.invalid("data", e);
        }
    }

    /** Encodes a value as a started client does, without verifying it. */
    static Payload writeSorted(@Nullable Object value) {
        return payload(
                Json.mapper().writer().withAttribute(StableOrder.STARTED, true).writeValueAsBytes(value));
    }

    private static void verifyElements(String path, @Nullable Object value) {
        if (value instanceof Map<?, ?> map) {
            map.forEach((key, member) -> {
                if (!Types.isBuiltIn(key.getClass()) && !(key instanceof Enum)) { // Jackson would store its toString().
                    throw Wire.invalid(path, "cannot store " + path + ": its keys must be strings, numbers or enums");
                }
                verifyElements(path + "." + Wire.text(path, key.toString()), member);
            });
        } else if (value instanceof Collection<?> collection) {
            Object[] elements = collection.toArray();
            for (int i = 0; i < elements.length; i++) {
                verifyElements(path + "." + i, elements[i]);
            }
        } else if (value instanceof Optional<?> optional) {
            verifyElements(path, optional.orElse(null));
        } else if (Types.isInfinite(value)) {
            throw Wire.invalid(path, "cannot store " + path + ": infinity would be read as a string; use a record");
        } else if (value != null) {
            Codec.<Object>of(Types.of(value)).encode(path, value);
        }
    }

    static Payload payload(byte[] json) {
        return Payload.newBuilder()
                .setContentType(Json.CONTENT_TYPE)
                .setData(UnsafeByteOperations.unsafeWrap(json))
                .build();
    }

    @Override
    public Object decode(String contentType, ByteString data) {
        return Json.read(reader, contentType, data);
    }

    @Override
    public Encoded<Object> encodeState(Object state, Supplier<Object> initial) {
        Encoded<Object> encoded = encode(writer, "state", state, initial);
        if (started) {
            checkForStart("state", state);
        }
        return encoded;
    }

    @Override
    public Encoded<Object> encodeExistingState(Object state, Supplier<Object> initial) {
        try {
            return encodeState(state, initial);
        } catch (GestaException e) {
            if (!(e.getCause() instanceof Refusal refusal)) {
                throw e;
            }
            Encoded<Object> unconverted =
                    encode(UNCONVERTED.apply(type).with(writer.getAttributes()), "state", state, initial);
            // The exception's path may contain a map's key, so the warning omits it.
            String problem = "callers, views and sinks receive this state unconverted: " + refusal.getOriginalMessage();
            Warnings.once(type, problem, problem);
            return new Encoded<>(unconverted.payload(), unconverted.copy(), false);
        }
    }

    @Override
    public Object decodeState(String contentType, ByteString data, Supplier<Object> initial) {
        return Json.read(reader, contentType, data, initial);
    }

    @Override
    public Object decodeNewCommand(String contentType, ByteString data) {
        return Json.read(commandReader, contentType, data);
    }

    @Override
    public CommandFields fields() {
        return CommandFields.newBuilder()
                .addAllPaths(SHAPES.apply(type).paths())
                .build();
    }

    @Override
    public String schema(boolean command) {
        return Schemas.of(type, command);
    }

    @Override
    public boolean readsAllOf(Payload payload) {
        byte[] data = payload.getData().toByteArray();
        try {
            return Json.isJson(payload.getContentType())
                    && SHAPES.apply(type).covers(Json.mapper().readTree(data));
        } catch (JacksonException e) {
            return false;
        }
    }
}
