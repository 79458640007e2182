package io.github.gestadb.tests;

import static io.github.gestadb.tests.Launcher.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.Query;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZonedDateTime;
import java.util.Date;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A column with a derived type compares as the Java values do, or the start is refused. */
@ExtendWith(GestaExtension.class)
class DerivedColumnsTest {
    @SuppressWarnings("ArrayRecordComponent")
    record Ordered(
            ZonedDateTime zoned,
            OffsetDateTime shifted,
            Instant instant,
            Date legacy,
            LocalDateTime local,
            LocalTime clock,
            LocalDate day,
            YearMonth month,
            Year year,
            BigDecimal amount,
            float ratio,
            byte[] bytes) {
        static Ordered of(String time, int n) {
            var zoned = ZonedDateTime.parse(time);
            var clock = LocalTime.NOON.plusNanos(n - 9L);
            return new Ordered(
                    zoned,
                    zoned.toOffsetDateTime(),
                    zoned.toInstant(),
                    Date.from(zoned.toInstant()),
                    LocalDate.EPOCH.atTime(clock),
                    clock,
                    LocalDate.of(2026, n, 1),
                    YearMonth.of(2026, n),
                    Year.of(n),
                    BigDecimal.valueOf(n),
                    n + 0.1f,
                    new byte[] {(byte) n});
        }
    }

    @SuppressWarnings("ArrayRecordComponent")
    record Encoded(Duration duration, Period period, OffsetTime clock, byte[] bytes) {}

    record Empty() {}

    @Test
    void valuesEqualThemselvesAndKeepTheirOrder(GestaNode node) throws Exception {
        var entity = entity("ordered", Ordered.class);
        var low = Ordered.of("2026-10-25T02:45+02:00[Europe/Berlin]", 9);
        var high = Ordered.of("2026-10-25T02:15+01:00[Europe/Berlin]", 10);
        String columns = "zoned, shifted, instant, legacy, local, clock, day, month, year, amount, ratio";
        try (var running = start(node, entity, columns + ", bytes: base64Decode(data.bytes)")) {
            var client = running.client();
            client.execute(entity, "low", low);
            client.execute(entity, "high", high);
            for (var field : Ordered.class.getRecordComponents()) {
                Object value = field.getAccessor().invoke(low);
                String sql = "select key from ordered where " + field.getName();
                var equal = client.query(Query.sql(sql + " = ?", value).as(String.class));
                var greater = client.query(Query.sql(sql + " > ?", value).as(String.class));
                assertEquals(List.of("low"), equal.rows(), sql);
                assertEquals(List.of("high"), greater.rows(), sql);
            }
        }
    }

    @Test
    void otherValuesNeedAnExplicitType(GestaNode node) {
        var entity = entity("encoded", Encoded.class);
        for (var field : Encoded.class.getRecordComponents()) {
            var error = assertRefused(() -> start(node, entity, field.getName()));
            assertTrue(error.toString().contains("set type: text"), error.toString());
        }
    }

    private static <T> Entity<Empty, T, T> entity(String kind, Class<T> type) {
        return Entity.builder(kind, Empty.class, type, type)
                .initial(Empty::new)
                .decide(type, (state, command, context) -> Decision.accept(command))
                .fold(type, (state, event) -> state)
                .build();
    }

    private static Launcher.Running start(GestaNode node, Entity<?, ?, ?> entity, String columns) {
        String view = "{kind: view, name: %1$s, topic: %1$s, columns: [%2$s]}".formatted(entity.kind(), columns);
        return Launcher.PLAIN.start(node.address(), entity, view, true);
    }
}
