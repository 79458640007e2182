package bank;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.gestadb.GestaClient;
import io.github.gestadb.spring.GestaClientCustomizer;
import io.github.gestadb.test.GestaNode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.test.annotation.DirtiesContext;

@SpringBootTest(properties = "gesta.timeout=1m")
@DirtiesContext
@ExtendWith(OutputCaptureExtension.class)
class GreetingsTest {
    @TestConfiguration
    static class LocalNode {
        @Bean
        GestaNode node() {
            return GestaNode.start();
        }

        @Bean
        GestaClientCustomizer connectToNode(GestaNode node) {
            return client -> client.addresses(node.address()).token("").plaintext();
        }
    }

    @Test
    void greetsANewCustomer(@Autowired GestaClient gesta, CapturedOutput log) {
        var write = gesta.execute(Account.ENTITY, "ann", new Account.Open("ann@example.com"));
        gesta.awaitSubscription("greetings", write);
        assertThat(log).contains("Welcome, ann");
    }
}
