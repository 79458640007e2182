package io.github.gestadb.internal.rows;

import static java.util.Objects.requireNonNull;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Map;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.util.ClassUtil;

/** Converts between numbers, booleans and text. Only a floating-point type may round. */
final class ScalarColumn extends DelegatingDeserializer {
    /** The limits on digits bound the cost of a conversion. */
    private static final Pattern NUMBER = Pattern.compile("-?\\d{1,1000}(\\.\\d{1,1000})?([eE][-+]?\\d{1,3})?");

    private static final Map<Class<?>, Function<BigDecimal, Object>> FROM_NUMBER = Map.ofEntries(
            Map.entry(Boolean.class, ScalarColumn::toBoolean),
            Map.entry(Byte.class, BigDecimal::byteValueExact),
            Map.entry(Short.class, BigDecimal::shortValueExact),
            Map.entry(Integer.class, BigDecimal::intValueExact),
            Map.entry(Long.class, BigDecimal::longValueExact),
            Map.entry(BigInteger.class, BigDecimal::toBigIntegerExact),
            Map.entry(Float.class, number -> finite(number.floatValue())),
            Map.entry(Double.class, number -> finite(number.doubleValue())),
            Map.entry(OptionalInt.class, number -> OptionalInt.of(number.intValueExact())),
            Map.entry(OptionalLong.class, number -> OptionalLong.of(number.longValueExact())),
            Map.entry(String.class, BigDecimal::toPlainString));

    private final Class<?> type;

    ScalarColumn(ValueDeserializer<?> standard, Class<?> type) {
        super(standard);
        this.type = boxed(type);
    }

    static boolean supports(Class<?> type) {
        return FROM_NUMBER.containsKey(boxed(type));
    }

    private static Class<?> boxed(Class<?> type) {
        return type.isPrimitive() ? ClassUtil.wrapperType(type) : type;
    }

    @Override
    protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> standard) {
        return new ScalarColumn(standard, type);
    }

    @Override
    public Object deserialize(JsonParser input, DeserializationContext context) {
        JsonToken token = input.currentToken();
        if (type == String.class && (token.isStructStart() || token.isBoolean())) {
            return context.readTree(input).toString();
        }
        if (type == Double.class && input.getNumberTypeFP() == JsonParser.NumberTypeFP.DOUBLE64) {
            return input.getDoubleValue(); // It may be infinite, or -0.
        }
        BigDecimal number = needsConversion(token) ? numberAt(input) : null;
        if (number == null) {
            return super.deserialize(input, context);
        }
        try {
            return requireNonNull(FROM_NUMBER.get(type)).apply(number);
        } catch (ArithmeticException e) {
            return context.reportInputMismatch(this, "the number does not fit");
        }
    }

    private boolean needsConversion(JsonToken token) {
        return switch (token) {
            case VALUE_STRING -> type != String.class;
            case VALUE_TRUE, VALUE_FALSE -> type != Boolean.class;
            case VALUE_NUMBER_INT -> type != Long.class && type != Integer.class;
            case VALUE_NUMBER_FLOAT -> true;
            default -> false;
        };
    }

    private static @Nullable BigDecimal numberAt(JsonParser input) {
        if (input.currentToken().isBoolean()) {
            return input.getBooleanValue() ? BigDecimal.ONE : BigDecimal.ZERO;
        }
        String text = input.getString();
        return NUMBER.matcher(text).matches() ? new BigDecimal(text) : null;
    }

    private static boolean toBoolean(BigDecimal number) {
        return switch (number.intValueExact()) {
            case 0 -> false;
            case 1 -> true;
            default -> throw new ArithmeticException("neither 0 nor 1");
        };
    }

    private static <N extends Number> N finite(N number) {
        if (Double.isInfinite(number.doubleValue())) {
            throw new ArithmeticException("overflow");
        }
        return number;
    }
}
