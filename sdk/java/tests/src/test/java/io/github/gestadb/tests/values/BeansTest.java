package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonCreator;
import io.github.gestadb.Data;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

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
}
