package io.github.gestadb.internal.data;

import java.lang.reflect.Field;
import java.util.Arrays;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Recognizes the {@code @Nullable} of any library. */
final class Nullability {
    private static final Predicate<String> IS_NULLABLE =
            Pattern.compile("L(.*[/$])?(Nullable|CheckForNull);").asMatchPredicate();
    private static final ClassValue<Set<String>> COMPONENTS =
            Types.cache(type -> RecordClassFile.annotatedComponents(type, IS_NULLABLE));

    private Nullability() {}

    /** Reports whether a field, or the record component that it stores, is declared nullable. */
    static boolean isNullable(Field field) {
        boolean visible = Stream.of(
                        field.getAnnotations(), field.getAnnotatedType().getAnnotations())
                .flatMap(Arrays::stream)
                .map(annotation -> annotation.annotationType().descriptorString())
                .anyMatch(IS_NULLABLE);
        Class<?> owner = field.getDeclaringClass();
        return visible || (owner.isRecord() && COMPONENTS.get(owner).contains(field.getName()));
    }
}
