package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import com.google.protobuf.ByteString;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.v1.BuildDeclaration;
import io.github.gestadb.v1.ResourceFile;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The entities and resources of an application, and the options of {@link GestaClient#start}. It is immutable. */
@CheckReturnValue
public final class Startup {
    final String service;
    final List<Entity<?, ?, ?>> entities;
    final Duration connectTimeout;
    final Optional<Duration> timeout;
    private final BuildDeclaration proto;
    private final int cacheSize;

    private Startup(
            BuildDeclaration.Builder build,
            List<Entity<?, ?, ?>> entities,
            int cacheSize,
            Duration connectTimeout,
            Optional<Duration> timeout) {
        this.proto = build.build();
        this.service = build.getService();
        this.entities = entities;
        this.cacheSize = cacheSize;
        this.connectTimeout = connectTimeout;
        this.timeout = timeout;
    }

    /** Describes a service with entities of distinct kinds. All processes with the same name share their entities. */
    public static Startup of(String service, Entity<?, ?, ?>... entities) {
        List<Entity<?, ?, ?>> kinds = List.of(entities);
        if (kinds.stream().map(Entity::kind).distinct().count() < kinds.size()) {
            throw Wire.invalid("entities", "a service needs entities of distinct kinds, got " + kinds);
        }
        kinds.forEach(entity -> Definition.of(entity).requireStorableState());
        var build = BuildDeclaration.newBuilder()
                .setService(Wire.text("service", service))
                .setServes(true);
        return new Startup(build, kinds, EntityService.CACHE_SIZE, EntityService.STARTUP_TIMEOUT, Optional.empty());
    }

    /** Adds the resources in YAML text. */
    public Startup withResources(String yaml) {
        return withResources("", yaml);
    }

    /** Adds the resources in YAML text. Errors refer to it by {@code fileName}. */
    public Startup withResources(String fileName, String yaml) {
        var file = ResourceFile.newBuilder()
                .setName(Wire.text("fileName", fileName))
                .setText(ByteString.copyFromUtf8(Wire.text("yaml", yaml)));
        return yaml.isBlank() ? this : with(proto.toBuilder().addFiles(file));
    }

    /** Sets the version that operators see. */
    public Startup withBuild(String version) {
        return with(proto.toBuilder().setBuild(Wire.text("version", version)));
    }

    /** Only calls and queries, as a web tier does. The process gets its build's views, and applies nothing else. */
    public Startup withoutServing() {
        return with(proto.toBuilder().setServes(false));
    }

    /** Limits the number of states in memory. The default is 100,000. */
    public Startup withCacheSize(int states) {
        return new Startup(proto.toBuilder(), entities, Wire.unsigned("cacheSize", states), connectTimeout, timeout);
    }

    /** Sets how long each step waits for a server to respond. The default is a minute. */
    public Startup withConnectTimeout(Duration limit) {
        return new Startup(proto.toBuilder(), entities, cacheSize, Wire.timeout(limit), timeout);
    }

    /** Limits the whole start. By default, it waits for as long as its views and constraints make progress. */
    public Startup withTimeout(Duration limit) {
        return new Startup(proto.toBuilder(), entities, cacheSize, connectTimeout, Optional.of(Wire.timeout(limit)));
    }

    private Startup with(BuildDeclaration.Builder build) {
        return new Startup(build, entities, cacheSize, connectTimeout, timeout);
    }

    BuildDeclaration declaration() {
        var build = proto.toBuilder().setDescriptors(Definition.descriptors(entities));
        entities.forEach(entity -> build.addKinds(Definition.of(entity).typedDeclaration()));
        return build.build();
    }

    /** Returns what the process serves, if anything. */
    Optional<EntityService> served(Duration welcomeTimeout) {
        return proto.getServes() && !entities.isEmpty()
                ? Optional.of(new EntityService(service, entities, proto.getBuild(), "", cacheSize, welcomeTimeout))
                : Optional.empty();
    }

    /** Reports whether a handler has only kinds that this start checks. */
    boolean includes(EntityService handler) {
        return proto.getServes() && service.equals(handler.name()) && entities.containsAll(handler.entities());
    }
}
