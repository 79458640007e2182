package io.github.gestadb.tests.values;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.joining;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonAnyGetter;
import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.annotation.JsonValue;
import io.github.gestadb.internal.data.Codec;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.MonthDay;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.Currency;
import java.util.Date;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonNaming;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/** Checks the schemas of single features. {@link GeneratedClassesTest} covers their combinations in each style of class. */
class DeclaredTypesTest {
    enum Color {
        RED,
        @JsonProperty("green")
        GREEN
    }

    sealed interface Tree {}

    record Leaf(Color color) implements Tree {}

    record Branch(List<Tree> children) implements Tree {}

    record Empty() implements Tree {}

    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
    @JsonSubTypes(@JsonSubTypes.Type(value = Card.class, name = "card"))
    interface Payment {}

    record Card(short digits) implements Payment {}

    record Box<T>(T value) {}

    @SuppressWarnings("ArrayRecordComponent") // Applications have them.
    record Rich(
            @JsonAlias("sum") BigDecimal amount,
            Instant at,
            ZonedDateTime zoned,
            Duration age,
            byte[] blob,
            char letter,
            @JsonFormat(shape = JsonFormat.Shape.STRING) long id,
            Optional<Box<Long>> count,
            OptionalInt rank,
            @Nullable Box<String> note,
            Map<String, byte[][]> files,
            int[] sizes,
            TreeSet<Color> colors,
            Tree tree,
            Payment payment) {}

    @Test
    void agreesWithTheCodec() {
        JsonNode sample = DeclaredType.parse("""
                {"amount": "1.50", "at": "2020-01-01T00:00:00Z", "zoned": "2020-01-01T00:00:00Z[UTC]", "age": "PT1S",
                 "blob": "", "letter": "a", "id": "1", "count": {"value": 1}, "rank": 1, "note": null, "files": {},
                 "sizes": [], "colors": [], "tree": {"_gesta_type": "Empty"}, "payment": {"kind": "card", "digits": 1}}
                """);
        DeclaredType.check(Rich.class, sample, new Random(Long.getLong("seed", 1)), 200);
        assertOutline(Rich.class, """
                {age: duration, amount: decimal, sum?: alias of amount, at: date-time, blob: byte,
                colors: [(RED,green)], count?: {value: int64}|null, files: map of [byte|null]|null, id: int64,
                letter: string, note?: {value: string}|null, payment: {digits: integer, kind: card},
                rank?: integer|null, sizes: [integer], tree: {children: [...|null], _gesta_type: Branch}|{_gesta_type:
                Empty}|{color: (RED,green), _gesta_type: Leaf}, zoned: zoned-date-time}
                """);
    }

    record Scalars(
            BigInteger a,
            Currency b,
            Date c,
            LocalDateTime d,
            LocalTime e,
            Locale f,
            MonthDay g,
            OffsetDateTime h,
            OffsetTime i,
            Period j,
            URI k,
            YearMonth l,
            ZoneId m,
            ZoneOffset n,
            Year o,
            @JsonFormat(shape = JsonFormat.Shape.NUMBER) BigDecimal p,
            @JsonFormat(pattern = "yyyy/MM/dd") LocalDate q) {}

    @Test
    void namesTheFormats() {
        assertOutline(Scalars.class, """
                {a: integer, b: currency, c: date-time, d: local-date-time, e: local-time, f: locale, g: month-day,
                h: date-time, i: time, j: period, k: uri-reference, l: year-month, m: zone, n: zone-offset, o: integer,
                p: decimal, q: refined string}
                """);
    }

    static final class Trim extends StdConverter<String, String> {
        @Override
        public String convert(String value) {
            return value.trim();
        }
    }

    record Email(@JsonValue String text) {}

    @JsonFormat(shape = JsonFormat.Shape.ARRAY)
    record Tuple(int x) {}

    record Custom(
            Object any,
            JsonNode node,
            Email email,
            Tuple tuple,
            Runnable code,
            @JsonDeserialize(converter = Trim.class) String read,
            @JsonSerialize(contentConverter = Trim.class) List<String> written) {}

    @Test
    void leavesCustomCodecsOpaque() {
        assertOutline(
                Custom.class, "{any: any, code: any, email: any, node: any, read: any, tuple: any, written: any}");
    }

    record Positive(int value) {
        Positive {
            Objects.checkIndex(value, Integer.MAX_VALUE);
        }
    }

    static final class Setter {
        public String name = "";

        public void setName(String name) {
            this.name = requireNonNull(name);
        }
    }

    record Open(@JsonAnySetter @JsonAnyGetter Map<String, Object> rest) {}

    record Flat(int id, @JsonUnwrapped Leaf leaf) {}

    record Refined(Positive checked, Setter setter, Map<Color, Long> keyed, Open open, Flat flat) {}

    @Test
    void marksWhatItCannotExpress() {
        assertOutline(Refined.class, """
                {checked: refined {value: integer}, flat: refined open {id: integer}, keyed: refined map of int64|null,
                open: refined open {}, setter: refined {name?: string|null}}
                """);
    }

    @JsonNaming(PropertyNamingStrategies.SnakeCaseStrategy.class)
    public static final class Bean {
        public int pageSize = 10;
        public int offset;

        @JsonIgnore
        public String cache;

        private String note;

        public Bean() {}

        public Bean(int pageSize, int offset) {
            this.pageSize = pageSize;
            this.offset = offset;
        }

        public Optional<String> getNote() {
            return Optional.ofNullable(note);
        }

        public void setNote(String note) {
            this.note = note;
        }

        @JsonProperty
        public int getEnd() {
            return offset + pageSize;
        }
    }

    @Test
    void followsJacksonsViewOfABean() {
        assertOutline(Bean.class, "{end?: integer, note?: string|null, offset?: integer, page_size?: integer}");
        DeclaredType.check(Bean.class, DeclaredType.parse("{\"page_size\": 1, \"offset\": 2}"), new Random(1), 20);
    }

    // Each level has four times as many distinct types as the one above it.
    record Fourth<T>(Box<List<T>> a, Box<Set<T>> b, Box<T[]> c, Box<Queue<T>> d) {}

    record Third<T>(Fourth<List<T>> a, Fourth<Set<T>> b, Fourth<T[]> c, Fourth<Queue<T>> d) {}

    record Second<T>(Third<List<T>> a, Third<Set<T>> b, Third<T[]> c, Third<Queue<T>> d) {}

    record First<T>(Second<List<T>> a, Second<Set<T>> b, Second<T[]> c, Second<Queue<T>> d) {}

    record Large(long id, First<String> parts) {}

    @Test
    void dropsTheDeepestPartsOfALargeType() {
        String schema = Codec.of(Large.class).schema(false);
        assertTrue(schema.length() > 60 << 10 && schema.length() <= 64 << 10, "the size is " + schema.length());
        var declared = DeclaredType.of(Large.class, false);
        assertEquals(schema, declared.root().toString());
        declared.root().get("$defs").findParents("$ref").forEach(declared::resolve);
        assertEquals(List.of("id", "parts"), DeclaredType.required(declared.resolve(declared.root())));
    }

    private static void assertOutline(Class<?> type, String expected) {
        var declared = DeclaredType.of(type, false);
        assertEquals(expected.strip().replace('\n', ' '), outline(declared, declared.root(), List.of()));
    }

    /** Abbreviates a schema. A scalar is its format or its type, and a recursion is three periods. */
    private static String outline(DeclaredType declared, JsonNode reference, List<JsonNode> enclosing) {
        JsonNode schema = declared.resolve(reference);
        if (reference.path("deprecated").asBoolean(false)) {
            return "alias of " + reference.get("x-alias-of").asString();
        }
        if (enclosing.contains(schema)) {
            return "...";
        }
        List<JsonNode> path =
                Stream.concat(enclosing.stream(), Stream.of(schema)).toList();
        return (schema.has("x-refined") ? "refined " : "") + outline(schema, part -> outline(declared, part, path));
    }

    private static String outline(JsonNode schema, Function<JsonNode, String> parts) {
        if (schema.has("anyOf")) {
            return schema.get("anyOf").valueStream().map(parts).collect(joining("|"));
        }
        if (schema.has("enum")) {
            return schema.get("enum").valueStream().map(JsonNode::asString).collect(joining(",", "(", ")"));
        }
        if (schema.has("items")) {
            return "[" + parts.apply(schema.get("items")) + "]";
        }
        if (schema.has("properties")) {
            List<String> required = DeclaredType.required(schema);
            JsonNode fields = schema.get("properties");
            return fields.propertyNames().stream()
                    .map(name -> name + (required.contains(name) ? ": " : "?: ") + parts.apply(fields.get(name)))
                    .collect(joining(", ", schema.get("additionalProperties").asBoolean() ? "open {" : "{", "}"));
        }
        if (schema.has("additionalProperties")) {
            return "map of " + parts.apply(schema.get("additionalProperties"));
        }
        return Stream.of("const", "format", "type")
                .filter(schema::has)
                .findFirst()
                .map(key -> schema.get(key).asString())
                .orElse("any");
    }
}
