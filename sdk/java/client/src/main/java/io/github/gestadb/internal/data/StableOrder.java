package io.github.gestadb.internal.data;

import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.jsontype.TypeSerializer;
import tools.jackson.databind.ser.ValueSerializerModifier;
import tools.jackson.databind.ser.std.StdContainerSerializer;
import tools.jackson.databind.type.CollectionType;
import tools.jackson.databind.type.MapType;

/**
 * Sorts the maps and sets whose order can differ in each JVM, as the hash code of an enum does. The server compares a
 * repeated request, and a recomputed snapshot, by its bytes.
 */
final class StableOrder extends ValueSerializerModifier {
    private static final long serialVersionUID = 1;
    private static final List<Class<?>> RANDOMIZED = List.of(
            HashMap.class,
            HashSet.class,
            Map.of(1, 1, 2, 2).getClass(),
            Set.of(1, 2).getClass(),
            Set.of(1, 2, 3).getClass());

    @Override
    public ValueSerializer<?> modifyMapSerializer(
            SerializationConfig config, MapType type, BeanDescription.Supplier bean, ValueSerializer<?> standard) {
        return sorting(type, standard);
    }

    @Override
    public ValueSerializer<?> modifyCollectionSerializer(
            SerializationConfig config,
            CollectionType type,
            BeanDescription.Supplier bean,
            ValueSerializer<?> standard) {
        return sorting(type, standard);
    }

    /** Jackson selects a serializer by the declared type, such as Map, if the elements are polymorphic. */
    private static ValueSerializer<?> sorting(JavaType type, ValueSerializer<?> standard) {
        return RANDOMIZED.stream().anyMatch(type::isTypeOrSuperTypeOf) ? new Sorting(type, standard) : standard;
    }

    private static Object ordered(Object container) {
        if (!RANDOMIZED.contains(container.getClass())) {
            return container;
        }
        if (container instanceof Map<?, ?> map) {
            Map<Object, Object> sorted = new LinkedHashMap<>();
            sort(map.keySet()).forEach(key -> sorted.put(key, map.get(key)));
            return sorted;
        }
        return sort((Collection<?>) container);
    }

    /** Returns the elements of a collection in the order in which they are written. */
    static Collection<?> elements(Collection<?> values) {
        return RANDOMIZED.contains(values.getClass()) ? sort(values) : values;
    }

    private static List<?> sort(Collection<?> values) {
        return values.stream().sorted(Comparator.comparing(Objects::toString)).toList();
    }

    private static final class Sorting extends StdContainerSerializer<Object> {
        private final JavaType type;
        private final ValueSerializer<Object> standard;

        @SuppressWarnings("unchecked") // It accepts any map, or any collection.
        Sorting(JavaType type, ValueSerializer<?> standard) {
            super(type.getRawClass());
            this.type = type;
            this.standard = (ValueSerializer<Object>) standard;
        }

        @Override
        public ValueSerializer<?> createContextual(SerializationContext context, BeanProperty property) {
            return new Sorting(type, standard.createContextual(context, property));
        }

        @Override
        public boolean isEmpty(SerializationContext context, Object value) {
            return standard.isEmpty(context, value);
        }

        @Override
        public void serialize(Object value, JsonGenerator output, SerializationContext context) {
            standard.serialize(ordered(value), output, context);
        }

        @Override
        public void serializeWithType(
                Object value, JsonGenerator output, SerializationContext context, TypeSerializer tag) {
            standard.serializeWithType(value, output, context, tag); // A sorted copy would have another class name.
        }

        @Override
        protected StdContainerSerializer<?> _withValueTypeSerializer(TypeSerializer tag) {
            return standard instanceof StdContainerSerializer<?> container
                    ? new Sorting(type, container.withValueTypeSerializer(tag))
                    : this;
        }

        @Override
        public JavaType getContentType() {
            return type.getContentType();
        }

        @Override
        public @Nullable ValueSerializer<?> getContentSerializer() {
            return null; // Jackson then looks it up.
        }

        @Override
        public boolean hasSingleElement(Object value) {
            return (value instanceof Map<?, ?> map ? map.size() : ((Collection<?>) value).size()) == 1;
        }
    }
}
