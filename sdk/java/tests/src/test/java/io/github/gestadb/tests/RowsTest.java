package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonFormat;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Query;
import io.github.gestadb.Read;
import io.github.gestadb.test.GestaExtension;
import java.lang.annotation.ElementType;
import java.lang.annotation.Target;
import java.math.BigDecimal;
import java.sql.Date;
import java.sql.Time;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.TimeZone;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonPOJOBuilder;
import tools.jackson.databind.util.StdConverter;

@ExtendWith(GestaExtension.class)
@Timeout(300)
class RowsTest {
    private static final Instant TIME = Instant.parse("2026-03-01T23:30:00.123456789Z");
    private static final LocalDate DAY = LocalDate.of(2026, 3, 1);
    private static final BigDecimal THIRD = new BigDecimal("0.33333333333333333333333333");

    private static GestaClient gesta;

    sealed interface Part {}

    record Bolt(int size) implements Part {}

    record Line(LocalDate day, double price, boolean paid, List<String> tags) {}

    @BeforeAll
    static void connect(GestaClient client) {
        gesta = client;
    }

    static Stream<Arguments> conversions() {
        return Stream.of(
                arguments(TIME, DAY),
                arguments(TIME, DAY.atTime(23, 30, 0, 123456789)),
                arguments(TIME, LocalTime.of(23, 30, 0, 123456789)),
                arguments(TIME, Timestamp.from(TIME)),
                arguments(TIME, TIME),
                arguments(TIME, TIME.toString()),
                arguments(TIME, ZonedDateTime.parse(TIME.toString())),
                arguments("2026-03-01 09:00:00", DAY.atTime(9, 0)),
                arguments("2026-03-01 09:00:00", Instant.parse("2026-03-01T09:00:00Z")),
                arguments("2026-03-01", DAY.atStartOfDay()),
                arguments("2026-03-01T00:30:00+01:00[Europe/Berlin]", DAY),
                arguments("09:00:00", LocalTime.of(9, 0)),
                arguments(3.0, OptionalInt.of(3)),
                arguments(BigDecimal.TEN, OptionalLong.of(10)),
                arguments(THIRD, 1.0 / 3),
                arguments(THIRD, 1f / 3),
                arguments(THIRD, THIRD),
                arguments(THIRD, OptionalDouble.of(1.0 / 3)),
                arguments(1.0 / 3, 1f / 3),
                arguments(1.0 / 3, 1.0 / 3),
                arguments("12.50", 12.5),
                arguments(new BigDecimal("12.00"), 12),
                arguments(12.0, 12L),
                arguments(new BigDecimal("0.00000001"), "0.00000001"),
                arguments(7, "7"),
                arguments(1, true),
                arguments(true, 1),
                arguments("007", "007"),
                arguments("[1, 2]", "[1, 2]"),
                arguments(List.of(1, 2), "[1,2]"));
    }

    @ParameterizedTest
    @MethodSource("conversions")
    void convertsAColumn(Object value, Object expected) {
        assertEquals(expected, one(expected.getClass(), "select ?", value));
    }

    static Stream<Arguments> refusals() {
        return Stream.of(
                arguments(12.5, long.class),
                arguments(1L << 40, int.class),
                arguments(1e300, float.class),
                arguments("1e999999999", long.class),
                arguments(2, boolean.class),
                arguments("2026-02-30", LocalDate.class),
                arguments(1772400000, Instant.class),
                arguments("[1", List.class),
                arguments("[1] 2", List.class),
                arguments("a", List.class));
    }

    @ParameterizedTest
    @MethodSource("refusals")
    void refusesWhatDoesNotFit(Object value, Class<?> type) {
        assertTrue(refusedField(type, "select ?", value).startsWith("row"));
    }

    static class Bean {
        public LocalDate dueOn;
        public Double total;
        public List<Line> lines;
        public Set<String> tags = new TreeSet<>();
    }

    @JsonDeserialize(builder = Built.Builder.class)
    record Built(LocalDate dueOn) {
        static class Builder {
            private LocalDate dueOn;

            public Builder withDueOn(LocalDate day) {
                dueOn = day;
                return this;
            }

            public Built build() {
                return new Built(dueOn);
            }
        }
    }

    @Test
    void convertsFieldsAtAnyDepth() {
        record Order(Optional<LocalDate> dueOn, double total, List<Line> lines, Optional<Set<String>> tags) {}
        String sql = """
                select ? due_on, ? total, '["b", "a"]' tags,
                  json_group_array(json_object('day', ?, 'price', '2.50', 'paid', 1, 'tags', '["x"]')) lines""";
        var lines = List.of(new Line(DAY, 2.5, true, List.of("x")));
        var tags = Set.of("a", "b");
        assertEquals(
                new Order(Optional.of(DAY), 1.0 / 3, lines, Optional.of(tags)),
                one(Order.class, sql, TIME, THIRD, TIME));
        Bean bean = one(Bean.class, sql, TIME, THIRD, TIME);
        assertEquals(List.of(DAY, 1.0 / 3, lines, tags), List.of(bean.dueOn, bean.total, bean.lines, bean.tags));
        assertEquals(TreeSet.class, bean.tags.getClass());
        assertEquals(new Built(DAY), one(Built.class, sql, TIME, THIRD, TIME));
        assertEquals("row.lines.0.day", refusedField(Order.class, sql, TIME, THIRD, "soon"));
    }

    @Test
    void readsTheOnlyColumnAsJson() {
        record Name(String name) {}
        assertEquals(List.of(1, 2), one(List.class, "select json_array(1, 2)"));
        assertArrayEquals(new int[] {1, 2}, one(int[].class, "select '[1, 2]'"));
        assertEquals(Map.of("a", 1), one(Map.class, "select json_object('a', 1)"));
        assertEquals(new Name("ann"), one(Name.class, "select json_object('name', 'ann')"));
        assertEquals(new Name("{}"), one(Name.class, "select '{}' name"));
        assertEquals(new Bolt(8), one(Part.class, "select json_object('_gesta_type', 'Bolt', 'size', 8)"));
        gesta.append("names", "a", new Name("bob"));
        assertEquals(new Name("bob"), one(Name.class, "select data from events where topic = 'names'"));
    }

    static class Split extends StdConverter<String, List<String>> {
        @Override
        public List<String> convert(String text) {
            return List.of(text.split(","));
        }
    }

    record Raw(int length) {
        @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
        static Raw of(String text) {
            return new Raw(text.length());
        }
    }

    @Test
    void prefersTheApplicationsConversions() {
        record Custom(
                @JsonDeserialize(converter = Split.class) List<String> parts,
                Raw raw,
                Object any,
                @JsonFormat(pattern = "uuuu-dd-MM") LocalDate swapped,
                @JsonFormat(pattern = "dd.MM.uuuu") LocalDate day) {}
        assertEquals(
                new Custom(List.of("[1", "2]"), new Raw(2), "[]", DAY, DAY),
                one(Custom.class, "select '[1,2]' parts, '{}' raw, '[]' any, '2026-01-03' swapped, ? day", TIME));
    }

    static class Sparse {
        public int id;
        public int count = 5;
    }

    @Test
    void logsAFieldWithoutAColumnOnce() {
        record Partial(int id, Optional<String> note) {}
        var logger = (Logger) LoggerFactory.getLogger("io.github.gestadb");
        var log = new ListAppender<ILoggingEvent>();
        log.start();
        logger.addAppender(log);
        try {
            for (String sql : List.of("select 1 id union select 2", "select 1 id, 2 extra")) {
                assertEquals(new Partial(1, Optional.empty()), one(Partial.class, sql));
                assertEquals(5, one(Sparse.class, sql).count);
            }
        } finally {
            logger.detachAppender(log);
        }
        assertEquals(2, log.list.size(), log.list::toString);
        assertTrue(log.list.get(0).getFormattedMessage().contains("note of " + Partial.class.getName()));
        assertTrue(log.list.get(1).getFormattedMessage().contains("count of " + Sparse.class.getName()));
        assertEquals("row.id", refusedField(Partial.class, "select 'x' note"));
    }

    /** Like the following annotations, this one is invisible to reflection. */
    interface OnField {
        @Target(ElementType.FIELD)
        @interface Nullable {
            long number() default 0;

            Target[] nested() default {};
        }
    }

    interface OnType {
        @Target(ElementType.TYPE_USE)
        @interface Nullable {}
    }

    interface OnMethod {
        @Target(ElementType.METHOD)
        @interface Nullable {}
    }

    interface OnParameter {
        @Target(ElementType.PARAMETER)
        @interface Nullable {}
    }

    interface OnComponent {
        @Target(ElementType.RECORD_COMPONENT)
        @interface Nullable {}
    }

    @Test
    void acceptsAnyNullable() {
        @SuppressWarnings({"ArrayRecordComponent", "NullablePrimitiveArray"})
        record Blank(
                @OnField.Nullable(number = 1L << 40, nested = @Target(ElementType.FIELD))
                String a,

                @OnType.Nullable String b,
                @OnMethod.Nullable String c,
                @OnParameter.Nullable String d,
                @OnComponent.Nullable String e,
                @org.jspecify.annotations.Nullable byte[] f,
                List<@OnType.Nullable String> required) {}
        String sql = "select null a, null b, null c, null d, null e, null f, ? required";
        assertNull(one(Blank.class, sql, "[]").a());
        assertEquals("row.required", refusedField(Blank.class, sql, Optional.empty()));
    }

    @Test
    void storesTimesOfEveryZoneInATimestampColumn() {
        record Met(ZonedDateTime at) {}
        var random = new Random(1);
        List<Met> events = ZoneId.getAvailableZoneIds().stream()
                .sorted()
                .map(zone -> {
                    var time =
                            Instant.ofEpochSecond(random.nextLong(-1L << 32, 1L << 32), random.nextInt(1_000_000_000));
                    return new Met(time.atZone(ZoneId.of(zone)));
                })
                .toList();
        gesta.append("meetings", "a", events.toArray());
        gesta.apply("""
                {kind: view, name: meetings, topic: meetings, per_event: true,
                  columns: {at: {value: data.at, type: timestamp}, parsed: timestamp(data.at)}}""");
        var query = Query.sql("select at from meetings where at = parsed order by revision");
        assertEquals(
                events.stream().map(met -> met.at().toInstant()).toList(),
                gesta.query(query.as(Instant.class)).rows());
        assertEquals(
                events,
                gesta.read(Read.topic("meetings")).stream()
                        .map(event -> event.as(Met.class))
                        .toList());

        ZonedDateTime first = events.get(0).at();
        assertEquals(1, one(int.class, "select revision from meetings where at = ?", first));
        assertEquals(1, one(int.class, "select revision from meetings where at = ?", first.toString()));
        assertEquals(
                1,
                one(
                        int.class,
                        "select revision from meetings where at in (select value from json_each(?))",
                        List.of(first)));
    }

    private static <T> T one(Class<T> type, String sql, Object... parameters) {
        return gesta.query(Query.sql(sql, parameters).as(type)).rows().get(0);
    }

    private static String refusedField(Class<?> type, String sql, Object... parameters) {
        return assertThrows(GestaException.class, () -> one(type, sql, parameters))
                .details()
                .get("field");
    }

    @ParameterizedTest
    @ValueSource(strings = {"America/New_York", "Asia/Tokyo"})
    void readsJdbcTypesInTheZoneOfTheJvm(String zone) {
        record Slot(Date day, Time start) {}
        TimeZone previous = TimeZone.getDefault();
        TimeZone.setDefault(TimeZone.getTimeZone(zone));
        try {
            var slot = new Slot(Date.valueOf("2020-01-02"), Time.valueOf("03:04:05"));
            assertEquals(slot.day(), one(Date.class, "select '2020-01-02'"));
            assertEquals(slot.start(), one(Time.class, "select '03:04:05'"));
            assertEquals(slot, one(Slot.class, "select ?1 day, ?1 start", "2020-01-02 03:04:05"));
            assertEquals(slot, one(Slot.class, "select ? day, ? start", slot.day(), slot.start()));
            assertEquals(
                    slot.start(),
                    one(Time.class, "select ?", DAY.atTime(3, 4, 5).atZone(ZoneId.of(zone))));
            assertEquals(Timestamp.from(TIME), one(Timestamp.class, "select ?", TIME));
        } finally {
            TimeZone.setDefault(previous);
        }
    }

    public static final class Price {
        public String currency = "EUR";
        public int limit = 5;

        public Price() {}

        public Price(String currency, int limit) {
            this.currency = currency;
            this.limit = limit;
        }
    }

    @Test
    void keepsTheInitialValueOfAFieldWithoutAColumn() {
        assertEquals("EUR", one(Price.class, "select 1 as `limit`").currency);
        assertEquals(5, one(Price.class, "select 'USD' currency").limit);
        assertNull(one(Price.class, "select null currency").currency);
    }

    @Test
    void doesNotBindInfinityAsText() {
        assertThrows(GestaException.class, () -> one(Boolean.class, "select 1 > ?", Double.NEGATIVE_INFINITY));
    }

    static final class Account {
        private boolean isActive;

        public void setActive(boolean active) {
            isActive = active;
        }
    }

    @Test
    void matchesAFlagByItsFieldOrItsProperty() {
        assertTrue(one(Account.class, "select 1 is_active").isActive);
        assertTrue(one(Account.class, "select 1 active, 0 is_active").isActive);
    }

    @JsonDeserialize(builder = TeamBuilder.class)
    record Team(List<String> names) {}

    /** Has the methods that Lombok generates for {@code @Singular}. */
    @JsonPOJOBuilder(withPrefix = "")
    static final class TeamBuilder {
        private final List<String> names = new ArrayList<>();

        public TeamBuilder name(String name) {
            return names(List.of(name));
        }

        public TeamBuilder names(List<String> added) {
            names.addAll(added);
            return this;
        }

        public void clearNames() {
            names.clear();
        }

        public Team build() {
            return new Team(names);
        }
    }

    @Test
    void aMethodThatAddsAnElementIsNotAField() {
        assertEquals(new Team(List.of("ann")), one(Team.class, "select ? names, 'red' name", List.of("ann")));
    }
}
