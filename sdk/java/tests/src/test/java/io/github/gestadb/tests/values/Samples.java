package io.github.gestadb.tests.values;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.springframework.util.ReflectionUtils;

/** Builds, prints and modifies values without the SDK's own reflection. */
public final class Samples {
    private Samples() {}

    /** Adds elements to a collection, or keys to a map. */
    @SuppressWarnings("unchecked")
    public static <T> T with(T container, Object... elements) {
        for (Object element : elements) {
            if (container instanceof Map<?, ?> map) {
                ((Map<Object, String>) map).put(element, "value");
            } else {
                ((Collection<Object>) container).add(element);
            }
        }
        return container;
    }

    /** Prints a value. {@code exact} includes the classes of collections. */
    static String print(Object value, boolean exact) {
        if (value instanceof Map || value instanceof Collection) {
            Collection<?> elements = value instanceof Map<?, ?> map ? map.entrySet() : (Collection<?>) value;
            Stream<String> texts = elements.stream().map(String::valueOf);
            boolean hashed = value.getClass().getSimpleName().matches("(Concurrent)?Hash.*");
            boolean sorted = value instanceof SortedMap || value instanceof SortedSet;
            // A collection of another kind or with another comparator is not the same value.
            String kind = (value instanceof Set ? "set" : "") + (sorted && isReversed(value) ? "reversed" : "");
            return (exact ? value.getClass().getName() : kind) + (hashed || !exact ? texts.sorted() : texts).toList();
        }
        if (isGenerated(value)) {
            return fields(value)
                    .map(field -> print(get(field, value), exact))
                    .toList()
                    .toString();
        }
        return value == null
                ? "null"
                : value.getClass().getName() + ":" + (value instanceof Date date ? date.toInstant() : value);
    }

    private static boolean isReversed(Object sorted) {
        return (sorted instanceof SortedMap<?, ?> map ? map.comparator() : ((SortedSet<?>) sorted).comparator())
                != null;
    }

    /** Lists changes that a decider could make to a value. {@code other} supplies different field values. */
    static List<Runnable> changes(Object value, Object other) {
        List<Runnable> changes = new ArrayList<>();
        if (value instanceof Map<?, ?> map) {
            changes.add(map::clear);
        } else if (value instanceof Collection<?> collection) {
            changes.add(() -> collection.remove(collection.iterator().next()));
        } else if (value instanceof AtomicLong counter) {
            changes.add(counter::incrementAndGet);
        } else if (value instanceof AtomicReference<?> reference) {
            changes.add(() -> reference.set(null));
        } else if (value instanceof StringBuilder text) {
            changes.add(() -> text.append('!'));
        } else if (isGenerated(value)) {
            fields(value).forEach(field -> {
                changes.addAll(changes(get(field, value), get(field, other)));
                if (!Modifier.isFinal(field.getModifiers())) {
                    changes.add(() -> ReflectionUtils.setField(field, value, get(field, other)));
                }
            });
        }
        return changes;
    }

    private static boolean isGenerated(Object value) {
        return value != null && value.getClass().getPackageName().equals("generated");
    }

    private static Stream<Field> fields(Object value) {
        return Arrays.stream(value.getClass().getDeclaredFields())
                .filter(field -> field.getName().matches("\\w+\\d"));
    }

    private static Object get(Field field, Object owner) {
        field.setAccessible(true);
        return ReflectionUtils.getField(field, owner);
    }
}
