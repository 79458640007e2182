package io.github.gestadb.internal.data;

import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.Spliterator;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.PriorityBlockingQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads, fills and compares the JDK's containers: maps, collections, arrays of objects, and references. */
final class Containers {
    private static final List<Class<?>> TYPES =
            List.of(Map.class, Collection.class, Object[].class, Optional.class, AtomicReference.class);

    // The JDK has no API for these properties, and the classes are private.
    private static final ClassValue<Boolean> CONSTANT = named("java.util.(ImmutableCollections.*|Optional)");
    private static final ClassValue<Boolean> VIEW =
            named("java.util.*(Unmodifiable.*|Map.*(KeySet|Values|EntrySet|SubMap))");
    private static final ClassValue<Boolean> READ_ONLY =
            named("(java.util|kotlin|com.google).*(Immutable|Unmodifiable|Empty|Singleton|Arrays|Builder).*");
    private static final ClassValue<Boolean> HASH_SPLITERATOR = named("java.util.*HashMap.*Spliterator");

    private Containers() {}

    private static ClassValue<Boolean> named(String pattern) {
        return Types.cache(type -> type.getName().matches(pattern));
    }

    static boolean includes(Class<?> type) {
        return TYPES.stream().anyMatch(parent -> parent.isAssignableFrom(type))
                || (Map.Entry.class.isAssignableFrom(type) && Types.isBuiltIn(type));
    }

    static boolean isCollectionOrMap(@Nullable Object value) {
        return value instanceof Collection || value instanceof Map;
    }

    /** Returns the content in a new array. A map's keys and values alternate. */
    static Object[] content(Object container) {
        // Testing for a class is much faster than testing for an interface that the value lacks.
        if (container instanceof ArrayList<?> list) {
            return list.toArray();
        }
        if (container instanceof AbstractMap<?, ?> map) {
            return entries(map);
        }
        if (container instanceof Collection<?> collection) {
            return collection.toArray();
        }
        if (container instanceof Optional<?> optional) {
            return new Object[] {optional.orElse(null)};
        }
        if (container instanceof AtomicReference<?> reference) {
            return new Object[] {reference.get()};
        }
        if (container instanceof Map.Entry<?, ?> entry) {
            return new Object[] {entry.getKey(), entry.getValue()};
        }
        return container instanceof Object[] array ? array.clone() : entries((Map<?, ?>) container);
    }

    private static Object[] entries(Map<?, ?> map) {
        var content = new Object[2 * map.size()];
        int next = 0;
        for (Map.Entry<?, ?> entry : map.entrySet()) {
            content[next++] = entry.getKey();
            content[next++] = entry.getValue();
        }
        return content;
    }

    /** Replaces the content, and reports whether the container has accepted all of it. */
    @SuppressWarnings("unchecked") // The content comes from a container of the same declared type.
    static boolean fill(Object container, Object[] content) {
        try {
            if (container instanceof Map<?, ?> map) {
                map.clear();
                for (int i = 0; i < content.length; i += 2) {
                    ((Map<Object, Object>) map).put(content[i], content[i + 1]);
                }
            } else if (container instanceof List<?> list && list.size() == content.length) { // may have a fixed size
                Iterator<Object> elements = Arrays.asList(content).iterator();
                ((List<Object>) list).replaceAll(unused -> elements.next());
            } else if (container instanceof Collection<?> collection) {
                collection.clear();
                ((Collection<Object>) collection).addAll(Arrays.asList(content));
            } else if (container instanceof AtomicReference<?> reference) {
                ((AtomicReference<Object>) reference).set(content[0]);
            } else if (container instanceof Map.Entry<?, ?> entry) {
                ((Map.Entry<Object, Object>) entry).setValue(content[1]);
            } else {
                System.arraycopy(content, 0, container, 0, content.length);
            }
        } catch (RuntimeException e) { // It is read-only or bounded, or it refuses an element such as null.
            return false;
        }
        return content(container).length == content.length;
    }

    /** Returns the elements of a collection, or the keys of a map. */
    static Collection<?> keys(Object container) {
        return container instanceof Map<?, ?> map ? map.keySet() : (Collection<?>) container;
    }

    static boolean isSorted(Object container) {
        return container instanceof SortedMap || container instanceof SortedSet || isHeap(container);
    }

    static boolean isHeap(Object container) {
        return container instanceof PriorityQueue || container instanceof PriorityBlockingQueue;
    }

    static boolean isHashed(Object container) {
        return container.getClass() == HashMap.class || container.getClass() == HashSet.class;
    }

    /** Reports whether a set is one of the JDK's hash tables, or a view of one. A view forwards these calls. */
    static boolean hasHashOrder(Set<?> set) {
        if (!Types.isBuiltIn(set.getClass())) {
            return false;
        }
        Spliterator<?> elements = set.spliterator();
        if (elements.hasCharacteristics(Spliterator.ORDERED) || set instanceof SortedSet) {
            return false;
        }
        return HASH_SPLITERATOR.get(elements.getClass()) || refusesNull(set);
    }

    /** Distinguishes Set.of and Map.of from the sets that have an order but do not report it, such as EnumSet. */
    private static boolean refusesNull(Set<?> set) {
        try {
            var unused = set.contains(null);
            return false;
        } catch (NullPointerException e) {
            return true;
        } catch (RuntimeException e) { // The view belongs to a collection outside the JDK.
            return false;
        }
    }

    /** Reports whether a container never changes. A read-only one may be a view of one that does. */
    static boolean isConstant(Object container) {
        return !hasDefaultClass(container) && CONSTANT.get(container.getClass());
    }

    static boolean isView(Object value) {
        return VIEW.get(value.getClass());
    }

    static boolean isReadOnly(Object container) {
        return READ_ONLY.get(container.getClass());
    }

    /** Reports whether a collection has a class that Jackson chooses for an interface. */
    static boolean hasDefaultClass(Object container) {
        Class<?> type = container.getClass();
        return type == ArrayList.class || type == LinkedHashSet.class || type == LinkedHashMap.class;
    }

    /** Reports whether the class that Jackson chooses can replace a collection. */
    static boolean isOrdinary(Object container) {
        return hasDefaultClass(container) ? !isAccessOrdered(container) : isReadOnly(container) && !isSorted(container);
    }

    static @Nullable Comparator<?> comparator(Object container) {
        if (hasDefaultClass(container)) {
            return null;
        }
        if (container instanceof SortedMap<?, ?> map) {
            return map.comparator();
        }
        if (container instanceof SortedSet<?> set) {
            return set.comparator();
        }
        if (container instanceof PriorityQueue<?> queue) {
            return queue.comparator();
        }
        return container instanceof PriorityBlockingQueue<?> queue ? queue.comparator() : null;
    }

    /** Reports whether two collections have the same class and settings, as far as those are visible. */
    static boolean behaveAlike(Object a, Object b) {
        return a.getClass() == b.getClass()
                && comparatorClass(a) == comparatorClass(b)
                && capacity(a) == capacity(b)
                && isAccessOrdered(a) == isAccessOrdered(b)
                && Layout.of(a).slots().stream()
                        .filter(slot -> slot.flat() && !slot.member().ignored())
                        .allMatch(slot -> Objects.equals(slot.get(a), slot.get(b)));
    }

    /** Compares the comparators of sorted collections by class, and by their results for the first one's elements. */
    @SuppressWarnings("unchecked") // The collections have the same element type.
    static boolean sortAlike(Object a, Object b) {
        var first = (Comparator<Object>) comparator(a);
        var second = (Comparator<Object>) comparator(b);
        if (first == null || second == null || first.equals(second)) {
            return Objects.equals(first, second);
        }
        Object[] keys = keys(a).toArray();
        return first.getClass() == second.getClass()
                && IntStream.range(1, keys.length)
                        .allMatch(i -> Integer.signum(first.compare(keys[i - 1], keys[i]))
                                == Integer.signum(second.compare(keys[i - 1], keys[i])));
    }

    private static Class<?> comparatorClass(Object container) {
        Comparator<?> comparator = comparator(container);
        return comparator == null ? Comparable.class : comparator.getClass();
    }

    private static long capacity(Object container) {
        return container instanceof BlockingQueue<?> queue
                ? Math.min(Integer.MAX_VALUE, (long) queue.size() + queue.remainingCapacity())
                : Integer.MAX_VALUE;
    }

    @SuppressWarnings("unchecked") // The clone is private.
    private static boolean isAccessOrdered(Object container) {
        if (container.getClass() != LinkedHashMap.class) {
            return false;
        }
        var probe = (Map<Object, Object>) ((LinkedHashMap<?, ?>) container).clone();
        probe.clear();
        List.of("first", "second", "first").forEach(key -> probe.put(key, key));
        return probe.keySet().iterator().next().equals("second");
    }

    /** Creates a collection that behaves like a model, or returns null. Its content is unspecified. */
    static @Nullable Object createLike(Object model) {
        if (model instanceof EnumSet<?> set) {
            return set.clone();
        }
        if (model instanceof HashMap<?, ?> map) {
            return map.clone();
        }
        if (model instanceof EnumMap<?, ?> map) {
            return map.clone();
        }
        if (isSorted(model)) {
            return SortedCollections.createLike(model);
        }
        try {
            return model.getClass().getConstructor().newInstance();
        } catch (ReflectiveOperationException e) {
            return null;
        }
    }
}
