package io.github.gestadb.internal.data;

import static java.util.Objects.requireNonNull;

import java.lang.invoke.MethodType;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.time.Duration;
import java.time.MonthDay;
import java.time.OffsetDateTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Currency;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Describes enums, and the JDK's scalars. Annotations and modules can change their formats in many ways, so a description
 * applies only if a sample value is written as expected.
 */
@SuppressWarnings("UnnecessaryStringBuilder") // It is a sample of its class.
final class ScalarSchemas {
    private record Scalar(Object sample, String text, ObjectNode schema) {}

    private static final OffsetDateTime TIME = OffsetDateTime.of(2001, 2, 3, 16, 5, 6, 789_000_000, ZoneOffset.UTC);
    private static final Pattern DATE_TIME =
            Pattern.compile("\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d(\\.\\d+)?(Z|[+-]\\d\\d:\\d\\d)");

    /** The formats whose values may be numbers or strings. */
    private static final Set<String> NUMERIC_FORMATS = Set.of("int64", "decimal");

    private static final Map<Class<?>, Scalar> SCALARS = new HashMap<>();

    static {
        add(Schemas.ofType("boolean"), true, new AtomicBoolean());
        add(Schemas.ofType("string"), "a", new StringBuilder("a"));
        add(Schemas.ofType("string").put("minLength", 1).put("maxLength", 1), 'a');
        add(integer(Byte.MIN_VALUE, Byte.MAX_VALUE), (byte) 1);
        add(integer(Short.MIN_VALUE, Short.MAX_VALUE), (short) 1);
        add(integer(Integer.MIN_VALUE, Integer.MAX_VALUE), 1, new AtomicInteger());
        add(format("integer", "int64"), 1L, new AtomicLong());
        add(Schemas.ofType("integer"), BigInteger.ONE);
        add(Schemas.ofType("number"), 1.5);
        add(Schemas.ofType("number").put(Schemas.REFINED, true), 1.5f); // It refuses the digits that it would lose.
        add(format("string", "decimal"), new BigDecimal("1.5"));
        add(format("string", "uuid"), new UUID(1, 2));
        add(format("string", "date-time"), TIME, TIME.toInstant());
        add(format("string", "zoned-date-time"), TIME.atZoneSameInstant(ZoneId.of("UTC")));
        add(format("string", "local-date-time"), TIME.toLocalDateTime());
        add(format("string", "date"), TIME.toLocalDate());
        add(format("string", "time"), TIME.toOffsetTime());
        add(format("string", "local-time"), TIME.toLocalTime());
        add(format("string", "year-month"), YearMonth.from(TIME));
        add(format("string", "month-day"), MonthDay.from(TIME));
        add(format("string", "duration"), Duration.ofMillis(1500));
        add(format("string", "period"), Period.ofDays(1));
        add(format("string", "zone-offset"), ZoneOffset.UTC);
        add(format("string", "uri-reference"), URI.create("a"));
        add(format("string", "locale"), Locale.ENGLISH);
        add(format("string", "currency"), Currency.getInstance("EUR"));
        add(integer(Year.MIN_VALUE, Year.MAX_VALUE), Year.from(TIME));
        SCALARS.put(ZoneId.class, new Scalar(ZoneId.of("UTC"), "UTC", format("string", "zone")));
        SCALARS.put(byte[].class, new Scalar(new byte[1], "AA==", format("string", "byte")));
        SCALARS.put(
                Date.class, new Scalar(Date.from(TIME.toInstant()), TIME.toString(), format("string", "date-time")));
    }

    private ScalarSchemas() {}

    private static void add(ObjectNode schema, Object... samples) {
        for (Object sample : samples) {
            SCALARS.put(sample.getClass(), new Scalar(sample, sample.toString(), schema));
        }
    }

    private static ObjectNode integer(int min, int max) {
        return Schemas.ofType("integer").put("minimum", min).put("maximum", max);
    }

    private static ObjectNode format(String type, String format) {
        return Schemas.ofType(type).put("format", format);
    }

    private static Class<?> boxed(Class<?> type) {
        return MethodType.methodType(type).wrap().returnType();
    }

    static boolean includes(Class<?> type) {
        return SCALARS.containsKey(boxed(type));
    }

    /** Describes a scalar. One with a format of its own keeps only its JSON type, and is refined. */
    static ObjectNode of(Class<?> type, Function<Object, JsonNode> encode, boolean hasPattern) {
        Scalar scalar = requireNonNull(SCALARS.get(boxed(type)));
        JsonNode written = encode.apply(scalar.sample());
        if (!isScalar(written)) {
            return Schemas.opaque();
        }
        String writtenType = typeOf(written);
        String format = scalar.schema().path("format").asString("");
        boolean typeFits =
                scalar.schema().path("type").asString().equals(writtenType) || NUMERIC_FORMATS.contains(format);
        if (typeFits && !hasPattern && written.asString().equals(scalar.text())) {
            return scalar.schema().deepCopy().put("type", writtenType);
        }
        ObjectNode schema = Schemas.ofType(writtenType).put(Schemas.REFINED, true);
        return DATE_TIME.matcher(written.asString()).matches() ? schema.put("format", "date-time") : schema;
    }

    static ObjectNode ofEnum(Class<?> type, Function<Object, JsonNode> encode) {
        List<JsonNode> values = Stream.of((Object[]) type.getEnumConstants())
                .map(encode)
                .distinct()
                .toList();
        if (!values.stream().allMatch(ScalarSchemas::isScalar)
                || values.stream().map(ScalarSchemas::typeOf).distinct().count() != 1) {
            return Schemas.opaque();
        }
        ObjectNode schema = Schemas.ofType(typeOf(values.get(0)));
        schema.putArray("enum").addAll(values);
        return schema;
    }

    private static boolean isScalar(JsonNode value) {
        return value.isString() || value.isNumber() || value.isBoolean();
    }

    private static String typeOf(JsonNode scalar) {
        if (scalar.isNumber()) {
            return scalar.isIntegralNumber() ? "integer" : "number";
        }
        return scalar.isBoolean() ? "boolean" : "string";
    }
}
