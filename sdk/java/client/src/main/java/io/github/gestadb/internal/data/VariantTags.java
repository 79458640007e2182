package io.github.gestadb.internal.data;

import io.github.gestadb.GestaException;
import io.github.gestadb.v1.Payload;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.ser.std.StdContainerSerializer;
import tools.jackson.databind.util.RawValue;

/** Adds the names of variants to a value without a declared type. Jackson writes them only for a declared base type. */
final class VariantTags {
    private static final Function<Class<?>, Optional<Class<?>>> BASES = Json.cache(VariantTags::findBase);
    private static final Function<Class<?>, Boolean> IS_CONTAINER = Json.cache(
            type -> Json.mapper()._serializationContext().findValueSerializer(type) instanceof StdContainerSerializer);

    private @Nullable Class<?> variant;

    private VariantTags() {}

    /** Adds the tagged encoding of a value to its verified ones. */
    static Undeclared add(Object value, Undeclared untagged) {
        var tags = new VariantTags();
        Object replaced = tags.replace(value);
        if (tags.variant == null) {
            return untagged;
        }
        Payload tagged = JsonCodec.writeSorted(replaced);
        return tagged.equals(untagged.sorted())
                ? untagged
                : new Undeclared(untagged.plain(), untagged.sorted(), tagged, tags.variant, untagged.refusal());
    }

    static void warnOfOmission(Class<?> variant) {
        String problem = "a value is encoded without the name of this variant, so it cannot be read as its base type;"
                + " put the value or its collection in a record whose component declares the type";
        Warnings.once(variant, problem, problem);
    }

    /** Returns the class itself or its direct supertype, if Jackson writes a name for that type. */
    private static Optional<Class<?>> findBase(Class<?> type) {
        var context = Json.mapper()._serializationContext();
        return Stream.concat(Stream.<Class<?>>of(type, type.getSuperclass()), Stream.of(type.getInterfaces()))
                .filter(Objects::nonNull)
                .filter(base -> context.findTypeSerializer(context.constructType(base)) != null)
                .findFirst();
    }

    /** Returns a copy in which each variant is replaced by its JSON. */
    private @Nullable Object replace(@Nullable Object value) {
        if (value == null || value instanceof Enum) {
            return value;
        }
        if (value instanceof Optional<?> optional) {
            return optional.map(this::replace);
        }
        if (value instanceof Map && IS_CONTAINER.apply(value.getClass())) {
            Map<Object, @Nullable Object> members = new LinkedHashMap<>();
            ((Map<?, ?>) StableOrder.ordered(value, true)).forEach((key, member) -> members.put(key, replace(member)));
            return members;
        }
        if (value instanceof Collection<?> collection && IS_CONTAINER.apply(value.getClass())) {
            List<@Nullable Object> elements = new ArrayList<>();
            ((Collection<?>) StableOrder.ordered(collection, true)).forEach(element -> elements.add(replace(element)));
            return elements;
        }
        return BASES.apply(value.getClass()).map(base -> tag(value, base)).orElse(value);
    }

    /** The reader may expect the variant's own class, so the JSON must stay readable as that class too. */
    private Object tag(Object value, Class<?> base) {
        try {
            Payload tagged =
                    Codec.<Object>of(base).started().encode("data", value).payload();
            Object copy = Codec.of(value.getClass()).decode(tagged.getContentType(), tagged.getData());
            Comparison.verify("data", value, copy, false);
            variant = value.getClass();
            return new RawValue(tagged.getData().toStringUtf8());
        } catch (GestaException e) { // For example, Jackson wraps a scalar in an array to add its name.
            warnOfOmission(value.getClass());
            return value;
        }
    }
}
