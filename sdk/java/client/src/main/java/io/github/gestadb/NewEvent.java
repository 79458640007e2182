package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.data.Types;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Event;
import io.github.gestadb.v1.Payload;
import java.time.Instant;

/** An event to append. Its data is encoded when it is created. */
@CheckReturnValue
public final class NewEvent {
    final Event proto;

    NewEvent(Event.Builder event) {
        this.proto = event.build();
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
        Payload payload = Codec.encodeAny(data);
        return new NewEvent(Event.newBuilder()
                .setType(Wire.text("type", type))
                .setContentType(payload.getContentType())
                .setData(payload.getData()));
    }

    /** Sets the idempotency key. Without one, the event gets a new ID each time it is appended. */
    public NewEvent withId(String id) {
        return new NewEvent(proto.toBuilder().setId(Wire.id(id)));
    }

    /** Sets the version of the type's schema. */
    public NewEvent withSchemaVersion(int version) {
        return new NewEvent(proto.toBuilder().setSchemaVersion(Wire.unsigned("version", version)));
    }

    /** Sets the time at which the event occurred. */
    public NewEvent withTime(Instant time) {
        return new NewEvent(proto.toBuilder().setTime(Wire.timestamp(time)));
    }

    /** Sets the producer, as a URI reference. */
    public NewEvent withSource(String source) {
        return new NewEvent(proto.toBuilder().setSource(Wire.text("source", source)));
    }

    /** Adds a metadata entry, such as {@code correlation_id}. */
    public NewEvent withMetadata(String name, String value) {
        return new NewEvent(proto.toBuilder().putMetadata(Wire.text("metadata", name), Wire.text(name, value)));
    }

    /** Adds tags, by which reads and conditions can select the event. */
    public NewEvent withTags(String... tags) {
        return new NewEvent(proto.toBuilder().addAllTags(Wire.texts("tags", tags)));
    }
}
