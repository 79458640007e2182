package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonFormat;
import java.time.DateTimeException;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.util.ClassUtil;
import tools.jackson.databind.util.TokenBuffer;

/**
 * Reads a scalar in the format that its property declares, such as a time as a number. The SDK's strict rules would
 * refuse many formats, and Jackson's lenient ones read 30 February. So the lenient result counts only if writing it
 * reproduces the input.
 */
final class DeclaredFormats extends ValueDeserializerModifier {
    private static final long serialVersionUID = 1;

    @Override
    public ValueDeserializer<?> modifyDeserializer(
            DeserializationConfig config, BeanDescription.Supplier bean, ValueDeserializer<?> strict) {
        Class<?> type = bean.getBeanClass();
        boolean scalar =
                ClassUtil.primitiveType(type) != null || type.getPackageName().equals("java.time");
        return scalar && Json.isStandard(strict) ? new Selector(strict, bean.getType(), false) : strict;
    }

    @Override
    public ValueDeserializer<?> modifyEnumDeserializer(
            DeserializationConfig config, JavaType type, BeanDescription.Supplier bean, ValueDeserializer<?> strict) {
        return Json.isStandard(strict)
                ? new Selector(strict, type, bean.getClassInfo().hasAnnotation(JsonFormat.class))
                : strict;
    }

    /** Chooses the deserializer once the property is known. */
    private static final class Selector extends DelegatingDeserializer {
        private final JavaType type;
        private final boolean typeHasFormat;

        Selector(ValueDeserializer<?> strict, JavaType type, boolean typeHasFormat) {
            super(strict);
            this.type = type;
            this.typeHasFormat = typeHasFormat;
        }

        @Override
        protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> strict) {
            return new Selector(strict, type, typeHasFormat);
        }

        @Override
        public ValueDeserializer<?> createContextual(DeserializationContext context, @Nullable BeanProperty property) {
            ValueDeserializer<?> strict = context.handleSecondaryContextualization(_delegatee, property, type);
            boolean declared = typeHasFormat || (property != null && hasFormat(property));
            return declared ? new Formatted(strict, type, property) : strict;
        }

        private static boolean hasFormat(BeanProperty property) {
            return property.getMember() != null
                    && (property.getAnnotation(JsonFormat.class) != null
                            || property.getAnnotation(JsonSerialize.class) != null);
        }
    }

    private static final class Formatted extends DelegatingDeserializer {
        private final JsonMapper lenient = Json.lenientMapper();
        private final JavaType type;
        private final @Nullable BeanProperty property;
        private final ValueDeserializer<Object> reader;
        private final ValueSerializer<Object> writer;

        Formatted(ValueDeserializer<?> strict, JavaType type, @Nullable BeanProperty property) {
            super(strict);
            this.type = type;
            this.property = property;
            this.reader = lenient._deserializationContext().findContextualValueDeserializer(type, property);
            this.writer = lenient._serializationContext().findPrimaryPropertySerializer(type, property);
        }

        @Override
        protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> strict) {
            return new Formatted(strict, type, property);
        }

        @Override
        public Object deserialize(JsonParser input, DeserializationContext context) {
            TokenBuffer tokens = context.bufferAsCopyOfValue(input);
            Object value = readIfReproducible(tokens);
            return value == null ? super.deserialize(tokens.asParserOnFirstToken(context), context) : value;
        }

        private @Nullable Object readIfReproducible(TokenBuffer tokens) {
            try {
                var context = lenient._deserializationContext();
                JsonParser input = tokens.asParserOnFirstToken(context);
                context.assignParser(input);
                Object value = reader.deserialize(input, context);
                if (value == null) {
                    return null;
                }
                TokenBuffer written = TokenBuffer.forGeneration();
                writer.serialize(value, written, lenient._serializationContext());
                return agree(lenient.readTree(tokens.asParser()), lenient.readTree(written.asParser())) ? value : null;
            } catch (JacksonException | DateTimeException | ArithmeticException e) { // The strict reader reports it.
                return null;
            }
        }

        private boolean agree(JsonNode input, JsonNode written) {
            if (input.isNumber() && written.isNumber()) {
                return input.decimalValue().compareTo(written.decimalValue()) == 0;
            }
            boolean scalars = input.isValueNode() && written.isValueNode();
            return scalars
                    ? input.asString().equals(written.asString())
                    : input.toString().equals(written.toString());
        }
    }
}
