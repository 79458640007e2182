package io.github.gestadb.internal.data;

import io.github.gestadb.GestaException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SortedSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Compares a value with its decoded copy, field by field, because a class's own {@code equals} may ignore some. */
final class Comparison {
    private final List<Object> path = new ArrayList<>();
    private boolean complete = true;

    private Comparison() {}

    /**
     * Reports whether the copy also has the values of the fields that Jackson is configured to ignore.
     *
     * @throws GestaException if any other value differs
     */
    static boolean verify(String root, Object original, Object copy) {
        var comparison = new Comparison();
        comparison.compareAt(root, original, copy);
        return comparison.complete;
    }

    private void compareAt(Object step, @Nullable Object original, @Nullable Object copy) {
        path.add(step);
        compare(original, copy);
        path.remove(path.size() - 1);
    }

    private void compare(@Nullable Object original, @Nullable Object copy) {
        if (original == null || copy == null) {
            require(original == null && copy == null, original == null ? "null would be replaced" : "it would be lost");
        } else if (original instanceof String text) {
            require(Wire.isUnicode(text), "the string has a lone surrogate");
            require(text.equals(copy), "the string would change");
        } else if (original instanceof Optional<?> a && copy instanceof Optional<?> b) {
            compare(a.orElse(null), b.orElse(null));
        } else if (original instanceof Map<?, ?> a && copy instanceof Map<?, ?> b) {
            compareMaps(a, b);
        } else if (original instanceof Collection<?> a && copy instanceof Collection<?> b) {
            compareCollections(a, b);
        } else if (original instanceof JsonNode a && copy instanceof JsonNode b) {
            require(a.equals(Comparison::compareScalars, b), "the tree has a value that JSON cannot represent");
        } else if (original.getClass() != copy.getClass()) {
            throw refusal("%s would be read as %s; declare the exact type, or a sealed interface"
                    .formatted(original.getClass().getName(), copy.getClass().getName()));
        } else if (original instanceof Object[] elements) {
            compareCollections(Arrays.asList(elements), Arrays.asList((Object[]) copy));
        } else if (Types.isBuiltIn(original.getClass()) || original instanceof Enum) {
            require(Objects.deepEquals(original, copy), "the value would change");
        } else {
            compareFields(original, copy);
        }
    }

    private static int compareScalars(JsonNode a, JsonNode b) {
        if (a.isNumber() && b.isNumber()) {
            return a.decimalValue().compareTo(b.decimalValue());
        }
        return a.equals(b) && (!a.isString() || Wire.isUnicode(a.stringValue())) ? 0 : 1;
    }

    private void compareMaps(Map<?, ?> original, Map<?, ?> copy) {
        require(original.keySet().equals(copy.keySet()), "the map's keys would change");
        requireSameOrder(original.keySet(), copy.keySet());
        original.forEach((key, value) -> {
            require(Wire.isUnicode(key.toString()), "a key has a lone surrogate");
            compareAt(key, value, copy.get(key));
        });
    }

    private void compareCollections(Collection<?> original, Collection<?> copy) {
        require(original.size() == copy.size(), "the number of elements would change");
        require((original instanceof Set) == (copy instanceof Set), "it would become a list; declare a Set");
        requireSameOrder(original, copy);
        // A set may have reordered its elements, so equal ones are paired first.
        Map<Object, Object> equal = new HashMap<>();
        if (copy instanceof Set) {
            copy.forEach(element -> equal.put(element, element));
        }
        Iterator<?> copies = StableOrder.elements(copy).iterator();
        int index = 0;
        for (Object element : StableOrder.elements(original)) {
            Object next = copies.next();
            compareAt(index, element, equal.isEmpty() ? next : equal.getOrDefault(element, next));
            index++;
        }
    }

    private void requireSameOrder(Collection<?> original, Collection<?> copy) {
        require(!hasComparator(original) || hasComparator(copy), "the comparator would be lost");
    }

    private static boolean hasComparator(Collection<?> values) {
        return (values instanceof SortedSet<?> set && set.comparator() != null)
                || (values instanceof PriorityQueue<?> queue && queue.comparator() != null);
    }

    private void compareFields(Object original, Object copy) {
        try {
            for (Types.Member member : Types.members(original.getClass())) {
                Object a = member.field().get(original);
                Object b = member.field().get(copy);
                if (member.ignored()) {
                    complete &= Objects.deepEquals(a, b);
                } else {
                    compareField(original.getClass(), member.name(), a, b);
                }
            }
        } catch (IllegalAccessException e) { // Its module is not open.
            require(original.equals(copy), "the value would change");
        }
    }

    private void compareField(Class<?> owner, String name, @Nullable Object original, @Nullable Object copy) {
        try {
            compareAt(name, original, copy);
        } catch (GestaException e) {
            if (owner.isRecord() || isProperty(owner, name)) {
                throw e;
            }
            String remedy = "; Jackson has no property " + name + ", so use a record or add @JsonProperty";
            throw Wire.invalid(e.details().getOrDefault("field", name), e.getMessage() + remedy);
        }
    }

    private static boolean isProperty(Class<?> owner, String name) {
        return Json.properties(Json.MAPPER.constructType(owner))
                .map(properties -> properties.stream()
                        .anyMatch(property -> property.getName().equals(name)))
                .orElse(true);
    }

    private void require(boolean condition, String problem) {
        if (!condition) {
            throw refusal(problem);
        }
    }

    private GestaException refusal(String problem) {
        String field = path.stream().map(Object::toString).collect(Collectors.joining("."));
        return Wire.invalid(field, "cannot store " + field + ": " + problem);
    }
}
