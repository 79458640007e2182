package io.github.gestadb.internal.data;

import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.ser.ValueSerializerModifier;
import tools.jackson.databind.type.CollectionType;
import tools.jackson.databind.type.MapType;

/**
 * Sorts the results of {@code Map.of} and {@code Set.of}, whose order differs in each JVM. The server compares a
 * repeated request, and a recomputed snapshot, by its bytes.
 */
final class StableOrder extends ValueSerializerModifier {
    private static final long serialVersionUID = 1;
    private static final List<Class<?>> RANDOMIZED = List.of(
            Map.of(1, 1, 2, 2).getClass(),
            Set.of(1, 2).getClass(),
            Set.of(1, 2, 3).getClass());

    @Override
    public ValueSerializer<?> modifyMapSerializer(
            SerializationConfig config, MapType type, BeanDescription.Supplier bean, ValueSerializer<?> standard) {
        return RANDOMIZED.contains(type.getRawClass()) ? new Sorting(standard) : standard;
    }

    @Override
    public ValueSerializer<?> modifyCollectionSerializer(
            SerializationConfig config,
            CollectionType type,
            BeanDescription.Supplier bean,
            ValueSerializer<?> standard) {
        return RANDOMIZED.contains(type.getRawClass()) ? new Sorting(standard) : standard;
    }

    /** Returns the elements of a collection in the order in which they are written. */
    static Collection<?> elements(Collection<?> values) {
        return RANDOMIZED.contains(values.getClass()) ? sort(values) : values;
    }

    private static List<?> sort(Collection<?> values) {
        return values.stream().sorted(Comparator.comparing(Object::toString)).toList();
    }

    private static final class Sorting extends ValueSerializer<Object> {
        private final ValueSerializer<Object> standard;

        @SuppressWarnings("unchecked") // It accepts any map, or any collection.
        Sorting(ValueSerializer<?> standard) {
            this.standard = (ValueSerializer<Object>) standard;
        }

        @Override
        public ValueSerializer<?> createContextual(SerializationContext context, BeanProperty property) {
            return new Sorting(standard.createContextual(context, property));
        }

        @Override
        public boolean isEmpty(SerializationContext context, Object value) {
            return standard.isEmpty(context, value);
        }

        @Override
        public void serialize(Object value, JsonGenerator output, SerializationContext context) {
            if (value instanceof Map<?, ?> map) {
                Map<Object, Object> sorted = new LinkedHashMap<>();
                sort(map.keySet()).forEach(key -> sorted.put(key, map.get(key)));
                standard.serialize(sorted, output, context);
            } else {
                standard.serialize(sort((Collection<?>) value), output, context);
            }
        }
    }
}
