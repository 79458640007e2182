package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Filter;
import io.github.gestadb.v1.ReadOrder;
import io.github.gestadb.v1.ReadRequest;
import java.util.function.Consumer;

/** Selects the events of a stream, a topic or a shard. An event must match all filters. */
@CheckReturnValue
public final class Read {
    final ReadRequest proto;

    private Read(ReadRequest.Builder request) {
        this.proto = request.build();
    }

    /** Reads one stream. */
    public static Read stream(String topic, String key) {
        return new Read(ReadRequest.newBuilder().setStream(new StreamId(topic, key).toProto()));
    }

    /** Reads all streams of a topic. */
    public static Read topic(String topic) {
        return new Read(ReadRequest.newBuilder().setTopic(Wire.text("topic", topic)));
    }

    /** Reads all topics of a shard. */
    public static Read shard(int shard) {
        return new Read(ReadRequest.newBuilder().setShard(Wire.unsigned("shard", shard)));
    }

    /** Sets the starting point. */
    public Read from(Point point) {
        return new Read(proto.toBuilder().setFrom(point.text()));
    }

    /** Resumes from a position that the same read has returned. An empty one leaves the starting point unchanged. */
    public Read after(String position) {
        return position.isEmpty() ? this : from(Point.position(position));
    }

    /** Waits for new events, and for the topic to be created. The read then reconnects without limit. */
    public Read follow() {
        return new Read(proto.toBuilder().setFollow(true));
    }

    /** Returns the newest events first. */
    public Read backwards() {
        return new Read(proto.toBuilder().setBackwards(true));
    }

    /** Returns at most this many events. */
    public Read limit(long limit) {
        if (limit < 1) {
            throw Wire.invalid("limit", "the limit must be positive, got " + limit);
        }
        return new Read(proto.toBuilder().setLimit(limit));
    }

    /** Selects the events that have one of these types. */
    public Read types(String... types) {
        return filter(only -> only.addAllTypes(Wire.texts("types", types)));
    }

    /** Selects the events that have all of these tags. */
    public Read tags(String... tags) {
        return filter(only -> only.addAllTags(Wire.texts("tags", tags)));
    }

    /** Selects the streams whose keys have this prefix. */
    public Read keyPrefix(String prefix) {
        return filter(only -> only.setKeyPrefix(Wire.text("keyPrefix", prefix)));
    }

    /** Sets a CEL expression that must be true. */
    public Read where(String expression) {
        return filter(only -> only.setWhere(Wire.text("where", expression)));
    }

    /** Sets a query that must match. */
    public Read matching(EventQuery query) {
        return filter(only -> only.getQueryBuilder().clearItems().addAllItems(query.items));
    }

    /** Reads the node's own replica, which may miss recent events. */
    public Read stale() {
        return new Read(proto.toBuilder().setStale(true));
    }

    /** Merges the partitions of a topic by recorded time. */
    public Read byTime() {
        return new Read(proto.toBuilder().setOrder(ReadOrder.READ_ORDER_RECORDED));
    }

    /** Applies schema migrations. */
    public Read migrated() {
        return new Read(proto.toBuilder().setLatest(true));
    }

    /** Converts Protobuf data that a schema describes to JSON. */
    public Read asJson() {
        return new Read(proto.toBuilder().setJson(true));
    }

    private Read filter(Consumer<Filter.Builder> change) {
        var request = proto.toBuilder();
        change.accept(request.getFilterBuilder());
        return new Read(request);
    }
}
