package io.github.gestadb.internal.data;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Distinguishes a field that caches a computed value from one whose value a copy has lost. Neither of these is stored:
 *
 * <pre>{@code
 * private long cachedTotal; // total() computes it from the lines
 * private long discount;    // only the constructor sets it
 * }</pre>
 *
 * <p>Refusing both would break classes that release 0.6 accepts, and ignoring both would lose an event's discount. A field
 * is therefore accepted if the copy's methods compute the same value again. Names only select the methods to call; the
 * comparison with the original decides.
 */
final class CachedFields {
    private CachedFields() {}

    /**
     * Lets the copy compute a field that only the original has set. The result is kept only if a second call leaves it
     * unchanged, so a counter is not mistaken for a cache.
     */
    static void compute(Layout.Slot slot, Object original, Object copy) {
        Object unset = slot.get(copy);
        Object expected = slot.get(original);
        if (!Layout.isImmutable(unset) || Objects.equals(unset, expected)) {
            return;
        }
        for (Method method : candidates(slot.member().field())) {
            Object first = call(method, copy);
            Object computed = slot.get(copy);
            boolean repeatable =
                    Objects.deepEquals(first, call(method, copy)) && Objects.equals(computed, slot.get(copy));
            if (!repeatable && !Objects.equals(unset, slot.get(copy))) {
                slot.set(copy, unset);
                return;
            }
            if (method.getName().equals("hashCode")) {
                call(method, original); // Decoding a set may have hashed only the copy.
            }
        }
    }

    /** Returns the getters, and the methods that the field is named after, as cachedTotal is after total(). */
    private static List<Method> candidates(Field field) {
        String name = field.getName().toLowerCase(Locale.ROOT);
        return Arrays.stream(field.getDeclaringClass().getDeclaredMethods())
                .filter(method -> method.getParameterCount() == 0 && method.getReturnType() != void.class)
                .filter(method -> !Modifier.isStatic(method.getModifiers()))
                .filter(method -> method.getName().matches("hashCode|toString|(get|is)\\p{Lu}.*")
                        || name.contains(method.getName().toLowerCase(Locale.ROOT)))
                .filter(Method::trySetAccessible)
                .sorted(Comparator.comparing(Method::getName))
                .toList();
    }

    private static @Nullable Object call(Method method, Object target) {
        try {
            return method.invoke(target);
        } catch (ReflectiveOperationException e) { // The comparison then refuses the field.
            return null;
        }
    }
}
