package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonBackReference;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.Stream;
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
    /** The attribute of a reader or writer that is true for a started client. */
    static final Object STARTED = new Object();

    /** The attribute of another writer, whose AtomicBoolean is set if a started one may choose a different order. */
    static final Object UNSORTED = new Object();

    private static final long serialVersionUID = 1;
    private static final int MAX_DEPTH = 6;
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
        Class<?> raw = type.getRawClass();
        boolean hasKeys = Set.class.isAssignableFrom(raw) || Map.class.isAssignableFrom(raw);
        boolean isView = hasKeys && Types.isBuiltIn(raw) && raw.getEnclosingClass() != null;
        boolean mayBeHashed = isView || raw == ConcurrentHashMap.class;
        boolean mayBeRandomized = RANDOMIZED.stream().anyMatch(type::isTypeOrSuperTypeOf);
        return mayBeRandomized || (mayBeHashed && Json.isStandard(standard)) ? new Sorting(type, standard) : standard;
    }

    /** Returns a collection or a map, or a copy of it, in the order in which it is written. */
    static Object ordered(Object container, boolean started) {
        boolean varies = started && variesWithoutStart(container);
        if (!varies && !RANDOMIZED.contains(container.getClass())) {
            return container;
        }
        Collection<?> keys = Containers.keys(container);
        List<?> order = varies ? sortBy(keys, StableOrder::stableText) : sort(keys);
        if (container instanceof Map<?, ?> map) {
            Map<Object, Object> sorted = new LinkedHashMap<>();
            order.forEach(key -> sorted.put(key, map.get(key)));
            return sorted;
        }
        return order;
    }

    /** Reports whether release 0.5 may write a collection or a map in another order in each JVM. */
    private static boolean variesWithoutStart(Object container) {
        if (!Types.isBuiltIn(container.getClass())
                || !(Containers.keys(container) instanceof Set<?> keys)
                || keys.size() < 2) {
            return false;
        }
        return RANDOMIZED.contains(container.getClass())
                ? keys.stream().anyMatch(key -> textMayVary(key, 0))
                : Containers.hasHashOrder(keys);
    }

    /** Returns the elements of a collection in the order in which they are written. */
    static Collection<?> elements(Collection<?> values) {
        return RANDOMIZED.contains(values.getClass()) ? sort(values) : values;
    }

    /** Reports whether elements are in the order in which a hash table is written. The writer may predate start. */
    static boolean isWrittenOrder(Collection<?> values, boolean started) {
        List<?> stored = new ArrayList<>(values);
        return stored.equals(sort(values)) || (started && stored.equals(sortBy(values, StableOrder::stableText)));
    }

    private static List<?> sort(Collection<?> values) {
        return sortBy(values, value -> printsIdentity(value) ? describe(value, 0) : String.valueOf(value));
    }

    /** Returns the key by which a started handler sorts. It is that of release 0.5 unless that one can vary. */
    private static String stableText(@Nullable Object value) {
        try {
            return textMayVary(value, 0) ? describe(value, 0) : String.valueOf(value);
        } catch (RuntimeException | StackOverflowError e) { // A toString may follow a lazy or cyclic reference.
            return describe(value, 0);
        }
    }

    /** The class of a nested set or map does not count, because a snapshot may change it. */
    private static boolean textMayVary(@Nullable Object value, int depth) {
        if (value == null || Types.isCommonScalar(value) || value instanceof Enum || depth == MAX_DEPTH) {
            return false;
        }
        boolean hasKeys = value instanceof Set || value instanceof Map;
        if (printsIdentity(value) || (hasKeys && Containers.keys(value).size() > 1)) {
            return true;
        }
        if (Layout.of(value).kind() == Layout.Kind.CONTAINER) {
            return Arrays.stream(Containers.content(value)).anyMatch(part -> textMayVary(part, depth + 1));
        }
        return !Types.isPlatform(value.getClass())
                && storedSlots(Layout.of(value)).anyMatch(slot -> textMayVary(slot.get(value), depth + 1));
    }

    /** Sorts values so that equal content has the same position, whatever their toString and equals do. */
    static List<?> sortByContent(Collection<?> values) {
        return sortBy(values, value -> describe(value, 0));
    }

    private static List<?> sortBy(Collection<?> values, Function<Object, String> text) {
        record Keyed(String key, Object value) {}
        List<Keyed> keyed = new ArrayList<>(values.size());
        values.forEach(value -> keyed.add(new Keyed(text.apply(value), value)));
        keyed.sort(Comparator.comparing(Keyed::key));
        List<Object> sorted = new ArrayList<>(keyed.size());
        keyed.forEach(element -> sorted.add(element.value()));
        return sorted;
    }

    private static boolean printsIdentity(@Nullable Object value) {
        return value != null
                && !Types.isCommonScalar(value)
                && !Types.overrides(value.getClass(), "toString")
                && !Types.overrides(value.getClass(), "hashCode");
    }

    private static String describe(@Nullable Object value, int depth) {
        if (value == null || depth == MAX_DEPTH) {
            return "null";
        }
        Layout layout = Layout.of(value);
        if (value instanceof Map<?, ?> map) {
            return describe(map.entrySet(), depth);
        }
        if (layout.kind() == Layout.Kind.CONTAINER) {
            var parts = Arrays.stream(Containers.content(value)).map(part -> describe(part, depth + 1));
            return (value instanceof Set ? parts.sorted() : parts).toList().toString();
        }
        if (Types.isPlatform(value.getClass()) || value instanceof Enum) {
            return Arrays.deepToString(new Object[] {value});
        }
        return value.getClass().getName()
                + storedSlots(layout)
                        .map(slot -> describe(slot.get(value), depth + 1))
                        .toList();
    }

    private static Stream<Layout.Slot> storedSlots(Layout layout) {
        boolean hasProperties = layout.slots().stream().anyMatch(Layout.Slot::stored);
        return layout.slots().stream()
                .filter(slot -> hasProperties ? slot.stored() : !slot.member().ignored())
                .filter(slot -> !slot.member().field().isAnnotationPresent(JsonBackReference.class));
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
            if (context.getAttribute(UNSORTED) instanceof AtomicBoolean unsorted && variesWithoutStart(value)) {
                unsorted.set(true);
            }
            boolean started = Boolean.TRUE.equals(context.getAttribute(STARTED));
            standard.serialize(ordered(value, started), output, context);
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
