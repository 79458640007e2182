package bank;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.github.gestadb.GestaClient;
import io.github.gestadb.Verdict;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootVersion;
import org.springframework.context.ConfigurableApplicationContext;

/** Checks what depends on the application's versions. TestJavaHosts adds it to a copy of the example. */
@ExtendWith(GestaExtension.class)
class HostTest {
    private static GestaClient clientOfATest;

    @Test
    void usesTheIntendedVersions(GestaClient gesta) {
        assertThat(SpringBootVersion.getVersion()).isEqualTo(System.getProperty("expected.boot"));
        assertThat(System.getProperty("java.class.path").split(":"))
                .filteredOn(jar -> jar.contains("/grpc-netty"))
                .singleElement()
                .asString()
                .contains(System.getProperty("expected.transport"));
        clientOfATest = gesta;
    }

    @AfterAll
    static void closesTheClientOfATest() {
        assertThatThrownBy(clientOfATest::status).hasMessageContaining("closed");
    }

    @Test
    void reportsAFailedConsumer(GestaNode node) {
        try (var app = start(node, "--spring.main.lazy-initialization=true")) {
            assertThat(app.getBeanFactory().containsSingleton("greeter")).isTrue();
            awaitHealth(app, 200, "\"version\"");
            app.getBean(GestaClient.class).subscribe("missing", 1, event -> Verdict.ack());
            awaitHealth(app, 503, "consumer missing");
        }
    }

    @Test
    void disablesTheIndicator(GestaNode node) {
        try (var app = start(node, "--management.health.gesta.enabled=false")) {
            awaitHealth(app, 404, "");
        }
    }

    private static ConfigurableApplicationContext start(GestaNode node, String option) {
        return SpringApplication.run(
                BankApplication.class,
                "--gesta.addr=" + node.address(),
                "--server.port=0",
                "--management.endpoint.health.show-details=always",
                option);
    }

    private static void awaitHealth(ConfigurableApplicationContext app, int status, String text) {
        String port = app.getEnvironment().getProperty("local.server.port");
        var request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/actuator/health/gesta"));
        var http = HttpClient.newHttpClient();
        await().atMost(Duration.ofMinutes(2)).untilAsserted(() -> {
            var response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
            assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
            assertThat(response.body()).contains(text);
        });
    }
}
