package io.github.gestadb;

import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.v1.EntityState;
import java.util.OptionalInt;
import java.util.function.Function;

/** How a caller requests and decodes the states of a kind. */
record StateDecoder<S>(Function<EntityState, S> decode, OptionalInt version, boolean asJson) {
    static final StateDecoder<Data> UNTYPED =
            new StateDecoder<>(state -> new Data(state.getContentType(), state.getData()), OptionalInt.empty(), true);

    static <S> StateDecoder<S> of(Definition<S, ?, ?> kind) {
        return new StateDecoder<>(
                kind::decodeState,
                OptionalInt.of(kind.declaration().getState().getVersion()),
                kind.messages().isEmpty());
    }
}
