package io.github.gestadb.tests.values;

import static io.github.gestadb.tests.values.Samples.with;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.annotation.JsonNaming;
import com.google.gson.annotations.SerializedName;
import io.github.gestadb.Data;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDate;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Reads stored-0.5.jsonl, which the SDK of release 0.5 wrote from {@link #values()}. */
class StoredDataTest {
    @RegisterExtension
    final CapturedLog log = new CapturedLog();

    record Linked(@AnnotationsTest.Scrambled String account) {}

    @JsonNaming(PropertyNamingStrategies.SnakeCaseStrategy.class)
    record Renamed(String firstName, @SerializedName("last") String lastName) {}

    record Formats(
            @JsonFormat(pattern = "dd.MM.uuuu") LocalDate day,
            @JsonFormat(shape = JsonFormat.Shape.STRING) long id,
            BigDecimal price,
            Instant at) {}

    static final class Book {
        public Map<Integer, String> asks = new TreeMap<>();
        public Map<Integer, String> table = new HashMap<>();
        public Queue<Integer> queue = new PriorityQueue<>();

        public int getDepth() {
            return asks.size();
        }
    }

    static List<Object> values() {
        var book = new Book();
        book.asks = with(new LinkedHashMap<>(), 500, 501, 7); // as after release 0.5 had loaded a snapshot
        with(book.table, 2, 10);
        with(book.queue, 3, 1, 2);
        return List.of(
                new Linked("clear"),
                book,
                new Renamed("Ann", "Lee"),
                new Formats(LocalDate.EPOCH, 1, new BigDecimal("1.50"), Instant.EPOCH));
    }

    @Test
    void readsAndWritesTheSameData() throws Exception {
        List<String> stored = Files.readAllLines(
                Path.of(getClass().getResource("/stored-0.5.jsonl").toURI()));
        for (int i = 0; i < values().size(); i++) {
            Object value = values().get(i);
            if (value instanceof Record) {
                assertEquals(value, Data.json(stored.get(i)).as(value.getClass()));
            }
            if (!(value instanceof Linked)) {
                assertEquals(stored.get(i), Data.of(value).text());
            }
        }
        Book book = Handler.load(Book::new, stored.get(1));
        assertEquals("[7, 500, 501]", book.asks.keySet().toString());
        assertEquals(HashMap.class, book.table.getClass());
        assertEquals(0, with(book.queue, 0).peek());
    }
}
