package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.Entity;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Verdict;
import io.github.gestadb.Worker;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

@ExtendWith(GestaExtension.class)
@Timeout(300)
class SpringTest {
    @Configuration(proxyBeanMethods = false)
    @EnableAutoConfiguration
    static class Application {
        @Bean
        Entity<Counter, Counter.Command, Counter.Added> counters() {
            return Counter.kind("counter");
        }
    }

    @Test
    void servesWhileTheApplicationRuns(GestaNode node, GestaClient gesta, @TempDir Path directory) throws IOException {
        Path yaml = Files.writeString(directory.resolve("a.yaml"), "{kind: topic, name: applied}");
        try (var app = start(node, "first", "--gesta.resources=" + yaml.toUri())) {
            HealthIndicator health = app.getBean("gestaHealthIndicator", HealthIndicator.class);
            assertEquals("UP", health.health().getStatus().getCode());
            assertEquals("unchanged", gesta.plan(Files.readString(yaml)).get(0).action());
            assertEquals(
                    1,
                    gesta.execute(Counter.kind("counter"), "a", new Counter.Add(1))
                            .revision());

            var refused = assertThrows(RuntimeException.class, () -> start(node, "second", "--logging.level.root=off"));
            assertEquals(GestaException.class, refused.getCause().getClass());
            start(node, "second", "--gesta.handler.enabled=false").close();

            app.stop();
            assertEquals("DOWN", health.health().getStatus().getCode());
        }
    }

    @Test
    void closesConsumersBeforeTheHandler(GestaNode node, GestaClient gesta) {
        gesta.apply("{kind: topic, name: jobs}");
        gesta.apply("{kind: subscription, name: jobs, topic: jobs, to: {consumers: {}}}");
        var app = start(node, "first", "--gesta.timeout=1m");
        Worker consumer = app.getBean(GestaClient.class).subscribe("jobs", 1, event -> Verdict.ack());
        app.getBeanFactory().registerSingleton("consumer", consumer);
        var stopped = new AtomicBoolean();
        // Beans are destroyed after the handler has drained, and this one before the client.
        DisposableBean observer = () -> stopped.set(consumer.termination().isDone());
        ((DefaultListableBeanFactory) app.getBeanFactory()).registerDisposableBean("observer", observer);
        app.close();
        assertTrue(stopped.get());
    }

    private static ConfigurableApplicationContext start(GestaNode node, String name, String option) {
        return SpringApplication.run(
                Application.class,
                "--gesta.addr=" + node.address(),
                "--spring.application.name=" + name,
                "--spring.main.banner-mode=off",
                option);
    }
}
