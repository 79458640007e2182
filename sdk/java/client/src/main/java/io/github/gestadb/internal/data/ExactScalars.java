package io.github.gestadb.internal.data;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.deser.std.StdScalarDeserializer;
import tools.jackson.databind.module.SimpleModule;

/** Reads numbers and times only if that neither rounds them nor guesses a unit. */
final class ExactScalars {
    /** Jackson's limit for numbers, which also applies to those in strings. Parsing takes quadratic time. */
    private static final int MAX_DIGITS = 1000;

    /** Adding 1 to 1e99999999 computes all its digits, which would stall a handler. */
    private static final int MAX_SCALE = 10_000;

    private ExactScalars() {}

    static SimpleModule module() {
        var module = new SimpleModule("gesta-scalars");
        // Other languages write large integers and decimals as strings.
        add(module, true, Long::valueOf, List.of(Long.class, long.class));
        add(module, true, BigInteger::new, List.of(BigInteger.class));
        add(module, true, ExactScalars::decimal, List.of(BigDecimal.class));
        add(module, false, Byte::valueOf, List.of(Byte.class, byte.class));
        add(module, false, text -> exact(text, Double.valueOf(text)), List.of(Double.class, double.class));
        add(module, false, text -> exact(text, Float.valueOf(text)), List.of(Float.class, float.class));
        add(module, false, ExactScalars::untyped, List.of(Number.class));
        module.setDeserializerModifier(new TimesAsText());
        return module;
    }

    private static <T> void add(
            SimpleModule module, boolean quotable, Function<String, T> parser, List<Class<T>> types) {
        for (Class<T> type : types) {
            module.addDeserializer(type, new NumberDeserializer<>(type, quotable, parser));
        }
    }

    private static BigDecimal decimal(String text) {
        var value = new BigDecimal(text);
        if (value.scale() < -MAX_SCALE || value.scale() > MAX_SCALE) {
            throw new NumberFormatException();
        }
        return value;
    }

    private static Number untyped(String text) {
        if (text.chars().allMatch(c -> c == '-' || Character.isDigit(c))) {
            var integer = new BigInteger(text);
            if (integer.bitLength() < Integer.SIZE) {
                return integer.intValue();
            }
            return integer.bitLength() < Long.SIZE ? Long.valueOf(text) : integer;
        }
        double value = Double.parseDouble(text);
        return hasAllDigits(text, value) ? Double.valueOf(value) : decimal(text);
    }

    private static <T extends Number> T exact(String text, T value) {
        if (!hasAllDigits(text, value.doubleValue())) {
            throw new NumberFormatException();
        }
        return value;
    }

    /** Reports whether a binary value agrees with a decimal number up to its last significant digit. */
    private static boolean hasAllDigits(String text, double value) {
        var written = new BigDecimal(text);
        if (value == 0 || !Double.isFinite(value)) {
            return written.signum() == 0;
        }
        BigDecimal error = written.subtract(new BigDecimal(value)).abs();
        return error.compareTo(written.stripTrailingZeros().ulp()) < 0;
    }

    private static final class NumberDeserializer<T> extends StdScalarDeserializer<T> {
        private final boolean quotable;
        private final Function<String, T> parser;

        NumberDeserializer(Class<T> type, boolean quotable, Function<String, T> parser) {
            super(type);
            this.quotable = quotable;
            this.parser = parser;
        }

        @Override
        @SuppressWarnings("unchecked") // T is Long if the type is long.
        public T deserialize(JsonParser input, DeserializationContext context) {
            boolean integer = input.hasToken(JsonToken.VALUE_NUMBER_INT);
            if (integer && handledType() == long.class && input.getNumberType() == JsonParser.NumberType.INT) {
                return (T) Long.valueOf(input.getLongValue()); // avoids a string in the most frequent case
            }
            Number infinity = input.hasToken(JsonToken.VALUE_STRING) ? infinity(input.getString()) : null;
            // A new command must be finite, because infinity passes a check such as amount > 0.
            if (infinity != null && context.getAttribute(RequiredPrimitives.ENFORCED) == null) {
                return (T) infinity;
            }
            if (!quotable
                    && input.hasToken(JsonToken.VALUE_STRING)
                    && input.getString().equals("NaN")) {
                throw new Refusal("NaN cannot be stored; correct the code that computes it, such as a fold that"
                        + " divides 0 by 0, or use Optional for a missing number");
            }
            boolean quoted =
                    quotable && input.hasToken(JsonToken.VALUE_STRING) && input.getStringLength() <= MAX_DIGITS;
            if (!quoted && !input.currentToken().isNumeric()) {
                return context.reportInputMismatch(this, "not a number");
            }
            try {
                return parser.apply(input.getString());
            } catch (NumberFormatException e) {
                return context.reportInputMismatch(this, "the number does not fit");
            }
        }

        /** JSON has no infinite number, so Jackson writes a string. */
        private @Nullable Number infinity(String text) {
            if (!text.equals("Infinity") && !text.equals("-Infinity")) {
                return null;
            }
            Class<?> type = handledType();
            if (type == float.class || type == Float.class) {
                return Float.valueOf(text);
            }
            return type == double.class || type.isAssignableFrom(Double.class) ? Double.valueOf(text) : null;
        }

        @Override
        public @Nullable Object getNullValue(DeserializationContext context) {
            return handledType().isPrimitive() ? context.reportInputMismatch(this, "a value is required") : null;
        }

        @Override
        public @Nullable Object getAbsentValue(DeserializationContext context) {
            return handledType().isPrimitive() ? getEmptyValue(context) : null;
        }

        @Override
        public Object getEmptyValue(DeserializationContext context) {
            return parser.apply("0");
        }
    }

    private static final class TimesAsText extends ValueDeserializerModifier {
        private static final long serialVersionUID = 1;
        private static final Set<Class<?>> TYPES =
                Set.of(Instant.class, OffsetDateTime.class, ZonedDateTime.class, Duration.class);

        @Override
        public ValueDeserializer<?> modifyDeserializer(
                DeserializationConfig config, BeanDescription.Supplier bean, ValueDeserializer<?> standard) {
            return TYPES.contains(bean.getBeanClass()) && Json.isStandard(standard)
                    ? new TimeDeserializer(standard)
                    : standard;
        }
    }

    private static final class TimeDeserializer extends DelegatingDeserializer {
        private static final Pattern NUMBER = Pattern.compile("\\s*[-+]?[\\d.]+\\s*");

        TimeDeserializer(ValueDeserializer<?> standard) {
            super(standard);
        }

        @Override
        protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> standard) {
            return new TimeDeserializer(standard);
        }

        @Override
        public Object deserialize(JsonParser input, DeserializationContext context) {
            if (!input.hasToken(JsonToken.VALUE_STRING)
                    || NUMBER.matcher(input.getString()).matches()) {
                return context.reportInputMismatch(this, "not in ISO 8601 format");
            }
            return super.deserialize(input, context);
        }
    }
}
