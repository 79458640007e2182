package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.QueryItem;
import java.util.List;
import java.util.stream.Stream;

/** Selects events by their types and tags, for a read or an append condition. */
@CheckReturnValue
public final class EventQuery {
    final List<QueryItem> items;

    private EventQuery(Stream<QueryItem> items) {
        this.items = items.toList();
    }

    /** Matches the events that have one of these types, or all events if there are none. */
    public static EventQuery types(String... types) {
        var item = QueryItem.newBuilder().addAllTypes(Wire.texts("types", types));
        return new EventQuery(Stream.of(item.build()));
    }

    /** Matches the events that have all of these tags. */
    public static EventQuery tags(String... tags) {
        return types().withTags(tags);
    }

    /** Matches the events of this query that also have all of these tags. */
    public EventQuery withTags(String... tags) {
        List<String> checked = Wire.texts("tags", tags);
        return new EventQuery(
                items.stream().map(item -> item.toBuilder().addAllTags(checked).build()));
    }

    /** Matches the events of either query. A query has up to 16 alternatives. */
    public EventQuery or(EventQuery other) {
        return new EventQuery(Stream.concat(items.stream(), other.items.stream()));
    }
}
