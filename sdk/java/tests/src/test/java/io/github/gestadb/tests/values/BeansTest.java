package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import io.github.gestadb.Data;
import io.github.gestadb.GestaException;
import java.io.StringWriter;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.databind.json.JsonMapper;

class BeansTest {
    @RegisterExtension
    final CapturedLog log = new CapturedLog();

    public static final class Offer {
        public String currency = "EUR";
        public int limit = 5;
        public long cents = 7;
        public int count;

        public Offer() {}

        public Offer(String currency, int limit, long cents, int count) {
            this.currency = currency;
            this.limit = limit;
            this.cents = cents;
            this.count = count;
        }
    }

    public static final class AnnotatedOffer {
        public String currency = "EUR";

        @JsonCreator
        public AnnotatedOffer() {}

        public AnnotatedOffer(String currency) {
            this.currency = currency;
        }
    }

    @JsonInclude(JsonInclude.Include.NON_DEFAULT)
    public static final class SparseOffer {
        public int limit = 5;

        public SparseOffer() {}

        public SparseOffer(int limit) {
            this.limit = limit;
        }
    }

    public record Skipping(@JsonSetter(nulls = Nulls.SKIP) int limit) {}

    @Test
    void doesNotReadAnOptionalPrimitiveAsZero() {
        assertEquals(5, Data.json("{}").as(SparseOffer.class).limit);
        assertThrows(GestaException.class, () -> Data.json("{}").as(Skipping.class));
    }

    @Test
    void usesAnInitialValueUnlessRelease05ReadsAnother() {
        Offer offer = Data.json("{}").as(Offer.class);
        assertEquals(5, offer.limit);
        assertEquals(0, offer.cents);
        assertNull(offer.currency);
        assertEquals("EUR", Data.json("{}").as(AnnotatedOffer.class).currency);
        assertEquals("decided", Handler.send(Offer.class, "{\"count\":1}", true).getCode());
        assertTrue(Handler.send(Offer.class, "{}", true).getMessage().contains("count: a value is required"));
        log.assertWarnings("lacks currency", "lacks cents");
    }

    @Test
    void storesInfinityWhereItsTypeIsDeclared() {
        record Range(double min, float max, List<Double> limits, Number any) {}
        double infinity = Double.POSITIVE_INFINITY;
        var range = new Range(infinity, Float.NEGATIVE_INFINITY, List.of(-infinity), infinity);
        assertEquals(range, Data.of(range).as(Range.class));
        assertThrows(GestaException.class, () -> Data.of(Map.of("min", infinity)));
        assertThrows(GestaException.class, () -> Data.of(infinity).as(Long.class));
    }

    enum Status {
        ON_HOLD,
        UNKNOWN;

        @JsonCreator
        static Status parse(String text) {
            return text.equals("on hold") ? ON_HOLD : UNKNOWN;
        }

        @Override
        public String toString() {
            return this == ON_HOLD ? "on hold" : "unknown";
        }
    }

    @Test
    void storesTheTextOfAConstantWhoseNameIsNotRead() {
        record Ticket(List<Status> history, Map<Status, Integer> days) {}
        var ticket = new Ticket(List.of(Status.values()), Map.of(Status.ON_HOLD, 1));
        assertEquals(
                "{'history':['on hold','UNKNOWN'],'days':{'on hold':1}}",
                Data.of(ticket).text().replace('"', '\''));
    }

    static final class Report {
        public int pages;
        DateTimeFormatter format = DateTimeFormatter.ofPattern("dd MMM yyyy");
    }

    @Test
    void acceptsAFormatterThatTheCopyAlsoHas() {
        var report = new Report();
        report.pages = 2;
        assertEquals(2, Handler.reload(Report::new, report).pages);
        report.format = report.format.withZone(ZoneOffset.UTC);
        assertThrows(GestaException.class, () -> Data.of(report));
        log.assertWarnings();
    }

    static final class Game {
        public int round;
        final Random dice = new Random(1);
        final JsonMapper mapper = new JsonMapper();
        final StringWriter notes = new StringWriter();
    }

    @Test
    void treatsAHelperWithHiddenContentAsTransient() {
        var game = new Game();
        assertEquals("{\"round\":0}", Data.of(game).text());
        var kind = Handler.kind(Game::new);
        assertFalse(kind.isComplete(kind.encodeState(game, 1, false)));
        game.notes.write("a visible difference");
        assertThrows(GestaException.class, () -> Data.of(game));
        log.assertWarnings("in dice", "in mapper", "in notes");
    }

    public static final class Flag {
        private final boolean isActive;
        public final String name;

        public Flag(boolean isActive, String name) {
            this.isActive = isActive;
            this.name = name;
        }

        public boolean isActive() {
            return isActive;
        }
    }

    @Test
    void explainsAGetterThatDoesNotMatchItsParameter() {
        var error = assertThrows(GestaException.class, () -> Data.of(new Flag(true, "a")));
        assertTrue(error.getMessage().contains("add @JsonProperty"), error.getMessage());
    }
}
