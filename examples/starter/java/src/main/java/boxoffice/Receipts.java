package boxoffice;

import io.github.gestadb.Delivery;
import io.github.gestadb.GestaClient;
import io.github.gestadb.Verdict;
import io.github.gestadb.Worker;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** The consumer. Side effects, such as sending mail, belong here and not in the entity. */
@Configuration
class Receipts {
    private static final Logger LOG = LoggerFactory.getLogger(Receipts.class);

    /** Runs in the background until the application stops. It logs and retries every error. */
    @Bean
    Worker receiptConsumer(GestaClient gesta) {
        return gesta.consume("receipts", 1, this::sendReceipt);
    }

    /** Reacts to a sale. If it throws an exception, the event is delivered again. */
    private Verdict sendReceipt(Delivery event) {
        if (event.isTombstone()) { // the ticket was erased
            return Verdict.ack();
        }
        Ticket.Sold sold = event.as(Ticket.Sold.class);
        // An event can arrive twice. Pass this key to your mail service, so that it sends only one receipt.
        LOG.info("receipt {}: seat {} for {}", event.idempotencyKey(), sold.seat(), sold.customer());
        return Verdict.ack();
    }
}
