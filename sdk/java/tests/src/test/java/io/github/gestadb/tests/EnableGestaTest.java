package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.Entity;
import io.github.gestadb.GestaClient;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.BeanCurrentlyInCreationException;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/** Covers what {@link StartTest} does not: the order of beans, and the context's life cycle. */
@ExtendWith(GestaExtension.class)
@Timeout(300)
class EnableGestaTest {
    @Test
    void injectsAReadyClientThatSurvivesARestart(GestaNode node) {
        var members = new Members("ready");
        try (var app = context(node, members)) {
            app.registerBean("user", Object.class, () -> {
                members.assertWorks(app.getBean(GestaClient.class), "");
                return new Object();
            });
            app.refresh();
            app.stop();
            assertEquals(
                    "detached",
                    app.getBean(HealthIndicator.class).health().getDetails().get("handler"));
            app.start();
            members.assertWorks(app.getBean(GestaClient.class), "");
        }
    }

    @Test
    void refusesAClientThatWasNotStarted(GestaNode node) {
        var app = context(node, new Members("own"));
        app.registerBean("own", GestaClient.class, node::newClient, bean -> bean.setPrimary(true));
        assertTrue(assertThrows(BeansException.class, app::refresh).contains(IllegalStateException.class));
    }

    @Test
    void neverOmitsAnEntityThatDependsOnTheClient(GestaNode node) {
        var app = context(node, new Members("cycle"));
        app.registerBean("late", Entity.class, () -> {
            app.getBean(GestaClient.class);
            return Counter.kind("late");
        });
        assertTrue(assertThrows(BeansException.class, app::refresh).contains(BeanCurrentlyInCreationException.class));
    }

    private static AnnotationConfigApplicationContext context(GestaNode node, Members members) {
        var app = Launcher.context(node.address(), members.first, members.resources("email"), Map.of());
        app.register(Launcher.Enabled.class);
        return app;
    }
}
