package boxoffice;

import io.github.gestadb.Action;
import io.github.gestadb.test.Scenario;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/** Tests the entity's rules, without a server. */
class TicketTest {
    @Test
    void aTicketIsSoldOnce() {
        var now = Instant.parse("2026-05-01T00:00:00Z");
        var sale = Scenario.given(Ticket.ENTITY).at(now).when(new Ticket.Sell("ann", "A1", 1990));
        sale.thenEvents(new Ticket.Sold("ann", "A1", 1990, now));
        sale.thenActions(Action.timer("expiry", now.plus(Duration.ofDays(1)), new Ticket.Expire()));
        sale.and().when(new Ticket.Sell("bob", "A2", 1990)).thenRejected("already_sold");
    }
}
