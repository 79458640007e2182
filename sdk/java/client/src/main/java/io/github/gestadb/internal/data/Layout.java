package io.github.gestadb.internal.data;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.introspect.BeanPropertyDefinition;

/** Describes where the instances of a class keep their content, for the code that traverses values. */
record Layout(Kind kind, List<Slot> slots) {
    enum Kind {
        /** Neither the value nor anything in it can change. */
        IMMUTABLE,
        /** A map, a collection, an array of objects, or a reference such as Optional. */
        CONTAINER,
        /** One of the {@link MutableScalars}. */
        SCALAR,
        OBJECT,
        /** An object in a module that is not open to reflection. */
        CLOSED
    }

    /**
     * An instance field.
     *
     * @param type the declared class, or the one that an annotation selects
     * @param stored whether Jackson writes it as a property
     * @param lazy whether it caches a lazy property of Kotlin or Lombok
     * @param flat whether its type has only immutable values
     */
    record Slot(Types.Member member, Class<?> type, boolean stored, boolean lazy, boolean flat) {
        @Nullable
        Object get(Object owner) {
            try {
                return member.field().get(owner);
            } catch (IllegalAccessException e) {
                throw new IllegalStateException("cannot read " + member.field(), e);
            }
        }

        void set(Object owner, @Nullable Object value) {
            try {
                member.field().set(owner, value);
            } catch (IllegalAccessException e) {
                throw new IllegalStateException("cannot set " + member.field(), e);
            }
        }
    }

    /** Common prefixes that distinguish a field's name from its property's. */
    private static final String FIELD_PREFIX = "^(m?_|(m|is)(?=\\p{Lu}))";

    private static final int MAX_FLAT_DEPTH = 4;
    private static final List<Class<?>> VALUE_TYPES =
            List.of(Enum.class, BigDecimal.class, BigInteger.class, ZoneId.class, MessageLite.class, ByteString.class);
    private static final Function<Class<?>, Layout> LAYOUTS = Json.cache(Layout::create);

    static Layout of(Object value) {
        return LAYOUTS.apply(value.getClass());
    }

    static Layout ofClass(Class<?> type) {
        return LAYOUTS.apply(type);
    }

    static boolean isImmutable(@Nullable Object value) {
        return value == null || Types.isCommonScalar(value) || of(value).kind == Kind.IMMUTABLE;
    }

    private static Layout create(Class<?> type) {
        if (isValueType(type) || Types.isPlatform(type) || type.isArray()) {
            return new Layout(kindWithoutFields(type), List.of());
        }
        List<Types.Member> members = Types.members(type);
        boolean container = Containers.includes(type);
        if (!members.stream().allMatch(member -> member.field().trySetAccessible())) {
            return new Layout(container ? Kind.CONTAINER : Kind.CLOSED, List.of());
        }
        Set<String> properties = container || type.isRecord() ? Set.of() : propertyNames(type);
        List<Slot> slots = new ArrayList<>();
        for (Types.Member member : members) {
            Field field = member.field();
            boolean lazy = isLazy(field);
            boolean property = type.isRecord()
                    || properties.contains(field.getName())
                    || properties.contains(field.getName().replaceFirst(FIELD_PREFIX, ""));
            slots.add(new Slot(
                    member,
                    decodedType(field),
                    property && !lazy && !member.ignored(),
                    lazy,
                    isFlat(field.getType(), 0)));
        }
        if (container) {
            return new Layout(Kind.CONTAINER, slots);
        }
        return new Layout(hasConstantFields(type, 0) ? Kind.IMMUTABLE : Kind.OBJECT, slots);
    }

    private static Class<?> decodedType(Field field) {
        JsonDeserialize explicit = Types.annotation(field, JsonDeserialize.class);
        return explicit == null || explicit.as() == Void.class ? field.getType() : explicit.as();
    }

    private static Kind kindWithoutFields(Class<?> type) {
        if (Containers.includes(type)) {
            return Kind.CONTAINER;
        }
        return MutableScalars.includes(type) ? Kind.SCALAR : Kind.IMMUTABLE;
    }

    static boolean isValueType(Class<?> type) {
        return type.isPrimitive() || VALUE_TYPES.stream().anyMatch(parent -> parent.isAssignableFrom(type));
    }

    private static boolean isFlat(Class<?> type, int depth) {
        if (isValueType(type)) {
            return true;
        }
        if (!Modifier.isFinal(type.getModifiers()) || kindWithoutFields(type) != Kind.IMMUTABLE) {
            return false;
        }
        return depth < MAX_FLAT_DEPTH && hasConstantFields(type, depth + 1);
    }

    private static boolean hasConstantFields(Class<?> type, int depth) {
        return Types.members(type).stream()
                .map(Types.Member::field)
                .allMatch(field -> Modifier.isFinal(field.getModifiers()) && isFlat(field.getType(), depth));
    }

    private static Set<String> propertyNames(Class<?> type) {
        Set<String> names = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
        try {
            var bean = Json.mapper()
                    ._serializationContext()
                    .introspectBeanDescription(Json.mapper().constructType(type));
            bean.findProperties().stream()
                    .filter(BeanPropertyDefinition::couldSerialize)
                    .forEach(property -> names.add(property.getInternalName()));
            return Collections.unmodifiableSet(names);
        } catch (JacksonException | IllegalArgumentException e) { // An ignored field may have any class.
            return Set.of();
        }
    }

    private static boolean isLazy(Field field) {
        String type = field.getGenericType().getTypeName();
        if (type.startsWith("kotlin.Lazy")) {
            return field.getName().endsWith("$delegate");
        }
        if (!type.equals("java.util.concurrent.atomic.AtomicReference<java.lang.Object>")) {
            return false;
        }
        // Lombok's getter returns the property's own type, and there is no setter.
        List<Method> accessors = Types.accessors(field);
        return accessors.size() == 1
                && accessors.get(0).getParameterCount() == 0
                && !accessors.get(0).getReturnType().isAssignableFrom(AtomicReference.class);
    }
}
