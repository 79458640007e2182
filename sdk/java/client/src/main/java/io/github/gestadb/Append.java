package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.AppendRequest;
import io.github.gestadb.v1.StreamAppend;
import java.util.List;

/** An atomic write to one or more streams of a shard. */
@CheckReturnValue
public final class Append {
    final AppendRequest proto;

    private Append(AppendRequest.Builder request) {
        this.proto = request.build();
    }

    /** Appends events to a stream. Each is a {@link NewEvent}, or an argument of {@link NewEvent#of(Object)}. */
    public static Append to(String topic, String key, Object... events) {
        return to(topic, key, List.of(events));
    }

    /** Appends a list of events to a stream. */
    public static Append to(String topic, String key, List<?> events) {
        return new Append(AppendRequest.newBuilder().addStreams(stream(topic, key, events)));
    }

    /** Also appends to another stream. */
    public Append and(String topic, String key, Object... events) {
        return and(topic, key, List.of(events));
    }

    /** Also appends a list of events to another stream. */
    public Append and(String topic, String key, List<?> events) {
        return new Append(proto.toBuilder().addStreams(stream(topic, key, events)));
    }

    private static StreamAppend stream(String topic, String key, List<?> events) {
        var stream =
                StreamAppend.newBuilder().setTopic(Wire.text("topic", topic)).setKey(Wire.text("key", key));
        events.forEach(event -> stream.addEvents(NewEvent.of(event).proto));
        return stream.build();
    }

    /** Sets the precondition of the stream that was added last. */
    public Append expecting(Expected expected) {
        var request = proto.toBuilder();
        request.getStreamsBuilder(request.getStreamsCount() - 1).setExpectation(expected.proto);
        return new Append(request);
    }

    /** Adds a precondition on a stream that is not written. */
    public Append guardedBy(String topic, String key, Expected expected) {
        var request = proto.toBuilder();
        request.addGuardsBuilder()
                .setTopic(Wire.text("topic", topic))
                .setKey(Wire.text("key", key))
                .setExpectation(expected.proto);
        return new Append(request);
    }

    /** Fails with {@link ErrorCode#CONFLICT} if the topic has any matching event. */
    public Append failIfMatch(String topic, EventQuery query) {
        return failIfMatch(topic, query, "");
    }

    /** Fails with {@link ErrorCode#CONFLICT} if the topic has a matching event after {@link EventReader#head()}. */
    public Append failIfMatch(String topic, EventQuery query, String head) {
        var request = proto.toBuilder();
        request.addConditionsBuilder()
                .setTopic(Wire.text("topic", topic))
                .setAfter(head)
                .getFailIfEventsMatchBuilder()
                .addAllItems(query.items);
        return new Append(request);
    }

    /** Sets the idempotency key of the whole write. A duplicate returns the first result. */
    public Append withId(String id) {
        return new Append(proto.toBuilder().setCommandId(Wire.id(id)));
    }

    /** Fails if a topic does not exist, instead of creating it. */
    public Append requireTopics() {
        return new Append(proto.toBuilder().setNoCreate(true));
    }

    /** Allows appending to a deleted stream. */
    public Append allowRecreation() {
        return new Append(proto.toBuilder().setNewLife(true));
    }
}
