package io.github.gestadb.internal.data;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import java.io.StringWriter;
import java.util.AbstractQueue;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Dictionary;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.jsontype.NamedType;
import tools.jackson.databind.jsontype.TypeIdResolver;
import tools.jackson.databind.jsontype.TypeSerializer;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.ser.SerializationContextExt;

/**
 * Describes the JSON that a class writes and reads, as a JSON Schema. It inspects the serializers and deserializers that
 * Jackson has built, so annotations, mix-ins and modules apply. Whatever it cannot describe is opaque.
 *
 * <p>Objects, unions and enums are defined once each, breadth first. The cost is therefore linear, and a type that is too
 * large loses its deepest parts.
 */
final class Schemas {
    static final String REFINED = "x-refined";

    private static final Logger LOG = LoggerFactory.getLogger(Schemas.class);

    /** The server's limit, less room for the enclosing object. */
    private static final int MAX_BYTES = (64 << 10) - 64;

    /** The size of a definition's name, and of an opaque body. */
    private static final int DEFINITION_BYTES = 12;

    private static final List<Class<?>> WITHOUT_NULLS = List.of(
            SortedSet.class,
            EnumSet.class,
            ArrayDeque.class,
            AbstractQueue.class,
            BlockingQueue.class,
            ConcurrentMap.class,
            Dictionary.class);

    final SerializationContextExt writing = Json.mapper()._serializationContext();
    final DeserializationContext reading = Json.mapper()._deserializationContext();

    private final Map<List<?>, Integer> numbers = new HashMap<>();
    private final List<Supplier<ObjectNode>> bodies = new ArrayList<>();

    private Schemas() {}

    /** Returns the schema of a class. A command requires more fields than stored data does. */
    static String of(Class<?> type, boolean command) {
        var schemas = new Schemas();
        if (command) {
            schemas.reading.setAttribute(RequiredPrimitives.ENFORCED, true);
        }
        ObjectNode root = schemas.describe(Json.mapper().constructType(type), Property.NONE);
        if (!schemas.bodies.isEmpty()) {
            root.set("$defs", schemas.definitions(MAX_BYTES - size(root)));
        }
        return root.toString();
    }

    private ObjectNode definitions(int budget) {
        ObjectNode definitions = opaque();
        int used = 0;
        for (int i = 0; i < bodies.size(); i++) {
            int known = bodies.size();
            ObjectNode body = orOpaque(bodies.get(i));
            if (used + size(body) + bodies.size() * DEFINITION_BYTES > budget) {
                body = opaque();
                bodies.subList(known, bodies.size()).clear();
                numbers.values().removeIf(number -> number >= known);
            } else {
                used += size(body);
            }
            definitions.set("t" + i, body);
        }
        return definitions;
    }

    /** Returns a reference to a definition, whose body is computed later. */
    private ObjectNode define(List<?> identity, Supplier<ObjectNode> body) {
        if (!numbers.containsKey(identity)) {
            numbers.put(identity, bodies.size());
            bodies.add(body);
        }
        return opaque().put("$ref", "#/$defs/t" + numbers.get(identity));
    }

    /** Describes the values other than null that a type has within a property. */
    ObjectNode describe(JavaType type, Property property) {
        return orOpaque(() -> describeValue(type, property));
    }

    private ObjectNode describeValue(JavaType type, Property property) {
        TypeSerializer tag = writing.findTypeSerializer(type);
        if (tag != null) {
            return describeUnion(type, tag, property);
        }
        Object writer = writing.findPrimaryPropertySerializer(type, property.writer());
        Object reader = reading.findContextualValueDeserializer(type, property.reader());
        if (Property.isCustom(writer) || Property.isCustom(reader)) {
            return opaque();
        }
        Class<?> raw = type.getRawClass();
        Function<Object, JsonNode> encode = value -> encode(value, type, property);
        if (raw.isEnum()) {
            var identity = List.of(type, property.format(writing));
            return define(identity, () -> ScalarSchemas.ofEnum(raw, encode));
        }
        if (ScalarSchemas.includes(raw)) {
            return ScalarSchemas.of(raw, encode, property.format(writing).hasPattern());
        }
        if (type.isReferenceType()) {
            return describe(type.getContentType(), property);
        }
        return type.isContainerType() ? describeContainer(type, property) : describeObject(type, property, null);
    }

    private JsonNode encode(Object value, JavaType type, Property property) {
        var text = new StringWriter();
        try (JsonGenerator output = Json.mapper().createGenerator(text)) {
            var writer = writing.findPrimaryPropertySerializer(type, property.writer());
            writing.serializeValue(output, value, null, writer);
        }
        return Json.mapper().readTree(text.toString());
    }

    private ObjectNode describeContainer(JavaType type, Property property) {
        JavaType content = type.getContentType();
        JsonFormat.Value format = property.format(writing);
        boolean ownClass = !type.isArrayType() && !Types.isPlatform(type.getRawClass());
        boolean reshaped = (content.isPrimitive() && format.hasShape())
                || Boolean.TRUE.equals(format.getFeature(JsonFormat.Feature.WRITE_SINGLE_ELEM_ARRAYS_UNWRAPPED));
        if (ownClass || reshaped || type.hasRawClass(char[].class)) {
            return opaque();
        }
        boolean holdsNull = !content.isPrimitive()
                && property.acceptsNullContent()
                && WITHOUT_NULLS.stream().noneMatch(type::isTypeOrSubTypeOf);
        ObjectNode element = holdsNull ? nullable(describe(content, property)) : describe(content, property);
        if (!type.isMapLikeType()) {
            return ofType("array").set("items", element);
        }
        ObjectNode map = ofType("object").set("additionalProperties", element);
        return type.getKeyType().hasRawClass(String.class) ? map : map.put(REFINED, true);
    }

    private ObjectNode describeObject(JavaType type, Property property, ObjectSchema.@Nullable Tag tag) {
        return ObjectSchema.of(this, type, property, tag)
                .map(object -> define(object.identity(), object::describe))
                .orElseGet(Schemas::opaque);
    }

    private ObjectNode describeUnion(JavaType type, TypeSerializer tag, Property property) {
        TypeIdResolver ids = tag.getTypeIdResolver();
        boolean inProperty = tag.getPropertyName() != null
                && (tag.getTypeInclusion() == JsonTypeInfo.As.PROPERTY
                        || tag.getTypeInclusion() == JsonTypeInfo.As.EXISTING_PROPERTY);
        if (!inProperty || !Json.isStandard(ids)) {
            return opaque();
        }
        boolean byName =
                ids.getMechanism() == JsonTypeInfo.Id.NAME || ids.getMechanism() == JsonTypeInfo.Id.SIMPLE_NAME;
        if (!byName && !type.isFinal() && !Types.isSealed(type.getRawClass())) { // Any subclass can be stored.
            return opaque();
        }
        return define(List.of(type, property.filters()), () -> describeVariants(type, tag, property));
    }

    private ObjectNode describeVariants(JavaType type, TypeSerializer tag, Property property) {
        var subtypes = writing.getConfig()
                .getSubtypeResolver()
                .collectAndResolveSubtypesByClass(writing.getConfig(), writing.introspectClassAnnotations(type));
        Map<String, Class<?>> classes = new TreeMap<>();
        for (NamedType subtype : subtypes) {
            Class<?> variant = subtype.getType();
            if (type.isTypeOrSuperTypeOf(variant) && Types.variants(variant).contains(variant)) {
                classes.put(tag.getTypeIdResolver().idFromValueAndType(writing, null, variant), variant);
            }
        }
        Class<?> fallback = reading.findTypeDeserializer(type).getDefaultImpl();
        List<ObjectNode> variants = new ArrayList<>();
        classes.forEach((id, variant) -> {
            var variantTag = new ObjectSchema.Tag(tag.getPropertyName(), id, variant == fallback);
            variants.add(describeObject(writing.constructSpecializedType(type, variant), property, variantTag));
        });
        boolean omitsFallback =
                fallback != null && type.isTypeOrSuperTypeOf(fallback) && !classes.containsValue(fallback);
        return omitsFallback ? opaque() : anyOf(variants);
    }

    /** A class that works must not fail because of its description. */
    private static ObjectNode orOpaque(Supplier<ObjectNode> description) {
        try {
            return description.get();
        } catch (RuntimeException | LinkageError | StackOverflowError e) {
            LOG.debug("a part of a type is declared as opaque", e);
            return opaque();
        }
    }

    static ObjectNode opaque() {
        return JsonNodeFactory.instance.objectNode();
    }

    static ObjectNode ofType(String type) {
        return opaque().put("type", type);
    }

    static ObjectNode nullable(ObjectNode schema) {
        return anyOf(List.of(schema, ofType("null")));
    }

    private static ObjectNode anyOf(List<ObjectNode> variants) {
        ObjectNode union = opaque();
        if (!variants.isEmpty() && variants.stream().noneMatch(ObjectNode::isEmpty)) {
            union.putArray("anyOf").addAll(variants);
        }
        return union;
    }

    private static int size(JsonNode schema) {
        return schema.toString().getBytes(UTF_8).length;
    }
}
