package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIdentityInfo;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonIncludeProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonRawValue;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.Nulls;
import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.lang.reflect.TypeVariable;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.deser.SettableBeanProperty;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.deser.std.StdConvertingDeserializer;
import tools.jackson.databind.ser.BeanPropertyWriter;

/** How Jackson writes and reads one property of a class. A property may have only one of the two directions. */
record Property(
        @Nullable BeanPropertyWriter writer, @Nullable SettableBeanProperty reader) {
    /** The context of a value that is not within a property. */
    static final Property NONE = new Property(null, null);

    private static final String KOTLIN_MODULE = "tools.jackson.module.kotlin.";

    /** The attributes of JsonSerialize and JsonDeserialize that run the application's code. */
    private static final Pattern CODEC = Pattern.compile("(?i).*(using|converter)");

    /** Reports whether a serializer or a deserializer is the application's, or converts the value. */
    static boolean isCustom(@Nullable Object handler) {
        if (handler == null) {
            return false;
        }
        Object inner = unwrap(handler);
        boolean converts = inner instanceof StdConvertingDeserializer
                || (inner instanceof ValueSerializer<?> serializer && serializer.getDelegatee() != null);
        return converts || !Json.isStandard(inner);
    }

    /** Removes the wrappers of the SDK's checks and of Kotlin's singletons. */
    static Object unwrap(Object handler) {
        if (handler instanceof DelegatingDeserializer wrapper && (Json.isStandard(handler) || isKotlin(handler))) {
            return unwrap(wrapper.getDelegatee());
        }
        if (!handler.getClass().getName().equals(KOTLIN_MODULE + "KotlinObjectSingletonDeserializer")) {
            return handler;
        }
        return Layout.of(handler).slots().stream() // It has no accessor for its delegate.
                .filter(slot -> slot.type() == ValueDeserializer.class)
                .findFirst()
                .map(slot -> slot.get(handler))
                .orElse(handler);
    }

    static boolean isKotlin(Object handler) {
        return handler.getClass().getName().startsWith(KOTLIN_MODULE);
    }

    /** Reports whether the property's JSON does not follow from its type. */
    boolean isOpaque() {
        boolean hasCodec = annotations(List.of(JsonSerialize.class, JsonDeserialize.class)).stream()
                .flatMap(annotation -> Jackson2.attributes(annotation).keySet().stream())
                .anyMatch(CODEC.asMatchPredicate());
        var layouts = annotations(
                List.of(JsonRawValue.class, JsonTypeInfo.class, JsonSubTypes.class, JsonIdentityInfo.class));
        return hasCodec
                || !layouts.isEmpty()
                || (writer != null && isCustom(writer.getSerializer()))
                || (reader != null && isCustom(reader.getValueDeserializer()));
    }

    /** Returns the annotations that select the properties of the value. */
    List<Annotation> filters() {
        return annotations(List.of(JsonIgnoreProperties.class, JsonIncludeProperties.class));
    }

    /** Reports whether the enclosing object also has the type ID of the value. */
    boolean hasExternalTag() {
        return reader != null
                && reader.hasValueTypeDeserializer()
                && reader.getValueTypeDeserializer().getTypeInclusion() == JsonTypeInfo.As.EXTERNAL_PROPERTY;
    }

    JsonFormat.Value format(SerializationContext context) {
        return writer == null ? JsonFormat.Value.empty() : writer.findPropertyFormat(context.getConfig(), Object.class);
    }

    boolean acceptsNull() {
        boolean primitive =
                directions().anyMatch(direction -> direction.getType().isPrimitive());
        boolean refused = reader != null && reader.getMetadata().getValueNulls() == Nulls.FAIL;
        return !primitive && !refused && !isNonNullInKotlin();
    }

    boolean acceptsNullContent() {
        return reader == null || reader.getMetadata().getContentNulls() != Nulls.FAIL;
    }

    /** Jackson's Kotlin module marks the getter of a non-null type as required, as an annotation does. */
    private boolean isNonNullInKotlin() {
        if (writer == null || !writer.isRequired() || writer.getType().isReferenceType()) {
            return false;
        }
        if (writer.getMember().getMember() instanceof Method getter
                && getter.getGenericReturnType() instanceof TypeVariable) {
            return false; // The type argument may be nullable.
        }
        JsonProperty explicit = writer.getAnnotation(JsonProperty.class);
        return Types.isKotlin(writer.getMember().getDeclaringClass()) && (explicit == null || !explicit.required());
    }

    /** Returns the writer and the reader, where they exist. */
    Stream<BeanProperty> directions() {
        return Stream.<BeanProperty>of(writer, reader).filter(Objects::nonNull);
    }

    private List<Annotation> annotations(List<Class<? extends Annotation>> types) {
        return directions()
                .flatMap(direction -> types.stream().<Annotation>map(direction::getAnnotation))
                .filter(Objects::nonNull)
                .toList();
    }
}
