package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import java.lang.reflect.Executable;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.PropertyName;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.deser.SettableBeanProperty;
import tools.jackson.databind.deser.ValueInstantiator;
import tools.jackson.databind.deser.bean.BeanDeserializer;
import tools.jackson.databind.deser.bean.BeanDeserializerBase;
import tools.jackson.databind.deser.bean.BuilderBasedDeserializer;
import tools.jackson.databind.introspect.AnnotatedMember;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.ser.AnyGetterWriter;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.bean.BeanSerializerBase;
import tools.jackson.databind.ser.std.ToEmptyObjectSerializer;

/** Describes a record, a bean or another class that Jackson maps to a JSON object with named properties. */
final class ObjectSchema {
    /**
     * The property that names a variant of a union.
     *
     * @param fallback whether this variant also reads data with another name, or with none
     */
    record Tag(String property, String id, boolean fallback) {}

    private final Schemas schemas;
    private final JavaType type;
    private final BeanDeserializerBase bean;
    private final @Nullable Tag tag;
    private final Map<String, Property> properties = new TreeMap<>();
    private boolean hasOtherNames;

    private ObjectSchema(
            Schemas schemas,
            JavaType type,
            ValueSerializer<?> serializer,
            BeanDeserializerBase bean,
            @Nullable Tag tag) {
        this.schemas = schemas;
        this.type = type;
        this.bean = bean;
        this.tag = tag;
        Stream.of(bean.properties(), bean.creatorProperties())
                .forEach(readers -> readers.forEachRemaining(this::addReader));
        serializer.properties().forEachRemaining(writer -> addWriter((BeanPropertyWriter) writer));
        hasOtherNames |= bean.hasAnySetter() || properties.values().stream().anyMatch(Property::hasExternalTag);
    }

    /** Returns the description of a type within a property, unless it is not such a class. */
    static Optional<ObjectSchema> of(Schemas schemas, JavaType type, Property context, @Nullable Tag tag) {
        ValueSerializer<?> writer = schemas.writing.findPrimaryPropertySerializer(type, context.writer());
        Object reader = Property.unwrap(schemas.reading.findContextualValueDeserializer(type, context.reader()));
        boolean writesObject = writer instanceof BeanSerializerBase || writer instanceof ToEmptyObjectSerializer;
        boolean readsObject = reader instanceof BuilderBasedDeserializer
                || (reader instanceof BeanDeserializer direct && type.hasRawClass(direct.handledType()));
        if (!writesObject || !readsObject || Property.isCustom(writer) || Property.isCustom(reader)) {
            return Optional.empty();
        }
        var bean = (BeanDeserializerBase) reader;
        boolean indirect = writer.usesObjectId() || bean.getValueInstantiator().canCreateUsingDelegate();
        return indirect ? Optional.empty() : Optional.of(new ObjectSchema(schemas, type, writer, bean, tag));
    }

    private void addReader(SettableBeanProperty reader) {
        boolean flattened =
                reader.getAnnotation(JsonUnwrapped.class) != null || reader.getAnnotation(JsonAnySetter.class) != null;
        if (flattened) {
            hasOtherNames = true;
        } else if (!reader.isIgnorable() && bean.hasProperty(reader.getName())) {
            properties.put(reader.getName(), new Property(null, reader));
        }
    }

    private void addWriter(BeanPropertyWriter writer) {
        if (writer instanceof AnyGetterWriter || writer.isUnwrapping()) {
            hasOtherNames = true;
        } else {
            Property read = properties.getOrDefault(writer.getName(), Property.NONE);
            properties.put(writer.getName(), new Property(writer, read.reader()));
        }
    }

    /** Returns a value that is equal for equal descriptions. The enclosing property may hide some names. */
    List<?> identity() {
        return List.of(type, Optional.ofNullable(tag), properties.keySet());
    }

    ObjectNode describe() {
        ObjectNode schema = Schemas.ofType("object");
        ObjectNode fields = schema.putObject("properties");
        Set<String> required = new TreeSet<>();
        properties.forEach((name, property) -> {
            ObjectNode value = describe(property);
            fields.set(name, value);
            for (String alias : aliases(property)) {
                fields.putIfAbsent(
                        alias, value.deepCopy().put("deprecated", true).put("x-alias-of", name));
            }
            if (isRequired(property.reader())) {
                required.add(name);
            }
        });
        if (tag != null) {
            ObjectNode id = Schemas.ofType("string").put("const", tag.id());
            if (tag.fallback()) {
                fields.putIfAbsent(tag.property(), id); // Its own property keeps any other name.
            } else {
                fields.set(tag.property(), id);
                required.add(tag.property());
            }
        }
        required.forEach(name -> schema.withArrayProperty("required").add(name));
        schema.put("additionalProperties", hasOtherNames);
        return hasOtherNames || mayValidate() ? schema.put(Schemas.REFINED, true) : schema;
    }

    private ObjectNode describe(Property property) {
        if (property.isOpaque()) {
            return Schemas.opaque();
        }
        // A getter and a setter may have different types, such as Optional<String> and String.
        List<ObjectNode> forms = property.directions()
                .map(BeanProperty::getType)
                .distinct()
                .map(declared -> schemas.describe(declared, property))
                .distinct()
                .toList();
        if (forms.size() > 1) {
            return Schemas.opaque();
        }
        return property.acceptsNull() ? Schemas.nullable(forms.get(0)) : forms.get(0);
    }

    private List<String> aliases(Property property) {
        SettableBeanProperty reader = property.reader();
        List<PropertyName> names = reader == null ? List.of() : reader.findAliases(schemas.reading.getConfig());
        return names.stream().map(PropertyName::getSimpleName).sorted().toList();
    }

    /** Reports whether decoding fails without a property. */
    private boolean isRequired(@Nullable SettableBeanProperty reader) {
        if (reader == null || !reader.isCreatorProperty()) {
            return false;
        }
        ValueInstantiator creator = bean.getValueInstantiator();
        if (Property.isKotlin(creator)) {
            return reader.isRequired() && !reader.getType().isReferenceType();
        }
        if (reader.isRequired()) {
            return true;
        }
        try {
            reader.getNullValueProvider().getAbsentValue(schemas.reading);
            return false;
        } catch (JacksonException e) {
            return !BeanDefaults.supplies(creator, schemas.reading, reader);
        }
    }

    /** Reports whether decoding runs code that may refuse a value. */
    private boolean mayValidate() {
        Stream<AnnotatedMember> setters = properties.values().stream()
                .flatMap(property -> Stream.ofNullable(property.reader()))
                .flatMap(reader -> Stream.ofNullable(reader.getMember()));
        return bean instanceof BuilderBasedDeserializer
                || setters.anyMatch(
                        setter -> setter.getMember() instanceof Executable code && !Assignments.onlyAssigns(code));
    }
}
