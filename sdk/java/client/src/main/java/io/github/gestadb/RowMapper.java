package io.github.gestadb;

import io.github.gestadb.internal.data.BeanDefaults;
import io.github.gestadb.internal.data.Json;
import io.github.gestadb.internal.data.Types;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.rows.RowJson;
import io.github.gestadb.v1.Row;
import io.github.gestadb.v1.Value;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Maps the rows of a result to a class: each column to a field, or the only column to the whole value. */
final class RowMapper<T> implements Function<Row, T> {
    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;
    private static final WarningLog WARNINGS = new WarningLog(LoggerFactory.getLogger(RowMapper.class));

    private final Class<T> type;
    private final ObjectReader reader;
    private final ObjectReader columnsReader;
    private final boolean hasFields;
    private final Map<String, Integer> columnOfField = new LinkedHashMap<>();
    private final List<String> pendingWarnings = new ArrayList<>();

    /** Whether the only column matches no field, so that it may hold the whole object as JSON. */
    private final boolean mayBeDocument;

    RowMapper(List<Table.Column> columns, Class<T> type) {
        var fields = RowJson.fields(type);
        if (fields.isEmpty() && columns.size() != 1) {
            throw Wire.invalid("row", type.getName() + " needs one column, but there are " + columns.size());
        }
        this.type = type;
        this.reader = RowJson.readerFor(type);
        this.columnsReader = BeanDefaults.forColumns(reader);
        this.hasFields = fields.isPresent();
        fields.orElse(List.of()).forEach(field -> match(field, columns));
        this.mayBeDocument = columns.size() == 1 && columnOfField.isEmpty();
        if (!mayBeDocument) {
            logWarnings();
        }
    }

    private void match(String field, List<Table.Column> columns) {
        int[] matches = indexesOf(field, columns);
        if (matches.length == 0 && Types.hasField(type, "is" + field) && !Types.hasField(type, field)) {
            matches = indexesOf("is" + field, columns); // The accessors of isActive define the property active.
        }
        switch (matches.length) {
            case 0 ->
                pendingWarnings.add("no column matches the field " + field + " of " + type.getName()
                        + "; select one, or rename one with AS");
            case 1 -> columnOfField.put(field, matches[0]);
            default -> throw Wire.invalid("row", "several columns match " + field + "; rename them with AS");
        }
    }

    private static int[] indexesOf(String field, List<Table.Column> columns) {
        String name = normalize(field);
        return IntStream.range(0, columns.size())
                .filter(i -> normalize(columns.get(i).name()).equals(name))
                .toArray();
    }

    private static String normalize(String name) {
        return name.replace("_", "").toLowerCase(Locale.ROOT);
    }

    private void logWarnings() {
        WARNINGS.report("", pendingWarnings, List.of());
        pendingWarnings.clear();
    }

    @Override
    public T apply(Row row) {
        try {
            boolean single = !hasFields || (mayBeDocument && isObject(row.getValues(0)));
            JsonNode json = single ? toJson(row.getValues(0)) : toJson(row);
            @SuppressWarnings("unchecked") // Class.cast would refuse a primitive type.
            T value = json.isNull() ? null : (T) Json.fromTree(single ? reader : columnsReader, json);
            if (value == null) {
                throw Wire.invalid("row", "the value is NULL; use coalesce(), or a record with an Optional");
            }
            return value;
        } catch (JacksonException e) {
            throw Json.invalid("row", e);
        }
    }

    private static boolean isObject(Value value) {
        String text = value.hasJson() ? value.getJson() : value.getText();
        return text.stripLeading().startsWith("{");
    }

    private JsonNode toJson(Row row) {
        logWarnings();
        ObjectNode object = NODES.objectNode();
        columnOfField.forEach((field, column) -> object.set(field, toJson(row.getValues(column))));
        return object;
    }

    private static JsonNode toJson(Value value) {
        return switch (value.getKindCase()) {
            case TEXT -> NODES.stringNode(value.getText());
            case INTEGER -> NODES.numberNode(value.getInteger());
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
}
