package io.github.gestadb.internal.data;

import static java.util.Objects.requireNonNull;

import io.github.gestadb.GestaException;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.PriorityBlockingQueue;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Compares a value with its decoded copy, field by field, because a class's own {@code equals} may ignore some. */
final class Comparison {
    private final List<Object> path = new ArrayList<>(4);
    private final boolean state;
    private @Nullable IdentityHashMap<Object, Object> compared;
    private Types.@Nullable Member member; // the innermost field of the path
    private final Class<?> rootType;
    private boolean complete = true;

    private Comparison(Class<?> rootType, boolean state) {
        this.rootType = rootType;
        this.state = state;
    }

    /**
     * Reports whether the copy also has the values of the ignored fields and the helper objects.
     *
     * @throws GestaException if any other value differs
     */
    static boolean verify(String root, Object original, @Nullable Object copy, boolean state) {
        var comparison = new Comparison(original.getClass(), state);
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
        } else if (original instanceof JsonNode a && copy instanceof JsonNode b) {
            require(a.equals(Comparison::compareScalars, b), "the tree has a value that JSON cannot represent");
        } else if (Types.isCommonScalar(original)) {
            requireSameClass(original, copy);
            require(original.equals(copy), "the value would change");
        } else if (original != copy) {
            compareObjects(original, copy);
        }
    }

    private void compareObjects(Object original, Object copy) {
        Layout layout = Layout.of(original);
        if (layout.kind() == Layout.Kind.CONTAINER) {
            compareContainers(original, copy);
            return;
        }
        requireSameClass(original, copy);
        if (original instanceof Record && layout.kind() != Layout.Kind.CLOSED) {
            compareFields(layout, original, copy);
        } else if (layout.kind() == Layout.Kind.SCALAR) {
            require(
                    Objects.deepEquals(MutableScalars.content(original), MutableScalars.content(copy)),
                    "the value would change");
        } else if (!layout.slots().isEmpty()) {
            compareInstances(layout, original, copy);
        } else {
            require(original.equals(copy) || Helpers.areEquivalent(original, copy), "the value would change");
        }
    }

    private void requireSameClass(Object original, Object copy) {
        if (original.getClass() != copy.getClass()) {
            throw refusal("%s would be read as %s; %s"
                    .formatted(original.getClass().getName(), copy.getClass().getName(), remedyForClass()));
        }
    }

    private String remedyForClass() {
        String remedy = "declare the exact type, or a sealed interface";
        if (rootType.getTypeParameters().length == 0) {
            return remedy;
        }
        return "Java erases type arguments, so put the value in a record with a component of the type "
                + rootType.getSimpleName() + "<...>, and for each argument and field " + remedy;
    }

    private void compareContainers(Object original, Object copy) {
        if (original instanceof Optional<?> a && copy instanceof Optional<?> b) {
            compare(a.orElse(null), b.orElse(null));
        } else if (original instanceof Collection<?> a && copy instanceof Collection<?> b) {
            compareCollections(a, b);
        } else if (original instanceof Map<?, ?> a && copy instanceof Map<?, ?> b) {
            compareMaps(a, b);
        } else {
            if (!(original instanceof Map.Entry && copy instanceof Map.Entry)) {
                requireSameClass(original, copy);
            }
            compareCollections(Arrays.asList(Containers.content(original)), Arrays.asList(Containers.content(copy)));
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
        compareBehavior(original, copy);
        original.forEach((key, value) -> {
            require(Wire.isUnicode(key.toString()), "a key has a lone surrogate");
            compareAt(key, value, copy.get(key));
        });
    }

    private void compareCollections(Collection<?> original, Collection<?> copy) {
        require(original.size() == copy.size(), "the number of elements would change");
        boolean lists = original instanceof List && copy instanceof List;
        require(lists || !(original instanceof Set) || copy instanceof Set, "it would become a list; declare a Set");
        compareBehavior(original, copy);
        if (lists || !(copy instanceof Set || Containers.isHeap(copy))) {
            compareInOrder(original, copy);
            return;
        }
        // The copy may have reordered its elements, so they are paired first.
        Map<Object, Object> equal = new HashMap<>();
        copy.forEach(element -> equal.put(element, element));
        if (equal.size() == copy.size() && equal.keySet().containsAll(original)) {
            Collection<?> elements = StableOrder.elements(original);
            compareInOrder(elements, elements.stream().map(equal::get).toList());
        } else {
            compareInOrder(StableOrder.sortByContent(StableOrder.elements(original)), StableOrder.sortByContent(copy));
        }
    }

    private void compareInOrder(Collection<?> original, Collection<?> copy) {
        Iterator<?> copies = copy.iterator();
        int index = 0;
        for (Object element : original) {
            compareAt(index, element, copies.next());
            index++;
        }
    }

    /** Warns if a collection would behave differently. Outside a state, the loss of a comparator is refused. */
    private void compareBehavior(Object original, Object copy) {
        boolean unspecified = Containers.isConstant(original) || Containers.isHashed(original);
        if (unspecified || (!state && Containers.hasDefaultClass(original) && Containers.hasDefaultClass(copy))) {
            return;
        }
        require(
                state || !needsComparator(original) || Containers.comparator(copy) != null,
                "the comparator would be lost; initialize the field with a collection that has it");
        if (isSubstitute(original, copy)) {
            return;
        }
        String detail = Containers.comparator(original) == null
                ? " with another order or behavior; declare its class, or initialize a field with it"
                : " without its comparator; initialize a field with a collection that has it";
        warn(original, "is read back as a " + copy.getClass().getName() + detail);
    }

    private void warn(Object original, String problem) {
        String name = member == null ? "content" : member.name();
        Class<?> owner = member == null ? rootType : member.field().getDeclaringClass();
        Warnings.once(owner, name, "the " + original.getClass().getName() + " in " + name + " " + problem);
    }

    /** A wrapped map and a blocking queue only cause a warning, because release 0.5 stores them. */
    private static boolean needsComparator(Object container) {
        Collection<?> keys = Containers.keys(container);
        return Containers.comparator(keys) != null && !(keys instanceof PriorityBlockingQueue);
    }

    private boolean isSubstitute(Object original, Object copy) {
        if (Containers.isSorted(original) && Containers.isSorted(copy)) {
            return Containers.sortAlike(original, copy);
        }
        boolean plain =
                original instanceof List ? Types.isBuiltIn(original.getClass()) : Containers.isOrdinary(original);
        // Outside a state, a hash table is restored only if that keeps the order.
        boolean keepsOrder =
                copy instanceof List || Containers.isOrdinary(copy) || (!state && Containers.isHashed(copy));
        return (plain && keepsOrder) || Containers.behaveAlike(original, copy);
    }

    /** Compares instances of a class, which may refer to each other and cache computed values. */
    @SuppressWarnings("ReferenceEquality") // Equal copies would hide that a shared object was duplicated.
    private void compareInstances(Layout layout, Object original, Object copy) {
        if (compared == null) {
            compared = new IdentityHashMap<>();
        }
        Object previous = compared.put(original, copy);
        if (previous == copy) {
            return;
        }
        if (previous != null && state && layout.slots().stream().anyMatch(Comparison::isAssignable)) {
            warn(original, "is shared, but is read back as separate copies; use its ID, or add @JsonIdentityInfo");
        }
        for (Layout.Slot slot : layout.slots()) {
            if (!slot.stored() && !slot.lazy() && !slot.member().ignored()) {
                CachedFields.compute(slot, original, copy);
            }
        }
        compareFields(layout, original, copy);
    }

    private static boolean isAssignable(Layout.Slot slot) {
        return slot.stored() && !Modifier.isFinal(slot.member().field().getModifiers());
    }

    private void compareFields(Layout layout, Object original, Object copy) {
        Types.Member outer = member;
        for (Layout.Slot slot : layout.slots()) {
            member = slot.member();
            if (slot.lazy()) {
                continue;
            }
            if (member.ignored()) {
                complete &= Objects.deepEquals(slot.get(original), slot.get(copy));
            } else if (!slot.stored() && Helpers.areOpaque(slot.get(original), slot.get(copy))) {
                complete = false;
                warn(
                        requireNonNull(slot.get(original)),
                        "is not stored, so a state with it takes no snapshot; make it static");
            } else {
                compareField(original.getClass(), member.name(), slot.get(original), slot.get(copy));
            }
        }
        member = outer;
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
        return Json.properties(Json.mapper().constructType(owner))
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
