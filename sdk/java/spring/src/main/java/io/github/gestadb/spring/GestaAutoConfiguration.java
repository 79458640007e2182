package io.github.gestadb.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import io.github.gestadb.Entity;
import io.github.gestadb.EntityService;
import io.github.gestadb.GestaClient;
import io.github.gestadb.Startup;
import io.github.gestadb.Supervisor;
import io.github.gestadb.Worker;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.LazyInitializationExcludeFilter;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.core.io.ResourceLoader;

/** Provides a {@link GestaClient}, and serves all {@link Entity} beans with it. See also {@link EnableGesta}. */
@AutoConfiguration
@EnableConfigurationProperties(GestaProperties.class)
public final class GestaAutoConfiguration {
    private static final String DEFAULT_RESOURCES = "classpath:gesta.yaml";

    private final GestaProperties properties;
    private final Environment environment;
    private final ObjectProvider<Entity<?, ?, ?>> entityBeans;
    private final boolean usesStart;

    GestaAutoConfiguration(
            GestaProperties properties,
            Environment environment,
            ObjectProvider<Entity<?, ?, ?>> entityBeans,
            ObjectProvider<StartMarker> marker) {
        this.properties = properties;
        this.environment = environment;
        this.entityBeans = entityBeans;
        this.usesStart = marker.getIfAvailable() != null;
    }

    @Bean
    @ConditionalOnMissingBean
    GestaClient gestaClient(ObjectProvider<GestaClientCustomizer> customizers, ConfigurableApplicationContext context)
            throws IOException {
        var builder = GestaClient.builder()
                .addresses(String.join(",", properties.addr()))
                .timeout(properties.timeout());
        Optional.ofNullable(properties.tokenFile()).ifPresent(builder::tokenFile);
        Optional.ofNullable(properties.token())
                .filter(token -> !token.isBlank())
                .ifPresent(builder::token);
        properties.tls().toTls().ifPresentOrElse(builder::tls, builder::plaintext);
        customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
        if (isRehearsal()) {
            builder.token("").plaintext();
        }
        return usesStart ? builder.start(startup(context)) : builder.build();
    }

    @Bean
    static WorkerPostProcessor gestaWorkerPostProcessor(ObjectProvider<GestaResources> resources) {
        return new WorkerPostProcessor(resources);
    }

    /** Nothing depends on a worker bean, so with lazy initialization it would never start. */
    @Bean
    static LazyInitializationExcludeFilter gestaEagerWorkers() {
        return LazyInitializationExcludeFilter.forBeanTypes(Worker.class);
    }

    @Bean
    GestaResources gestaDeclaredResources(GestaClient client, ConfigurableApplicationContext context)
            throws IOException {
        if (usesStart && !Supervisor.isStarted(client)) {
            throw new IllegalStateException("@EnableGesta must create the GestaClient; replace the application's"
                    + " GestaClient bean with a GestaClientCustomizer bean");
        }
        boolean applies = !Supervisor.isStarted(client) && !isRehearsal();
        return new GestaResources(client, applies ? resources(context) : "", this::service);
    }

    @Bean
    GestaLifecycle gestaLifecycle(
            GestaClient client,
            GestaResources resources,
            WorkerPostProcessor workers,
            ConfigurableApplicationContext context) {
        return new GestaLifecycle(
                context,
                client.withTimeout(properties.startupTimeout()),
                resources.withTimeout(properties.startupTimeout()),
                workers.supervisor,
                service());
    }

    /** Reports whether the server is the local one of {@code gesta entities rehearse}, which only accepts a handler. */
    private boolean isRehearsal() {
        return !environment.getProperty("GESTA_REHEARSAL", "").isBlank();
    }

    private List<String> locations(ResourceLoader loader) {
        List<String> defaults = loader.getResource(DEFAULT_RESOURCES).exists() ? List.of(DEFAULT_RESOURCES) : List.of();
        return requireNonNullElse(properties.resources(), defaults);
    }

    private String resources(ResourceLoader loader) throws IOException {
        List<String> documents = new ArrayList<>();
        for (String location : locations(loader)) {
            documents.add(loader.getResource(location).getContentAsString(UTF_8));
        }
        return String.join("\n---\n", documents);
    }

    private Startup startup(ResourceLoader loader) throws IOException {
        Startup startup = Startup.of(serviceName(), entityBeans.orderedStream().toArray(Entity<?, ?, ?>[]::new))
                .withBuild(build())
                .withCacheSize(properties.handler().cacheSize())
                .withConnectTimeout(properties.startupTimeout());
        for (String location : locations(loader)) {
            startup =
                    startup.withResources(location, loader.getResource(location).getContentAsString(UTF_8));
        }
        return properties.handler().enabled() ? startup : startup.withoutServing();
    }

    private Optional<EntityService> service() {
        var handler = properties.handler();
        List<Entity<?, ?, ?>> entities = entityBeans.orderedStream().toList();
        if (!handler.enabled() || entities.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(new EntityService(
                serviceName(), entities, build(), "", handler.cacheSize(), properties.startupTimeout()));
    }

    private String serviceName() {
        String application = environment.getProperty("spring.application.name", "");
        String name = requireNonNullElse(
                properties.handler().service(),
                application.toLowerCase(Locale.ROOT).replace(' ', '-'));
        if (name.isEmpty()) {
            throw new IllegalStateException(
                    "the service has no name; set spring.application.name or gesta.handler.service");
        }
        return name;
    }

    private String build() {
        return requireNonNullElse(
                properties.handler().build(), environment.getProperty("spring.application.version", ""));
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(HealthIndicator.class)
    static class HealthConfiguration {
        @Bean
        @ConditionalOnEnabledHealthIndicator("gesta")
        @ConditionalOnMissingBean(name = "gestaHealthIndicator")
        HealthIndicator gestaHealthIndicator(GestaClient client, GestaLifecycle lifecycle) {
            return new GestaHealthIndicator(new HealthCheck(client, lifecycle));
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
    @ConditionalOnMissingClass("org.springframework.boot.health.contributor.HealthIndicator")
    static class Boot3HealthConfiguration {
        @Bean
        @org.springframework.boot.actuate.autoconfigure.health.ConditionalOnEnabledHealthIndicator("gesta")
        @ConditionalOnMissingBean(name = "gestaHealthIndicator")
        Boot3HealthIndicator gestaHealthIndicator(GestaClient client, GestaLifecycle lifecycle) {
            return new Boot3HealthIndicator(new HealthCheck(client, lifecycle));
        }
    }
}
