package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonBackReference;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.ser.AnyGetterWriter;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.bean.BeanSerializerBase;
import tools.jackson.databind.ser.std.ToEmptyObjectSerializer;

/**
 * Finds the fields that can hold data, but are neither stored nor declared as ignored. {@link Comparison} detects such
 * a field only when it has a value, by which time the event that set it may have been stored.
 */
public final class UnstoredFields {
    /** A generic class can refer to infinitely many types. */
    private static final int MAX_TYPES = 1000;

    private final SerializationContext context = Json.mapper()._serializationContext();
    private final Set<JavaType> seen = new HashSet<>();
    private final Queue<JavaType> pending = new ArrayDeque<>();
    private final Set<String> found = new TreeSet<>();

    private UnstoredFields() {}

    /** Returns the qualified names of such fields in a class, and in the classes of its properties. */
    public static Set<String> of(Class<?> type) {
        var search = new UnstoredFields();
        search.add(Json.mapper().constructType(type));
        while (!search.pending.isEmpty()) {
            try {
                search.visit(search.pending.remove());
            } catch (JacksonException | IllegalArgumentException ignored) {
                // Encoding reports a class that Jackson cannot write, if a state ever has an instance.
            }
        }
        return search.found;
    }

    private void add(JavaType type) {
        if (seen.size() < MAX_TYPES && seen.add(type)) {
            pending.add(type);
        }
    }

    private void visit(JavaType type) {
        if (Layout.isValueType(type.getRawClass())) {
            return;
        }
        ValueSerializer<?> serializer = context.findValueSerializer(type);
        if (Property.isCustom(serializer)) {
            return;
        }
        if (type.getContentType() != null) {
            add(type.getContentType());
        } else if (context.findTypeSerializer(type) != null) {
            addSubtypes(type);
        }
        if (type.isConcrete()
                && (serializer instanceof BeanSerializerBase || serializer instanceof ToEmptyObjectSerializer)) {
            visitBean(type.getRawClass(), serializer);
        }
    }

    private void addSubtypes(JavaType type) {
        var config = context.getConfig();
        var annotated = context.introspectClassAnnotations(type);
        for (var subtype : config.getSubtypeResolver().collectAndResolveSubtypesByClass(config, annotated)) {
            if (type.isTypeOrSuperTypeOf(subtype.getType())) {
                add(context.constructSpecializedType(type, subtype.getType()));
            }
        }
    }

    private void visitBean(Class<?> type, ValueSerializer<?> serializer) {
        boolean hasAnyGetter = false;
        for (var writers = serializer.properties(); writers.hasNext(); ) {
            var writer = (BeanPropertyWriter) writers.next();
            if (writer instanceof AnyGetterWriter) {
                hasAnyGetter = true;
            } else if (!new Property(writer, null).isOpaque()) {
                add(writer.getType());
            }
        }
        for (Layout.Slot slot : Layout.ofClass(type).slots()) {
            Field field = slot.member().field();
            boolean stored = slot.stored() || (hasAnyGetter && Map.class.isAssignableFrom(field.getType()));
            if (!stored && !slot.lazy() && !slot.member().ignored() && !isRecreated(field)) {
                found.add(field.getDeclaringClass().getName() + "." + field.getName());
            }
        }
    }

    /** Recognizes a helper, a cached hash code, and a reference that Jackson restores. */
    private static boolean isRecreated(Field field) {
        boolean helper = Modifier.isFinal(field.getModifiers()) && !isData(field.getType());
        boolean hashCode = field.getType() == int.class
                && field.getName().matches("(?i).*hash(code)?")
                && Types.overrides(field.getDeclaringClass(), "hashCode");
        return helper || hashCode || Types.annotation(field, JsonBackReference.class) != null;
    }

    private static boolean isData(Class<?> type) {
        return Layout.isValueType(type)
                || ScalarSchemas.includes(type)
                || MutableScalars.includes(type)
                || Containers.includes(type)
                || Types.isSealed(type)
                || !(Types.members(type).isEmpty() || Helpers.isMapper(type));
    }
}
