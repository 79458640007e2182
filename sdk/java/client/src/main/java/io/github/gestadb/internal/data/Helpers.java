package io.github.gestadb.internal.data;

import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Compares the objects that a class creates for its own use, such as locks and formatters. */
final class Helpers {
    private static final Pattern IDENTITY_HASH = Pattern.compile("@\\p{XDigit}+");
    private static final Pattern MAPPER =
            Pattern.compile(".*\\.jackson\\.databind\\..*Mapper|com\\.google\\.gson\\.Gson");

    private Helpers() {}

    /** Compares values of one class that has no accessible fields. */
    static boolean areEquivalent(Object original, Object copy) {
        List<?> settings = settings(original);
        return settings != null && settings.equals(settings(copy));
    }

    /** Reports whether two objects show no difference, but may have a hidden one, such as the seed of a Random. */
    @SuppressWarnings("ReferenceEquality") // An object has no hidden difference from itself.
    static boolean areOpaque(@Nullable Object original, @Nullable Object copy) {
        if (original == null || copy == null || original == copy || original.getClass() != copy.getClass()) {
            return false;
        }
        Class<?> type = original.getClass();
        if (!Types.isPlatform(type)) {
            return isMapper(type);
        }
        return Layout.isImmutable(original)
                && !Types.overrides(type, "equals")
                && settings(original) == null
                && text(original).equals(text(copy));
    }

    static boolean isMapper(Class<?> type) {
        return MAPPER.matcher(type.getName()).matches();
    }

    /** Returns what determines an object's behavior, or null if that is unknown. */
    private static @Nullable List<?> settings(Object value) {
        if (value instanceof Pattern pattern) {
            return List.of(pattern.pattern(), pattern.flags());
        }
        if (value instanceof DateTimeFormatter format) {
            return Arrays.asList(
                    text(format),
                    format.getLocale(),
                    format.getZone(),
                    format.getChronology(),
                    format.getDecimalStyle(),
                    format.getResolverStyle(),
                    format.getResolverFields());
        }
        Class<?> type = value.getClass();
        boolean lock = type == Object.class || value instanceof Lock || value instanceof ReadWriteLock;
        boolean empty = !Types.isPlatform(type)
                && !(value instanceof Enum)
                && Types.members(type).isEmpty();
        return lock || empty || type.isHidden() ? List.of() : null;
    }

    private static String text(Object value) {
        return IDENTITY_HASH.matcher(value.toString()).replaceAll("");
    }
}
