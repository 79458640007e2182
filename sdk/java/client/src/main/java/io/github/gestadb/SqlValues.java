package io.github.gestadb;

import com.google.protobuf.ByteString;
import io.github.gestadb.internal.data.Json;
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
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.deser.SettableBeanProperty;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Converts the parameters and rows of queries. */
final class SqlValues {
    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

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

    static <T> Function<Row, T> toInstances(List<Table.Column> columns, Class<T> type) {
        JavaType target = Json.mapper().constructType(type);
        var properties = Json.properties(target);
        if (properties.isEmpty()) {
            if (columns.size() != 1) {
                throw Wire.invalid("row", type.getName() + " needs one column, but there are " + columns.size());
            }
            return row -> convert(toJson(row.getValues(0), target), type);
        }
        Map<Integer, SettableBeanProperty> byColumn = new TreeMap<>();
        for (SettableBeanProperty property : properties.get()) {
            String name = normalize(property.getName());
            int[] matches = IntStream.range(0, columns.size())
                    .filter(i -> normalize(columns.get(i).name()).equals(name))
                    .toArray();
            if (matches.length > 1) {
                throw Wire.invalid("row", "several columns match " + property.getName() + "; rename them with AS");
            }
            if (matches.length == 1) {
                byColumn.put(matches[0], property);
            }
        }
        return row -> {
            ObjectNode object = NODES.objectNode();
            byColumn.forEach(
                    (i, property) -> object.set(property.getName(), toJson(row.getValues(i), property.getType())));
            return convert(object, type);
        };
    }

    private static String normalize(String name) {
        return name.replace("_", "").toLowerCase(Locale.ROOT);
    }

    private static JsonNode toJson(Value value, JavaType target) {
        JavaType type = target.isReferenceType() ? target.getContentType() : target;
        boolean flag = (type.hasRawClass(boolean.class) || type.hasRawClass(Boolean.class))
                && (value.getInteger() == 0 || value.getInteger() == 1);
        return switch (value.getKindCase()) {
            case TEXT -> NODES.stringNode(value.getText());
            case INTEGER -> flag ? NODES.booleanNode(value.getInteger() == 1) : NODES.numberNode(value.getInteger());
            case REAL -> NODES.numberNode(value.getReal());
            case BOOLEAN -> NODES.booleanNode(value.getBoolean());
            case TIMESTAMP ->
                NODES.stringNode(Wire.instant(value.getTimestamp()).toString());
            case DECIMAL -> NODES.numberNode(new BigDecimal(value.getDecimal()));
            case JSON -> Json.mapper().readTree(value.getJson());
            case BLOB -> NODES.binaryNode(value.getBlob().toByteArray());
            case KIND_NOT_SET -> NODES.nullNode();
        };
    }

    private static <T> T convert(JsonNode row, Class<T> type) {
        if (row.isNull()) {
            throw Wire.invalid("row", "the value is NULL; use coalesce(), or a record with an Optional");
        }
        try {
            return Json.mapper().treeToValue(row, type);
        } catch (JacksonException e) {
            throw Json.invalid("row", e);
        }
    }
}
