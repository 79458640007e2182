package io.github.gestadb.internal.data;

import java.util.Comparator;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.PriorityBlockingQueue;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.deser.ValueInstantiator;

/** Creates sorted collections, including those whose elements have no natural order. */
final class SortedCollections {
    /**
     * Keeps elements in their stored order until {@link InitialCollections} supplies the field's comparator. A reader
     * uses it if it has this object as an attribute.
     */
    static final Comparator<Object> PROVISIONAL = (added, present) -> added == present ? 0 : 1;

    private static final Map<Class<?>, Function<@Nullable Comparator<?>, Object>> FACTORIES = Map.of(
            TreeMap.class, order -> new TreeMap<>(order),
            TreeSet.class, order -> new TreeSet<>(order),
            ConcurrentSkipListMap.class, order -> new ConcurrentSkipListMap<>(order),
            ConcurrentSkipListSet.class, order -> new ConcurrentSkipListSet<>(order),
            PriorityQueue.class, order -> new PriorityQueue<>(order),
            PriorityBlockingQueue.class, order -> new PriorityBlockingQueue<>(1, order));

    private SortedCollections() {}

    /** Returns Jackson's factory for a class, or null if the class is not a sorted collection. */
    static @Nullable ValueInstantiator instantiator(Class<?> type) {
        var factory = FACTORIES.get(type);
        if (factory == null) {
            return null;
        }
        return new ValueInstantiator.Base(type) {
            @Override
            public boolean canCreateUsingDefault() {
                return true;
            }

            @Override
            public Object createUsingDefault(DeserializationContext context) {
                return factory.apply(context.getAttribute(PROVISIONAL) == null ? null : PROVISIONAL);
            }
        };
    }

    /** Creates an empty collection with the model's order. A read-only view becomes a tree. */
    static @Nullable Object createLike(Object model) {
        Class<?> tree = model instanceof Map ? TreeMap.class : TreeSet.class;
        var factory = FACTORIES.get(Containers.isReadOnly(model) ? tree : model.getClass());
        return factory == null ? null : factory.apply(Containers.comparator(model));
    }
}
