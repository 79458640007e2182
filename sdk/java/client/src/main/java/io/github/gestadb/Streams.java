package io.github.gestadb;

import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/** Adapts a blocking source to a stream that fetches nothing ahead. */
final class Streams {
    private Streams() {}

    static <T> Stream<T> of(Supplier<Optional<T>> next, Runnable close) {
        var source = new Spliterators.AbstractSpliterator<T>(Long.MAX_VALUE, Spliterator.ORDERED) {
            @Override
            public boolean tryAdvance(Consumer<? super T> action) {
                Optional<T> element = next.get();
                element.ifPresent(action);
                return element.isPresent();
            }

            @Override
            public @Nullable Spliterator<T> trySplit() {
                return null; // Splitting would buffer elements, and wait for those that do not exist yet.
            }
        };
        return StreamSupport.stream(source, false).onClose(close);
    }
}
