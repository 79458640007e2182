package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import com.google.protobuf.ByteString;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.data.Types;
import io.github.gestadb.internal.data.Undeclared;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Event;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** An event to append. Its data is encoded when it is created. */
@CheckReturnValue
public final class NewEvent {
    final Event proto;

    /** Has the forms of the data, unless the event was already encoded. */
    private final @Nullable Undeclared data;

    NewEvent(Event.Builder event) {
        this(event, null);
    }

    private NewEvent(Event.Builder event, @Nullable Undeclared data) {
        this.proto = event.build();
        this.data = data;
    }

    private NewEvent with(Event.Builder event) {
        return new NewEvent(event, data);
    }

    ByteString bytes(boolean started) {
        return data == null ? proto.getData() : data.payload(started).getData();
    }

    /** Returns an event whose type is the simple name of its class, or that in {@link StoredAs}. */
    public static NewEvent of(Object event) {
        if (event instanceof NewEvent encoded) {
            return encoded;
        }
        Class<?> type = Types.of(event);
        return of(Types.name(type), event).withSchemaVersion(Types.version(type));
    }

    /** Returns an event with any data that {@link Data#of} accepts. */
    public static NewEvent of(String type, Object data) {
        Undeclared encoded = Codec.encodeUndeclared(data);
        var event = Event.newBuilder()
                .setType(Wire.text("type", type))
                .setContentType(encoded.plain().getContentType())
                .setData(encoded.plain().getData());
        return new NewEvent(event, encoded);
    }

    /** Sets the idempotency key. Without one, the event gets a new ID each time it is appended. */
    public NewEvent withId(String id) {
        return with(proto.toBuilder().setId(Wire.id(id)));
    }

    /** Sets the version of the type's schema. */
    public NewEvent withSchemaVersion(int version) {
        return with(proto.toBuilder().setSchemaVersion(Wire.unsigned("version", version)));
    }

    /** Sets the time at which the event occurred. */
    public NewEvent withTime(Instant time) {
        return with(proto.toBuilder().setTime(Wire.timestamp(time)));
    }

    /** Sets the producer, as a URI reference. */
    public NewEvent withSource(String source) {
        return with(proto.toBuilder().setSource(Wire.text("source", source)));
    }

    /** Adds a metadata entry, such as {@code correlation_id}. */
    public NewEvent withMetadata(String name, String value) {
        return with(proto.toBuilder().putMetadata(Wire.text("metadata", name), Wire.text(name, value)));
    }

    /** Adds tags, by which reads and conditions can select the event. */
    public NewEvent withTags(String... tags) {
        return with(proto.toBuilder().addAllTags(Wire.texts("tags", tags)));
    }
}
