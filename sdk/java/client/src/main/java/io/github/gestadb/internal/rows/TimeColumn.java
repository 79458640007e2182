package io.github.gestadb.internal.rows;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonFormat;
import java.sql.Time;
import java.sql.Timestamp;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Date;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.DatabindException;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.std.DelegatingDeserializer;

/** Reads any type of time from a timestamp, or from the text of SQL's date functions. The default zone is UTC. */
final class TimeColumn extends DelegatingDeserializer {
    private static final Pattern TIME = Pattern.compile("(\\d{4}-\\d\\d-\\d\\d)(?:[T ]([\\d:.]+)([-+Z].*)?)?");

    /** The keys are names, so that an application can run without the module java.sql. */
    private static final Map<String, Function<ZonedDateTime, Object>> FROM_TIME = Map.of(
            LocalDate.class.getName(),
            ZonedDateTime::toLocalDate,
            LocalDateTime.class.getName(),
            ZonedDateTime::toLocalDateTime,
            LocalTime.class.getName(),
            ZonedDateTime::toLocalTime,
            YearMonth.class.getName(),
            YearMonth::from,
            Instant.class.getName(),
            ZonedDateTime::toInstant,
            OffsetDateTime.class.getName(),
            ZonedDateTime::toOffsetDateTime,
            ZonedDateTime.class.getName(),
            time -> time,
            Date.class.getName(),
            time -> Date.from(time.toInstant()),
            "java.sql.Timestamp",
            time -> Timestamp.from(time.toInstant()));

    private static final String SQL_DATE = "java.sql.Date";
    private static final String SQL_TIME = "java.sql.Time";

    private final Class<?> type;

    /** Whether the field declares a format, which takes precedence for the values that it can read. */
    private final boolean hasFormat;

    TimeColumn(ValueDeserializer<?> standard, Class<?> type, boolean hasFormat) {
        super(standard);
        this.type = type;
        this.hasFormat = hasFormat;
    }

    static boolean supports(Class<?> type) {
        String name = type.getName();
        return FROM_TIME.containsKey(name) || name.equals(SQL_DATE) || name.equals(SQL_TIME);
    }

    @Override
    protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> standard) {
        return new TimeColumn(standard, type, hasFormat);
    }

    @Override
    public ValueDeserializer<?> createContextual(DeserializationContext context, @Nullable BeanProperty field) {
        var standard = context.handleSecondaryContextualization(getDelegatee(), field, context.constructType(type));
        boolean annotated = field != null && field.getAnnotation(JsonFormat.class) != null;
        return new TimeColumn(standard, type, annotated);
    }

    @Override
    public Object deserialize(JsonParser input, DeserializationContext context) {
        Object converted = input.hasToken(JsonToken.VALUE_STRING) ? parse(input.getString()) : null;
        if (converted == null) {
            return super.deserialize(input, context);
        }
        try {
            return hasFormat ? super.deserialize(input, context) : converted;
        } catch (DatabindException e) {
            return converted;
        }
    }

    private @Nullable Object parse(String text) {
        Matcher parts = TIME.matcher(text);
        if (!parts.matches()) {
            return null;
        }
        String clock = requireNonNullElse(parts.group(2), "00:00");
        String zone = requireNonNullElse(parts.group(3), "Z");
        try {
            return convert(ZonedDateTime.parse(parts.group(1) + "T" + clock + zone), parts.group(3) != null);
        } catch (DateTimeException e) {
            return null;
        }
    }

    /** JDBC's Date and Time are in the JVM's zone, so reading text without an offset as UTC would shift them. */
    private Object convert(ZonedDateTime time, boolean hasOffset) {
        if (type.getName().equals(SQL_DATE)) {
            // A stored Date is an instant, which must be read back unchanged.
            return hasOffset
                    ? new java.sql.Date(time.toInstant().toEpochMilli())
                    : java.sql.Date.valueOf(time.toLocalDate());
        }
        if (type.getName().equals(SQL_TIME)) {
            ZonedDateTime local = hasOffset ? time.withZoneSameInstant(ZoneId.systemDefault()) : time;
            return Time.valueOf(local.toLocalTime());
        }
        return requireNonNull(FROM_TIME.get(type.getName())).apply(time);
    }
}
