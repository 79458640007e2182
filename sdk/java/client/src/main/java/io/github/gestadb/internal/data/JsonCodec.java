package io.github.gestadb.internal.data;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.github.gestadb.v1.CommandFields;
import io.github.gestadb.v1.Payload;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.ObjectWriter;

/** Encodes records and other classes with Jackson. */
final class JsonCodec extends Codec<Object> {
    private static final ClassValue<Shape> SHAPES = Types.cache(Shape::of);

    private final Class<?> type;
    private final ObjectReader reader;
    private final ObjectWriter writer;

    JsonCodec(Class<?> type) {
        this.type = type;
        this.reader = Json.MAPPER.readerFor(type);
        this.writer = Json.MAPPER.writerFor(type);
    }

    @Override
    public Encoded<Object> encode(String root, Object value) {
        try {
            byte[] json = writer.writeValueAsBytes(value);
            Object copy = reader.readValue(json);
            return new Encoded<>(payload(json), copy, Comparison.verify(root, value, copy));
        } catch (JacksonException e) {
            throw Json.invalid(root, e);
        }
    }

    /** Encodes a container whose type arguments are unknown. Each element must survive as its own class. */
    static Payload encodeContainer(Object container) {
        try {
            byte[] json = Json.MAPPER.writeValueAsBytes(container); // refuses a cycle
            verifyElements("data", container);
            Json.MAPPER.readTree(json); // refuses keys that collide
            return payload(json);
        } catch (JacksonException e) {
            throw Json.invalid("data", e);
        }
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
        } else if (value != null) {
            Codec.<Object>of(Types.of(value)).encode(path, value);
        }
    }

    private static Payload payload(byte[] json) {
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
    public CommandFields fields() {
        return CommandFields.newBuilder().addAllPaths(SHAPES.get(type).paths()).build();
    }

    @Override
    public boolean readsAllOf(Payload payload) {
        byte[] data = payload.getData().toByteArray();
        try {
            return Json.isJson(payload.getContentType()) && SHAPES.get(type).covers(Json.MAPPER.readTree(data));
        } catch (JacksonException e) {
            return false;
        }
    }
}
