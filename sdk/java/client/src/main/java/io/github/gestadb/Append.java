package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.AppendRequest;
import io.github.gestadb.v1.StreamAppend;
import java.util.ArrayList;
import java.util.List;

/** An atomic write to one or more streams of a shard. */
@CheckReturnValue
public final class Append {
    final AppendRequest proto;

    /** The events of all streams, in the request's order. */
    private final List<NewEvent> allEvents;

    private Append(AppendRequest.Builder request, List<NewEvent> allEvents) {
        this.proto = request.build();
        this.allEvents = allEvents;
    }

    private Append with(AppendRequest.Builder request) {
        return new Append(request, allEvents);
    }

    /** Returns the request, with the data in the form that the client sends. */
    AppendRequest.Builder request(boolean started) {
        var request = proto.toBuilder();
        var events = allEvents.iterator();
        for (var stream : request.getStreamsBuilderList()) {
            for (var event : stream.getEventsBuilderList()) {
                event.setData(events.next().bytes(started));
            }
        }
        return request;
    }

    /** Appends events to a stream. Each is a {@link NewEvent}, or an argument of {@link NewEvent#of(Object)}. */
    public static Append to(String topic, String key, Object... events) {
        return to(topic, key, List.of(events));
    }

    /** Appends a list of events to a stream. */
    public static Append to(String topic, String key, List<?> events) {
        return new Append(AppendRequest.newBuilder(), List.of()).and(topic, key, events);
    }

    /** Also appends to another stream. */
    public Append and(String topic, String key, Object... events) {
        return and(topic, key, List.of(events));
    }

    /** Also appends a list of events to another stream. */
    public Append and(String topic, String key, List<?> events) {
        var stream =
                StreamAppend.newBuilder().setTopic(Wire.text("topic", topic)).setKey(Wire.text("key", key));
        List<NewEvent> all = new ArrayList<>(allEvents);
        for (Object event : events) {
            NewEvent encoded = NewEvent.of(event);
            stream.addEvents(encoded.proto);
            all.add(encoded);
        }
        return new Append(proto.toBuilder().addStreams(stream), all);
    }

    /** Sets the precondition of the stream that was added last. */
    public Append expecting(Expected expected) {
        var request = proto.toBuilder();
        request.getStreamsBuilder(request.getStreamsCount() - 1).setExpectation(expected.proto);
        return with(request);
    }

    /** Adds a precondition on a stream that is not written. */
    public Append guardedBy(String topic, String key, Expected expected) {
        var request = proto.toBuilder();
        request.addGuardsBuilder()
                .setTopic(Wire.text("topic", topic))
                .setKey(Wire.text("key", key))
                .setExpectation(expected.proto);
        return with(request);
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
        return with(request);
    }

    /** Sets the idempotency key of the whole write. A duplicate returns the first result. */
    public Append withId(String id) {
        return with(proto.toBuilder().setCommandId(Wire.id(id)));
    }

    /** Fails if a topic does not exist, instead of creating it. */
    public Append requireTopics() {
        return with(proto.toBuilder().setNoCreate(true));
    }

    /** Allows appending to a deleted stream. */
    public Append allowRecreation() {
        return with(proto.toBuilder().setNewLife(true));
    }
}
