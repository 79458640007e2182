package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.Delivery;
import io.github.gestadb.Entity;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Verdict;
import io.github.gestadb.Worker;
import io.github.gestadb.spring.GestaAutoConfiguration;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;

@ExtendWith(GestaExtension.class)
@Timeout(300)
class ConsumerBeanTest {
    private static final String TOPIC = "{kind: topic, name: NAME}";
    private static final String SUBSCRIPTION = "{kind: subscription, name: NAME, topic: NAME, from: start}";
    private static final String BOTH = TOPIC + "\n---\n" + SUBSCRIPTION;

    private final AnnotationConfigApplicationContext app = new AnnotationConfigApplicationContext();
    private final CompletableFuture<String> received = new CompletableFuture<>();
    private GestaNode node;
    private GestaClient outside;
    private String name;

    @TempDir
    Path directory;

    @BeforeEach
    void connect(GestaNode node, GestaClient outside, TestInfo test) {
        this.node = node;
        this.outside = outside;
        this.name = test.getTestMethod().orElseThrow().getName().toLowerCase(Locale.ROOT);
    }

    @AfterEach
    void close() {
        app.close();
    }

    @Test
    void deliversWhileABeanInitializes() throws Exception {
        initializer(gesta -> awaitDelivery(subscribe(gesta)));
        start(BOTH);
        assertEquals(Status.UP, health().getStatus());
    }

    @Test
    void supervisesTheApplicationsOwnClient() throws Exception {
        app.registerBean(GestaClient.class, node::newClient);
        initializer(gesta -> awaitDelivery(subscribe(gesta)));
        start(BOTH);
    }

    @Test
    void allowsABeanToApplyItsResources() throws Exception {
        initializer(gesta -> {
            gesta.apply(named(BOTH));
            awaitDelivery(subscribe(gesta));
        });
        start(BOTH);
    }

    @Test
    void waitsForResourcesThatNeedALaterBean() throws Exception {
        startBeforeTheResources(() -> subscribe(client()));
    }

    @Test
    void consumeAlsoWaitsForALaterBean() throws Exception {
        startBeforeTheResources(() -> client().consume(name, 1, this::receive));
    }

    @Test
    void consumeFailsTheStartupWithoutItsSubscription() {
        app.registerBean(Worker.class, () -> client().consume(name, 1, this::receive));
        var failure = assertThrows(BeanCreationException.class, () -> start(TOPIC));
        assertEquals(ErrorCode.NOT_FOUND, ((GestaException) failure.getMostSpecificCause()).code());
    }

    private void startBeforeTheResources(Supplier<Worker> consumer) throws Exception {
        String resources = BOTH + "\n---\n{kind: unique, name: NAME-later, topic: NAME-later, value: state.email}";
        app.registerBean(Worker.class, consumer);
        initializer(gesta -> {
            assertThrows(GestaException.class, () -> gesta.plan(named(resources)));
            gesta.apply(named("{kind: topic, name: NAME-later, writers: handler}"));
        });
        start(resources);
        awaitDelivery(app.getBean(Worker.class));
    }

    @Test
    void consumesNothingWithInvalidResources() throws Exception {
        outside.apply(named(BOTH));
        outside.append(name, "a", new Counter.Added(1));
        var consumer = new CompletableFuture<Worker>();
        initializer(gesta -> consumer.complete(subscribe(gesta)));
        assertThrows(RuntimeException.class, () -> start("{kind: nonsense}"));
        consumer.get().termination().get();
        assertFalse(received.isDone(), "an event was delivered");
    }

    @Test
    void reportsALaterFailureUntilItIsReplaced() throws Exception {
        app.registerBean(Worker.class, () -> subscribe(outside));
        initializer(gesta -> awaitDelivery(app.getBean(Worker.class)));
        start(BOTH);
        var delete = HttpRequest.newBuilder(node.url().resolve("/v1/resources/subscription/" + name))
                .version(HttpClient.Version.HTTP_1_1)
                .DELETE();
        var response = HttpClient.newHttpClient().send(delete.build(), HttpResponse.BodyHandlers.ofString());
        assertEquals(204, response.statusCode(), response.body());
        assertReported(app.getBean(Worker.class));

        outside.apply(named(BOTH));
        subscribe(client());
        assertEquals(Status.UP, health().getStatus());
    }

    @Test
    void reportsAnyConsumerUntilItIsClosed() throws Exception {
        start(TOPIC);
        try (Worker consumer = subscribe(client())) {
            assertReported(consumer);
        }
        assertEquals(Status.UP, health().getStatus());
    }

    @Test
    void reportsAnyDetachedHandler() throws Exception {
        try (var other = GestaNode.start();
                var gesta = other.newClient()) {
            app.registerBean(Worker.class, () -> gesta.serve(name, Counter.kind(name)));
            start("");
            assertEquals(Status.UP, health().getStatus());
            other.close();
            while (app.getBean(Worker.class).isConnected()) {
                outside.status();
            }
            assertEquals("detached", health().getDetails().get("handler " + name));
        }
    }

    @Test
    void startsUnlessTheBeanItselfIsLazy() throws Exception {
        app.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor());
        var created = new AtomicBoolean();
        app.registerBean("consumer", Worker.class, () -> subscribe(client()));
        Supplier<Worker> lazy = () -> {
            created.set(true);
            return subscribe(client());
        };
        app.registerBean("lazy", Worker.class, lazy, bean -> bean.setLazyInit(true));
        start(BOTH);
        assertTrue(app.getBeanFactory().containsSingleton("consumer"), "the consumer has not started");
        app.close();
        assertFalse(created.get(), "the lazy bean was created");
    }

    @Test
    void survivesARestart() throws Exception {
        app.registerBean(Worker.class, () -> subscribe(client()));
        start(BOTH);
        app.stop();
        app.start();
        awaitDelivery(app.getBean(Worker.class));
        assertEquals(Status.UP, health().getStatus());
    }

    @Test
    void drainsAllConsumersBeforeTheHandler() throws Exception {
        var counters = Counter.kind("drained");
        app.registerBean(Entity.class, () -> counters);
        start(BOTH + "\n---\n{kind: subscription, name: idle, topic: NAME}");
        GestaClient gesta = client();
        var idle = new CompletableFuture<Worker>();
        var revision = new CompletableFuture<Long>();
        Worker busy = gesta.subscribe(name, 1, event -> {
            received.complete(event.key());
            idle.get().termination().get();
            revision.complete(gesta.execute(counters, "a", new Counter.Add(1)).revision());
            return Verdict.ack();
        });
        idle.complete(gesta.subscribe("idle", 1, event -> Verdict.ack()));
        awaitDelivery(busy);
        app.close();
        assertEquals(1L, revision.getNow(0L));
    }

    @Test
    void redeliversAfterAnUnprintableError() {
        class Unprintable extends Error {
            @Override
            public String getMessage() {
                throw new IllegalStateException("expected by the test");
            }
        }
        outside.apply(named(BOTH));
        outside.subscribe(name, 1, event -> {
            if (event.failures() == 0) {
                throw new Unprintable();
            }
            return Verdict.ack();
        });
        outside.awaitSubscription(name, outside.append(name, "a", new Counter.Added(1)));
    }

    private void start(String resources) throws IOException {
        Path yaml = Files.writeString(directory.resolve("gesta.yaml"), named(resources));
        Map<String, Object> properties = Map.of(
                "gesta.addr",
                node.address(),
                "gesta.timeout",
                "1m",
                "gesta.resources",
                yaml.toUri().toString(),
                "spring.application.name",
                name);
        app.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
        app.register(GestaAutoConfiguration.class);
        app.refresh();
    }

    private String named(String resources) {
        return resources.replace("NAME", name);
    }

    /** Adds a bean that is not a worker, and runs some code when it is created. */
    private void initializer(Consumer<GestaClient> code) {
        app.registerBean("initializer", Object.class, () -> {
            code.accept(client());
            return new Object();
        });
    }

    private GestaClient client() {
        return app.getBean(GestaClient.class);
    }

    private Worker subscribe(GestaClient gesta) {
        return gesta.subscribe(name, 1, this::receive);
    }

    private Verdict receive(Delivery event) {
        received.complete(event.key());
        return Verdict.ack();
    }

    private void awaitDelivery(Worker consumer) {
        outside.append(name, "a", new Counter.Added(1));
        assertEquals(
                "a",
                assertDoesNotThrow(() -> CompletableFuture.anyOf(received, consumer.termination())
                        .get()));
    }

    private void assertReported(Worker consumer) {
        var failure = assertThrows(ExecutionException.class, consumer.termination()::get);
        assertEquals(Status.DOWN, health().getStatus());
        assertEquals("stopped: " + failure.getCause(), health().getDetails().get("consumer " + name));
    }

    /** Repeats the check if its short timeout has expired, as it can on a busy machine. */
    private Health health() {
        Health health = app.getBean(HealthIndicator.class).health();
        return health.getDetails().containsKey("error") ? health() : health;
    }
}
