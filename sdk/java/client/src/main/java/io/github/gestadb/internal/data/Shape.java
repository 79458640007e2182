package io.github.gestadb.internal.data;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.deser.SettableBeanProperty;
import tools.jackson.databind.jsontype.TypeDeserializer;

/** The JSON that a type reads. A handler declares it, so that the server can choose a build that drops no field. */
final class Shape {
    // A type that exceeds a limit, such as a recursive one, is declared to the greatest depth that fits.
    private static final int MAX_DEPTH = 16;
    private static final int MAX_PATHS = 4096;
    private static final int MAX_TOTAL_LENGTH = 32 << 10;
    private static final Pattern SPECIAL = Pattern.compile("[\\\\.\\[\\]*]");

    private final Map<String, Shape> members = new TreeMap<>();
    private final Set<JavaType> merged = new HashSet<>();
    private @Nullable Shape others;
    private @Nullable Shape items;
    private boolean opaque;

    static Shape of(Class<?> type) {
        Shape shape = toDepth(type, 0);
        for (int depth = 1; depth <= MAX_DEPTH; depth++) {
            Shape deeper = toDepth(type, depth);
            List<String> paths = deeper.paths();
            if (paths.size() > MAX_PATHS || String.join("", paths).length() > MAX_TOTAL_LENGTH) {
                break;
            }
            shape = deeper;
        }
        return shape;
    }

    private static Shape toDepth(Class<?> type, int depth) {
        var shape = new Shape();
        shape.add(Json.mapper().constructType(type), depth);
        return shape;
    }

    private void add(JavaType type, int depth) {
        boolean first = merged.add(type);
        if (!first || depth == 0) {
            opaque |= depth == 0;
        } else if (type.isReferenceType()) {
            add(type.getContentType(), depth);
        } else if (type.isMapLikeType()) {
            others = requireNonNullElse(others, new Shape());
            others.add(type.getContentType(), depth - 1);
        } else if (type.isContainerType()) {
            items = requireNonNullElse(items, new Shape());
            items.add(type.getContentType(), depth - 1);
        } else {
            addVariants(type, depth);
        }
    }

    private void addVariants(JavaType type, int depth) {
        TypeDeserializer tag = Json.mapper()._deserializationContext().findTypeDeserializer(type);
        if (tag == null) {
            addProperties(type, depth);
            return;
        }
        boolean inProperty = tag.getTypeInclusion() == JsonTypeInfo.As.PROPERTY
                || tag.getTypeInclusion() == JsonTypeInfo.As.EXISTING_PROPERTY;
        if (!inProperty || !(type.isFinal() || Types.isSealed(type.getRawClass()))) {
            opaque = true;
            return;
        }
        member(tag.getPropertyName()).opaque = true;
        for (Class<?> variant : Types.variants(type.getRawClass())) {
            addProperties(Json.mapper().constructType(variant), depth);
        }
    }

    private void addProperties(JavaType type, int depth) {
        var properties = Json.properties(type);
        opaque |= properties.isEmpty();
        for (SettableBeanProperty property : properties.orElse(List.of())) {
            boolean custom = property.getAnnotation(JsonDeserialize.class) != null
                    || property.getAnnotation(JsonTypeInfo.class) != null;
            int below = custom ? 0 : depth - 1;
            member(property.getName()).add(property.getType(), below);
            for (var alias : property.findAliases(Json.mapper().deserializationConfig())) {
                member(alias.getSimpleName()).add(property.getType(), below);
            }
        }
    }

    private Shape member(String name) {
        return members.computeIfAbsent(name, unused -> new Shape());
    }

    private boolean acceptsAnything() {
        return opaque || (others != null && others.acceptsAnything()) || (items != null && items.acceptsAnything());
    }

    List<String> paths() {
        List<String> paths = new ArrayList<>();
        list("", paths);
        return paths;
    }

    private void list(String path, List<String> paths) {
        if (acceptsAnything()) {
            paths.add(path.isEmpty() ? "*" : path);
            return;
        }
        String prefix = path.isEmpty() ? "" : path + ".";
        int before = paths.size();
        members.forEach(
                (name, member) -> member.list(prefix + SPECIAL.matcher(name).replaceAll("\\\\$0"), paths));
        if (others != null) {
            others.list(prefix + "*", paths);
        }
        if (items != null) {
            items.list(path + "[]", paths);
        }
        if (paths.size() == before && !path.isEmpty()) {
            paths.add(prefix + "_gesta_none"); // A path that ended here would accept any field.
        }
    }

    boolean covers(JsonNode value) {
        if (acceptsAnything()) {
            return true;
        }
        if (value.isArray()) {
            return items != null && value.valueStream().allMatch(items::covers);
        }
        for (var property : value.properties()) {
            Shape shape = members.getOrDefault(property.getKey(), others);
            if (shape == null || !shape.covers(property.getValue())) {
                return false;
            }
        }
        return true;
    }
}
