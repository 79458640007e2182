package conformance;

import io.github.gestadb.GestaClient;
import io.github.gestadb.Read;
import io.github.gestadb.RecordedEvent;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.util.Optional;

/** Decodes the events of values/foreign, which other SDKs have written, and appends them to values/java. */
public final class Values {
    sealed interface Payment {}

    record Credit(long cents) implements Payment {}

    record Debit(long cents) implements Payment {}

    record Sample(
            BigDecimal price, long count, OffsetDateTime at, LocalDate day, Optional<String> note, Payment payment) {}

    private Values() {}

    public static void main(String[] args) {
        try (GestaClient gesta =
                GestaClient.builder().timeout(Duration.ofMinutes(1)).build()) {
            for (RecordedEvent event : gesta.read(Read.stream("values", "foreign"))) {
                gesta.append("values", "java", event.as(Sample.class));
            }
        }
    }
}
