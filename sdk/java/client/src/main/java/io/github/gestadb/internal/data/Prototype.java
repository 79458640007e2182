package io.github.gestadb.internal.data;

import java.lang.reflect.Constructor;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.deser.CreatorProperty;
import tools.jackson.databind.node.ObjectNode;

/**
 * The initial value of an object or a field. It is created twice, because a part that both results share, such as a
 * constant, must not be modified.
 */
record Prototype(Object value, Object twin) {
    private static final int MAX_DEPTH = 8;
    private static final Function<Class<?>, Factory> FACTORIES = Json.cache(Factory::new);

    static @Nullable Prototype of(@Nullable Object value, @Nullable Object twin) {
        return value == null || twin == null || value.getClass() != twin.getClass() ? null : new Prototype(value, twin);
    }

    /** Returns what an object was before Jackson set its collections, or null if that is unknown or irrelevant. */
    static @Nullable Prototype forObject(Object decoded) {
        return FACTORIES.apply(decoded.getClass()).prototype(decoded);
    }

    @SuppressWarnings("ReferenceEquality") // Equal objects can still be changed separately.
    boolean isShared() {
        return value == twin;
    }

    @Nullable
    Prototype field(Layout.Slot slot) {
        return of(slot.get(value), slot.get(twin));
    }

    /** Returns the prototypes of a map's values by key, or of another container's elements by index. */
    Map<Object, Prototype> elements() {
        if (Layout.of(value).kind() != Layout.Kind.CONTAINER || value instanceof Set) {
            return Map.of();
        }
        Map<Object, Prototype> elements = new HashMap<>();
        if (value instanceof Map<?, ?> map) {
            Map<?, ?> twins = new HashMap<>((Map<?, ?>) twin);
            map.forEach((key, element) -> elements.put(key, of(element, twins.get(key))));
            return Collections.unmodifiableMap(elements);
        }
        Object[] content = Containers.content(value);
        Object[] twins = Containers.content(twin);
        for (int i = 0; i < Math.min(content.length, twins.length); i++) {
            elements.put(i, of(content[i], twins[i]));
        }
        return Collections.unmodifiableMap(elements);
    }

    private static boolean hasSpecialCollection(@Nullable Object value, int depth) {
        if (value == null || Layout.isImmutable(value)) {
            return false;
        }
        boolean special = Containers.isCollectionOrMap(value)
                && (value instanceof LinkedHashSet || !Containers.isOrdinary(value));
        if (special || depth == MAX_DEPTH) {
            return true;
        }
        Layout layout = Layout.of(value);
        if (layout.kind() == Layout.Kind.CONTAINER) {
            return Arrays.stream(Containers.content(value)).anyMatch(part -> hasSpecialCollection(part, depth + 1));
        }
        return layout.slots().stream().anyMatch(slot -> hasSpecialCollection(slot.get(value), depth + 1));
    }

    /** Creates initial instances with a default constructor, or by decoding an object without its collections. */
    private static final class Factory {
        private final @Nullable Constructor<?> constructor;
        private final List<String> optionalCollections;
        private volatile boolean useful;

        Factory(Class<?> type) {
            constructor = Arrays.stream(type.getDeclaredConstructors())
                    .filter(candidate -> candidate.getParameterCount() == 0)
                    .filter(candidate ->
                            !Types.isKotlin(type) || !Modifier.isPrivate(candidate.getModifiers())) // a singleton
                    .filter(Constructor::trySetAccessible)
                    .findFirst()
                    .orElse(null);
            optionalCollections = constructor == null ? optionalCollections(type) : List.of();
            useful = constructor != null || !optionalCollections.isEmpty();
        }

        private static List<String> optionalCollections(Class<?> type) {
            List<String> names = new ArrayList<>();
            Json.beanDeserializer(Json.mapper(), type)
                    .ifPresent(bean -> bean.properties().forEachRemaining(property -> {
                        boolean hasDefault = !(property instanceof CreatorProperty)
                                || (Types.isKotlin(type) && !property.isRequired());
                        if (hasDefault && property.getType().isContainerType()) {
                            names.add(property.getName());
                        }
                    }));
            return names;
        }

        @Nullable
        Prototype prototype(Object decoded) {
            Object value = useful ? create(decoded) : null;
            if (value == null || value.getClass() != decoded.getClass()) {
                return null;
            }
            useful = hasSpecialCollection(value, 0);
            return useful ? of(value, create(decoded)) : null;
        }

        private @Nullable Object create(Object decoded) {
            try {
                if (constructor != null) {
                    return constructor.newInstance();
                }
                JsonNode tree = Json.mapper().valueToTree(decoded);
                return tree instanceof ObjectNode object
                        ? Json.mapper().treeToValue(object.remove(optionalCollections), decoded.getClass())
                        : null;
            } catch (ReflectiveOperationException | JacksonException e) { // Writing warns of a collection that changes.
                return null;
            }
        }
    }
}
