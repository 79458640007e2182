package io.github.gestadb.internal.data;

import java.lang.reflect.Constructor;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.PropertyName;

/**
 * Moves the content of each decoded collection into the collection that its field initially has. JSON does not record a
 * collection's class, so Jackson would replace the TreeMap in a field of type Map with a LinkedHashMap.
 */
@SuppressWarnings("ReferenceEquality") // A replacement equals the original, so only its identity shows the change.
final class InitialCollections {
    private final boolean state;
    private final boolean started;
    private final Visited visited = new Visited();

    private InitialCollections(boolean state, boolean started) {
        this.state = state;
        this.started = started;
    }

    /** Decodes a value. {@code initial} creates the initial state if the value is an entity's state. */
    static @Nullable Object read(ObjectReader reader, byte[] json, @Nullable Supplier<?> initial) {
        return read(reader, configured -> configured.readValue(json), initial);
    }

    static @Nullable Object read(
            ObjectReader reader, Function<ObjectReader, Object> decode, @Nullable Supplier<?> initial) {
        boolean started = Boolean.TRUE.equals(reader.getAttributes().getAttribute(StableOrder.STARTED));
        try {
            return restore(decode.apply(reader), initial, started);
        } catch (JacksonException e) {
            boolean needsComparator = e.getCause() instanceof ClassCastException;
            if (!needsComparator) {
                throw e;
            }
            Object value =
                    restore(decode.apply(reader.withAttribute(SortedCollections.PROVISIONAL, true)), initial, started);
            if (lacksComparator(value, new Visited())) {
                throw e;
            }
            return value;
        }
    }

    private static boolean lacksComparator(@Nullable Object value, Visited visited) {
        if (value == null || Layout.isImmutable(value) || !visited.isFirstVisit(value)) {
            return false;
        }
        Layout layout = Layout.of(value);
        if (layout.kind() == Layout.Kind.CONTAINER) {
            return SortedCollections.PROVISIONAL.equals(Containers.comparator(value))
                    || Arrays.stream(Containers.content(value)).anyMatch(part -> lacksComparator(part, visited));
        }
        return layout.slots().stream()
                .anyMatch(slot -> !slot.member().ignored() && lacksComparator(slot.get(value), visited));
    }

    private static @Nullable Object restore(@Nullable Object value, @Nullable Supplier<?> initial, boolean started) {
        if (value == null || Layout.isImmutable(value)) {
            return value;
        }
        Prototype prototype = initial == null ? null : Prototype.of(initial.get(), initial.get());
        return new InitialCollections(initial != null, started).visit(value, prototype, value.getClass(), "content");
    }

    /** Returns a value or its replacement. {@code owner} and {@code field} identify it in warnings. */
    private Object visit(Object value, @Nullable Prototype prototype, Class<?> owner, String field) {
        if (prototype != null && prototype.value() == value) {
            return value;
        }
        // Two fields may initially have the same object, which only the first can take.
        boolean taken = prototype != null && !visited.isFirstVisit(prototype.value());
        Prototype initial = prototype != null && taken ? new Prototype(prototype.twin(), prototype.twin()) : prototype;
        return switch (Layout.of(value).kind()) {
            case OBJECT -> visitObject(value, initial);
            case CONTAINER -> visitContainer(value, initial, owner, field);
            default -> value;
        };
    }

    private Object visitObject(Object value, @Nullable Prototype inherited) {
        boolean applies = inherited != null && inherited.value().getClass() == value.getClass();
        if (value instanceof Record) {
            return visitRecord(value, applies ? inherited : Prototype.forObject(value));
        }
        if (visited.isFirstVisit(value)) {
            visitFields(value, applies ? inherited : Prototype.forObject(value));
        }
        return value;
    }

    private Object visitRecord(Object value, @Nullable Prototype prototype) {
        List<Layout.Slot> slots = Layout.of(value).slots();
        Object result = value;
        for (Layout.Slot slot : slots) {
            Object decoded = slot.flat() || !slot.stored() ? null : slot.get(value);
            if (decoded != null) {
                Object restored = visitField(value, slot, decoded, prototype == null ? null : prototype.field(slot));
                result = restored == decoded ? result : with(result, slot, restored);
            }
        }
        return result;
    }

    /** Copies a record with one component replaced, unless its constructor refuses that. */
    private static Object with(Object value, Layout.Slot replaced, Object component) {
        List<Layout.Slot> slots = Layout.of(value).slots();
        Class<?>[] types =
                slots.stream().map(slot -> slot.member().field().getType()).toArray(Class<?>[]::new);
        Object[] arguments = slots.stream()
                .map(slot -> slot.equals(replaced) ? component : slot.get(value))
                .toArray();
        try {
            Constructor<?> canonical = value.getClass().getDeclaredConstructor(types);
            canonical.setAccessible(true);
            return canonical.newInstance(arguments);
        } catch (ReflectiveOperationException e) {
            warn(value.getClass(), replaced.member().name());
            return value;
        }
    }

    private void visitFields(Object value, @Nullable Prototype prototype) {
        List<Layout.Slot> slots = Layout.of(value).slots();
        var initial = new IdentityHashMap<Layout.Slot, Prototype>(slots.size());
        List<Object> targets = new ArrayList<>(List.of(value));
        if (prototype != null && !hasView(value)) {
            slots.forEach(slot -> initial.put(slot, prototype.field(slot)));
            if (!prototype.isShared() && !value.getClass().isHidden()) {
                // A comparator may read the fields of the object that created it.
                slots.forEach(slot -> slot.set(prototype.value(), slot.get(value)));
                targets.add(prototype.value());
            }
        }
        for (Layout.Slot slot : slots) {
            Object decoded = slot.flat() || slot.member().ignored() ? null : slot.get(value);
            // A collection may be stored through accessors of another name.
            if (decoded != null && (slot.stored() || Containers.isCollectionOrMap(decoded))) {
                Object restored = visitField(value, slot, decoded, initial.get(slot));
                if (restored != decoded) {
                    targets.forEach(target -> slot.set(target, restored));
                }
            }
        }
    }

    /** Reports whether a field may be a view of another one, which replacing that collection would disconnect. */
    private static boolean hasView(Object value) {
        for (Layout.Slot slot : Layout.of(value).slots()) {
            Object field = slot.get(value);
            if (field != null && Containers.isView(field) && !isDecoded(value.getClass(), slot)) {
                return true;
            }
        }
        return false;
    }

    private static boolean isDecoded(Class<?> owner, Layout.Slot slot) {
        return Json.beanDeserializer(Json.mapper(), owner)
                .map(bean ->
                        bean.findProperty(PropertyName.construct(slot.member().name())))
                .isPresent();
    }

    private Object visitField(Object owner, Layout.Slot slot, Object decoded, @Nullable Prototype prototype) {
        Object restored =
                visit(decoded, prototype, owner.getClass(), slot.member().name());
        return restored == decoded || slot.type().isInstance(restored) ? restored : decoded;
    }

    private Object visitContainer(Object value, @Nullable Prototype prototype, Class<?> owner, String field) {
        Object[] content = Containers.content(value);
        Map<Object, Prototype> initial = prototype == null ? Map.of() : prototype.elements();
        boolean replaced = false;
        for (int i = 0; i < content.length; i++) {
            Object element = content[i];
            if (!Layout.isImmutable(element)) {
                content[i] = visit(element, elementPrototype(initial, value, content, i), owner, field);
                replaced |= content[i] != element;
            }
        }
        if (prototype != null && needsConversion(value, prototype.value())) {
            Object model = prototype.value();
            Object target = prototype.isShared() || Containers.isReadOnly(model) ? Containers.createLike(model) : model;
            boolean filled = target != null && Containers.fill(target, content);
            if (target == null || !filled) {
                warn(owner, field);
            } else if (!losesOrder(value, target)) {
                return target;
            }
        }
        return replaced ? withContent(value, content) : value;
    }

    private static @Nullable Prototype elementPrototype(
            Map<Object, Prototype> initial, Object container, Object[] content, int index) {
        if (initial.isEmpty()) {
            return null;
        }
        if (container instanceof Map) {
            return index % 2 == 0 ? null : initial.get(content[index - 1]);
        }
        return initial.get(index);
    }

    private static Object withContent(Object container, Object[] content) {
        if (container instanceof Optional) {
            return Optional.of(content[0]);
        }
        if (!Containers.isReadOnly(container)) {
            Containers.fill(container, content);
            return container;
        }
        if (container instanceof Map) {
            Map<Object, Object> map = new LinkedHashMap<>();
            Containers.fill(map, content);
            return Containers.isSorted(container) ? container : Collections.unmodifiableMap(map);
        }
        return container instanceof List ? Collections.unmodifiableList(Arrays.asList(content)) : container;
    }

    private static boolean needsConversion(Object decoded, Object model) {
        boolean compatible = decoded instanceof Map
                ? model instanceof Map
                : decoded instanceof Collection && model instanceof Collection;
        if (!compatible || Containers.behaveAlike(decoded, model)) {
            return false;
        }
        if (Containers.isReadOnly(decoded)) { // The class has wrapped or copied what Jackson passed.
            return Containers.isSorted(model);
        }
        Comparator<?> order = Containers.comparator(decoded);
        boolean sortedByClass = Containers.isSorted(decoded)
                && (!Containers.isSorted(model) || (order != null && !order.equals(SortedCollections.PROVISIONAL)));
        boolean becameList = model instanceof LinkedHashSet && decoded instanceof List;
        return !sortedByClass && (becameList || !Containers.isOrdinary(model));
    }

    /**
     * Reports whether a hash table would discard an order that the writer chose, because the field had been assigned
     * another collection. A state's hash tables are recognized by the order in which they are written.
     */
    private boolean losesOrder(Object decoded, Object target) {
        if (!Containers.isHashed(target) || decoded instanceof List) {
            return false;
        }
        Object[] stored = Containers.keys(decoded).toArray();
        boolean writtenByTable = state && StableOrder.isWrittenOrder(Containers.keys(decoded), started);
        return !writtenByTable && !Arrays.equals(stored, Containers.keys(target).toArray());
    }

    private static void warn(Class<?> owner, String field) {
        Warnings.once(
                owner,
                field,
                "the stored content of " + field + " does not fit the collection that the field"
                        + " initially has, so it is read as another class; for a state, increase stateVersion");
    }
}
