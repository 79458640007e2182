package boxoffice;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.gestadb.spring.GestaClientCustomizer;
import io.github.gestadb.test.GestaNode;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.boot.webmvc.test.autoconfigure.AutoConfigureMockMvc;
import org.springframework.context.annotation.Bean;
import org.springframework.http.HttpStatus;
import org.springframework.http.MediaType;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.annotation.DirtiesContext.ClassMode;
import org.springframework.test.web.servlet.assertj.MockMvcTester;
import org.springframework.test.web.servlet.assertj.MvcTestResult;

/** Tests the routes, the resources and the timer. Each test has an empty, temporary node. */
@SpringBootTest(properties = "gesta.timeout=1m")
@AutoConfigureMockMvc
@DirtiesContext(classMode = ClassMode.AFTER_EACH_TEST_METHOD)
class BoxOfficeTest {
    @TestConfiguration
    static class TemporaryNode {
        @Bean
        GestaNode node() {
            return GestaNode.start();
        }

        @Bean
        GestaClientCustomizer connectToNode(GestaNode node) {
            return client -> client.addresses(node.address()).token("").plaintext();
        }
    }

    @Autowired
    MockMvcTester http;

    @Autowired
    GestaNode node;

    @Test
    void aSeatIsTakenUntilItsTicketExpires() {
        String sale = """
                {"customer": "ann", "seat": "A1", "cents": 1990}""";
        assertThat(post("/tickets/t-1", sale)).hasStatus(HttpStatus.CREATED);
        assertThat(post("/tickets/t-2", sale)).bodyText().contains("not_unique");

        node.advance(Duration.ofDays(1)); // returns when the timers that are now due have fired

        assertThat(post("/tickets/t-2", sale)).hasStatus(HttpStatus.CREATED);
        String tickets = """
                [{"key": "t-1", "seat": "A1", "cents": 1990, "status": "expired"},
                 {"key": "t-2", "seat": "A1", "cents": 1990, "status": "valid"}]""";
        assertThat(http.get().uri("/tickets")).bodyJson().isLenientlyEqualTo(tickets);
    }

    private MvcTestResult post(String path, String json) {
        return http.post()
                .uri(path)
                .contentType(MediaType.APPLICATION_JSON)
                .content(json)
                .exchange();
    }
}
