package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonIgnoreType;
import com.fasterxml.jackson.annotation.JsonIncludeProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.github.gestadb.Data;
import io.github.gestadb.StoredAs;
import java.lang.annotation.Annotation;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Reflection on an application's classes. */
public final class Types {
    /** An instance field, and whether Jackson is configured to omit it. */
    record Member(Field field, String name, boolean ignored) {}

    private static final ClassValue<List<Member>> MEMBERS = cache(Types::findMembers);
    private static final ClassValue<List<String>> INHERITED = cache(type -> Stream.of(type.getMethods())
            .filter(method -> method.getDeclaringClass() == Object.class)
            .map(Method::getName)
            .toList());

    private Types() {}

    static <V> ClassValue<V> cache(Function<Class<?>, V> compute) {
        return new ClassValue<>() {
            @Override
            protected V computeValue(Class<?> type) {
                return compute.apply(type);
            }
        };
    }

    /** Returns the class of a value. An enum constant may have an anonymous subclass. */
    public static Class<?> of(Object value) {
        return value instanceof Enum<?> constant ? constant.getDeclaringClass() : value.getClass();
    }

    /** Returns the stored name of a command or event. */
    public static String name(Class<?> type) {
        StoredAs stored = type.getAnnotation(StoredAs.class);
        if (stored != null && !stored.value().isEmpty()) {
            return stored.value();
        }
        if (isBuiltIn(type) || type.isAnonymousClass() || type == Data.class || JsonNode.class.isAssignableFrom(type)) {
            throw Wire.invalid("type", type.getName() + " does not name a command or event; pass the name too");
        }
        return type.getSimpleName();
    }

    public static int version(Class<?> type) {
        StoredAs stored = type.getAnnotation(StoredAs.class);
        return stored == null ? 0 : Wire.unsigned("version", stored.version());
    }

    /** Returns the concrete classes of a sealed hierarchy. A concrete class includes itself. */
    public static Set<Class<?>> variants(Class<?> type) {
        Set<Class<?>> variants = new LinkedHashSet<>();
        if (type != Object.class && (type.isEnum() || !Modifier.isAbstract(type.getModifiers()))) {
            variants.add(type);
        }
        if (isSealed(type)) {
            for (Class<?> permitted : type.getPermittedSubclasses()) {
                variants.addAll(variants(permitted));
            }
        }
        return variants;
    }

    public static boolean isSealed(Class<?> type) {
        return type.isSealed() && !type.isEnum() && !isBuiltIn(type);
    }

    static boolean isBuiltIn(Class<?> type) {
        return type.getPackageName().startsWith("java.");
    }

    /** Reports whether a class belongs to the JDK, including its internal packages. */
    static boolean isPlatform(Class<?> type) {
        return type.getClassLoader() == null || isBuiltIn(type);
    }

    /** Recognizes the most frequent immutable values without a lookup. */
    static boolean isCommonScalar(Object value) {
        return value instanceof String || value instanceof Long || value instanceof Integer || value instanceof Boolean;
    }

    public static boolean isInfinite(@Nullable Object value) {
        return (value instanceof Double real && real.isInfinite())
                || (value instanceof Float single && single.isInfinite());
    }

    static boolean isKotlin(Class<?> type) {
        return Stream.of(type.getAnnotations())
                .anyMatch(annotation -> annotation.annotationType().getName().equals("kotlin.Metadata"));
    }

    /** Reports whether a class overrides a method of Object. */
    public static boolean overrides(Class<?> type, String method) {
        return !INHERITED.get(type).contains(method);
    }

    /** Reports whether a class has an instance field with this name, ignoring case. */
    public static boolean hasField(Class<?> type, String name) {
        return members(type).stream().anyMatch(member -> member.name().equalsIgnoreCase(name));
    }

    static List<Member> members(Class<?> type) {
        return MEMBERS.get(type);
    }

    private static List<Member> findMembers(Class<?> type) {
        List<Member> members = new ArrayList<>();
        for (Class<?> owner = type; owner != null && !isBuiltIn(owner); owner = owner.getSuperclass()) {
            for (Field field : owner.getDeclaredFields()) {
                if (!Modifier.isStatic(field.getModifiers()) && !field.isSynthetic()) {
                    field.trySetAccessible();
                    JsonProperty property = annotation(field, JsonProperty.class);
                    String name = property == null || property.value().isEmpty() ? field.getName() : property.value();
                    members.add(new Member(field, name, isIgnored(type, field, name)));
                }
            }
        }
        return List.copyOf(members);
    }

    private static boolean isIgnored(Class<?> type, Field field, String name) {
        JsonIgnore ignore = annotation(field, JsonIgnore.class);
        JsonProperty property = annotation(field, JsonProperty.class);
        JsonIgnoreProperties excluded = type.getAnnotation(JsonIgnoreProperties.class);
        JsonIncludeProperties included = type.getAnnotation(JsonIncludeProperties.class);
        return Modifier.isTransient(field.getModifiers())
                || field.getType().isAnnotationPresent(JsonIgnoreType.class)
                || (ignore != null && ignore.value())
                || (property != null && property.access() == JsonProperty.Access.WRITE_ONLY)
                || (excluded != null && List.of(excluded.value()).contains(name))
                || (included != null && !List.of(included.value()).contains(name));
    }

    static List<Method> accessors(Field field) {
        return Stream.of(field.getDeclaringClass().getDeclaredMethods())
                .filter(method -> Stream.of("", "get", "is", "set")
                        .anyMatch(prefix -> method.getName().equalsIgnoreCase(prefix + field.getName())))
                .toList();
    }

    /** Returns an annotation of a field or its accessors. */
    static <A extends Annotation> @Nullable A annotation(Field field, Class<A> type) {
        for (Method method : accessors(field)) {
            if (method.isAnnotationPresent(type)) {
                return method.getAnnotation(type);
            }
        }
        return field.getAnnotation(type);
    }
}
