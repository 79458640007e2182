package bank;

import io.github.gestadb.GestaClient;
import io.github.gestadb.Verdict;
import io.github.gestadb.Worker;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Greets the owner of each new account. A real bank would send an e-mail. */
@Configuration
class Greetings {
    private static final Logger LOG = LoggerFactory.getLogger(Greetings.class);

    @Bean
    Worker greeter(GestaClient gesta) {
        return gesta.consume("greetings", 4, event -> {
            LOG.info("Welcome, {}", event.key());
            return Verdict.ack();
        });
    }
}
