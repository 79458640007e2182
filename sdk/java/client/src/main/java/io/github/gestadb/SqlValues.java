package io.github.gestadb;

import com.google.protobuf.ByteString;
import io.github.gestadb.internal.data.Json;
import io.github.gestadb.internal.data.Types;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Row;
import io.github.gestadb.v1.Value;
import java.math.BigDecimal;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.time.temporal.TemporalAccessor;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Converts the parameters and rows of queries. */
final class SqlValues {
    private SqlValues() {}

    static Value encode(@Nullable Object value) {
        if (value instanceof Optional<?> optional) {
            return encode(optional.orElse(null));
        }
        var encoded = Value.newBuilder();
        if (value instanceof BigDecimal decimal) {
            encoded.setDecimal(decimal.toPlainString());
        } else if (value instanceof byte[] bytes) {
            encoded.setBlob(ByteString.copyFrom(bytes));
        } else if (value instanceof Instant || value instanceof OffsetDateTime || value instanceof ZonedDateTime) {
            encoded.setTimestamp(Wire.timestamp(Instant.from((TemporalAccessor) value)));
        } else if (Types.isInfinite(value)) { // Its JSON would be compared as text.
            throw Wire.invalid("data", "a parameter cannot be infinite; use Double.MAX_VALUE");
        } else if (value != null) {
            setFromJson(encoded, Data.of(value).as(JsonNode.class));
        }
        return encoded.build();
    }

    private static void setFromJson(Value.Builder encoded, JsonNode value) {
        if (value.isString()) {
            encoded.setText(value.stringValue());
        } else if (value.isBoolean()) {
            encoded.setBoolean(value.booleanValue());
        } else if (value.isBigInteger()) {
            encoded.setDecimal(value.toString());
        } else if (value.isIntegralNumber()) {
            encoded.setInteger(value.longValue());
        } else if (value.isNumber()) {
            encoded.setReal(value.doubleValue());
        } else {
            encoded.setJson(value.toString());
        }
    }

    /** Maps rows by column name. A repeated name gets a suffix, as in {@code key:1}. */
    static Function<Row, Map<String, @Nullable Object>> toMaps(List<Table.Column> columns) {
        return row -> {
            Map<String, @Nullable Object> values = new LinkedHashMap<>();
            for (int i = 0; i < columns.size(); i++) {
                String name = columns.get(i).name();
                for (int suffix = 1; values.containsKey(name); suffix++) {
                    name = columns.get(i).name() + ":" + suffix;
                }
                values.put(name, decode(row.getValues(i)));
            }
            return Collections.unmodifiableMap(values);
        };
    }

    private static @Nullable Object decode(Value value) {
        return switch (value.getKindCase()) {
            case TEXT -> value.getText();
            case INTEGER -> value.getInteger();
            case REAL -> value.getReal();
            case BOOLEAN -> value.getBoolean();
            case TIMESTAMP -> Wire.instant(value.getTimestamp());
            case DECIMAL -> new BigDecimal(value.getDecimal());
            case JSON -> Json.mapper().readValue(value.getJson(), Object.class);
            case BLOB -> value.getBlob().toByteArray();
            case KIND_NOT_SET -> null;
        };
    }
}
