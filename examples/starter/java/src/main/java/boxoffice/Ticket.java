package boxoffice;

import io.github.gestadb.Action;
import io.github.gestadb.CommandContext;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import tools.jackson.databind.EnumNamingStrategies.SnakeCaseStrategy;
import tools.jackson.databind.annotation.EnumNaming;

/** The state of an entity. A ticket is sold once, and expires a day later. */
record Ticket(Status status, String seat, int cents, Optional<Instant> sold) {
    @EnumNaming(SnakeCaseStrategy.class)
    enum Status {
        UNSOLD,
        VALID,
        EXPIRED
    }

    sealed interface Command {}

    record Sell(String customer, String seat, int cents) implements Command {}

    record Expire() implements Command {}

    sealed interface Event {}

    record Sold(String customer, String seat, int cents, Instant at) implements Event {}

    record Expired() implements Event {}

    static final Duration VALIDITY = Duration.ofDays(1);

    static final Entity<Ticket, Command, Event> ENTITY = Entity.builder(
                    "ticket", Ticket.class, Command.class, Event.class)
            .initial(() -> new Ticket(Status.UNSOLD, "", 0, Optional.empty()))
            .stateVersion(1)
            .sends("ticket") // for its timer
            .decide(Sell.class, Ticket::sell)
            .decide(Expire.class, Ticket::expire)
            .fold(Sold.class, Ticket::onSold)
            .fold(Expired.class, Ticket::onExpired)
            .build();

    private Decision<Event> sell(Sell command, CommandContext context) {
        if (command.seat().isEmpty() || command.seat().length() > 10) {
            return Decision.reject("invalid", "seat must have 1 to 10 characters", Map.of("field", "seat"));
        }
        if (command.cents() < 1 || command.cents() > 1_000_000) {
            return Decision.reject("invalid", "cents must be from 1 to 1000000", Map.of("field", "cents"));
        }
        if (status != Status.UNSOLD) {
            return Decision.reject("already_sold", "this ticket is for seat " + seat);
        }
        Event event = new Sold(command.customer(), command.seat(), command.cents(), context.now());
        Action expiry = Action.timer("expiry", context.now().plus(VALIDITY), new Expire());
        return Decision.accept(event).withActions(expiry);
    }

    private Decision<Event> expire(Expire command, CommandContext context) {
        return status == Status.VALID ? Decision.accept(new Expired()) : Decision.accept();
    }

    private Ticket onSold(Sold event) {
        return new Ticket(Status.VALID, event.seat(), event.cents(), Optional.of(event.at()));
    }

    private Ticket onExpired(Expired event) {
        return new Ticket(Status.EXPIRED, seat, cents, sold);
    }
}
