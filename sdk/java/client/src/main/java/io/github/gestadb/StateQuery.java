package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.v1.StateRequest;

/** Selects the current or a past state of one entity. Create it with {@link Entity#state}. */
@CheckReturnValue
public final class StateQuery<S> {
    final StateRequest proto;
    final StateDecoder<S> states;

    private StateQuery(StateRequest.Builder request, StateDecoder<S> states) {
        this.proto = request.setAsJson(states.asJson()).build();
        this.states = states;
    }

    /** Selects the encoded state of a kind whose definition the caller lacks. */
    public static StateQuery<Data> of(String kind, String key) {
        return new StateQuery<>(request(kind, key), StateDecoder.UNTYPED);
    }

    static <S> StateQuery<S> typed(Definition<S, ?, ?> kind, String key) {
        return new StateQuery<>(request(kind.kind(), key), StateDecoder.of(kind));
    }

    private static StateRequest.Builder request(String kind, String key) {
        return StateRequest.newBuilder().setKind(Wire.text("kind", kind)).setKey(Wire.text("key", key));
    }

    /** Selects the state up to and including a revision, a time or a position. */
    public StateQuery<S> at(Point point) {
        return new StateQuery<>(proto.toBuilder().setAt(point.text()), states);
    }

    /** Ignores snapshots. */
    public StateQuery<S> fromEvents() {
        return new StateQuery<>(proto.toBuilder().setFromEvents(true), states);
    }
}
