package io.github.gestadb;

import io.github.gestadb.internal.data.Types;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Event;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** An event in the log. */
public sealed class RecordedEvent permits ReadEvent, Delivery {
    private final io.github.gestadb.v1.RecordedEvent recorded;
    private final Event event;

    RecordedEvent(io.github.gestadb.v1.RecordedEvent recorded) {
        this.recorded = recorded;
        this.event = recorded.getEvent();
    }

    /** Returns the topic, which is also an entity's kind. */
    public String topic() {
        return recorded.getTopic();
    }

    /** Returns the stream's key. */
    public String key() {
        return recorded.getKey();
    }

    /** Returns the event's number in its stream. */
    public long revision() {
        return recorded.getRevision();
    }

    /** Returns the event's number in its shard. */
    public long offset() {
        return recorded.getOffset();
    }

    /** Returns the time at which the server stored the event. */
    public Instant recorded() {
        return Wire.instant(recorded.getRecordedUnixNanos());
    }

    /** Returns who wrote the event, if the topic was audited at that time. */
    public Optional<Caller> caller() {
        return Caller.of(recorded.getCaller());
    }

    /** Returns the event's ID. */
    public String id() {
        return event.getId();
    }

    /** Returns the event's type. */
    public String type() {
        return event.getType();
    }

    /** Reports whether the event marks its stream as deleted. */
    public boolean isTombstone() {
        return type().equals(Wire.TOMBSTONE);
    }

    /** Returns the version of the type's schema. */
    public int schemaVersion() {
        return event.getSchemaVersion();
    }

    /** Returns the time at which the event occurred, according to its producer. */
    public Optional<Instant> time() {
        return Wire.instantIf(event.hasTime(), event.getTime());
    }

    /** Returns the producer, or an empty string. */
    public String source() {
        return event.getSource();
    }

    /** Returns the metadata, such as {@code traceparent}. */
    public Map<String, String> metadata() {
        return event.getMetadataMap();
    }

    /** Returns the tags. */
    public List<String> tags() {
        return event.getTagsList();
    }

    /** Returns the encoded data. */
    public Data data() {
        return new Data(event.getContentType(), event.getData());
    }

    /** Decodes the data. Of a sealed interface, it selects the class with the event's type and version. */
    public <T> T as(Class<T> target) {
        if (!Types.isSealed(target)) {
            return data().as(target);
        }
        for (Class<?> variant : Types.variants(target)) {
            if (Types.name(variant).equals(type()) && Types.version(variant) == schemaVersion()) {
                return target.cast(data().as(variant));
            }
        }
        throw Wire.invalid("type", target + " has no class for " + type() + " version " + schemaVersion());
    }

    @Override
    public String toString() {
        return type() + " " + topic() + "/" + key() + "@" + revision();
    }
}
