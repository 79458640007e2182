package io.github.gestadb;

import com.google.protobuf.ByteString;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.data.Json;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Payload;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.type.TypeReference;

/** The encoded data of an event, a command, a reply or a state. */
public final class Data {
    final Payload payload;

    Data(Payload payload) {
        this.payload = payload;
    }

    Data(String contentType, ByteString bytes) {
        this(Payload.newBuilder().setContentType(contentType).setData(bytes).build());
    }

    /**
     * Encodes a Protobuf message in binary form, a {@code byte[]} unchanged, and any other value as JSON.
     *
     * @throws GestaException with the path of a field that a reader would not get back
     */
    public static Data of(Object value) {
        return new Data(Codec.encodeAny(value));
    }

    /** Returns JSON text as data. */
    public static Data json(String text) {
        return new Data(Json.CONTENT_TYPE, ByteString.copyFromUtf8(Wire.text("data", text)));
    }

    /** Returns data that is already encoded. */
    public static Data raw(String contentType, byte[] bytes) {
        return new Data(Wire.text("contentType", contentType), ByteString.copyFrom(bytes));
    }

    /**
     * Decodes the data. Fields that the class does not have are skipped.
     *
     * @throws GestaException with the path of a field that is missing or does not fit
     */
    public <T> T as(Class<T> type) {
        return Codec.<T>of(type).decode(contentType(), payload.getData());
    }

    /** Decodes JSON as a generic type, such as a list of records. */
    @SuppressWarnings("unchecked") // The reader is for T.
    public <T> T as(TypeReference<T> type) {
        return (T) Json.read(Json.mapper().readerFor(type), contentType(), payload.getData());
    }

    /** Returns the media type. */
    public String contentType() {
        return payload.getContentType();
    }

    /** Returns the full name of the Protobuf message, or an empty string if it is unknown. */
    public String messageType() {
        return payload.getType();
    }

    /** Returns a copy of the bytes. */
    public byte[] bytes() {
        return payload.getData().toByteArray();
    }

    /** Returns the bytes as UTF-8 text. */
    public String text() {
        return payload.getData().toStringUtf8();
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Data data
                && contentType().equals(data.contentType())
                && payload.getData().equals(data.payload.getData());
    }

    @Override
    public int hashCode() {
        return payload.getData().hashCode();
    }

    @Override
    public String toString() {
        return "Data[" + contentType() + ", " + payload.getData().size() + " bytes]";
    }
}
