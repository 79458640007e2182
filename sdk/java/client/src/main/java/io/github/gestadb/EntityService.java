package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.Wire;
import java.time.Duration;
import java.util.List;

/**
 * The entity kinds that a process serves. All processes with the same name share their entities.
 *
 * @param build the version that operators see
 * @param process the name that operators see, or an empty string for a generated one
 * @param cacheSize the maximum number of states in memory
 * @param startupTimeout how long to wait until a server has accepted the handler
 */
@CheckReturnValue
public record EntityService(
        String name,
        List<Entity<?, ?, ?>> entities,
        String build,
        String process,
        int cacheSize,
        Duration startupTimeout) {
    static final int CACHE_SIZE = 100_000;
    static final Duration STARTUP_TIMEOUT = Duration.ofMinutes(1);

    /** Creates a service with at least one entity, and distinct kinds. */
    public EntityService {
        entities = List.copyOf(entities);
        cacheSize = Wire.unsigned("cacheSize", cacheSize);
        startupTimeout = Wire.timeout(startupTimeout);
        if (entities.isEmpty() || entities.stream().map(Entity::kind).distinct().count() < entities.size()) {
            throw Wire.invalid("entities", "a service needs entities of distinct kinds, got " + entities);
        }
    }

    /** Returns a service that caches 100,000 states and waits a minute for a server. */
    public static EntityService of(String name, Entity<?, ?, ?>... entities) {
        return new EntityService(name, List.of(entities), "", "", CACHE_SIZE, STARTUP_TIMEOUT);
    }

    /** Sets the version that operators see. */
    public EntityService withBuild(String version) {
        return new EntityService(name, entities, version, process, cacheSize, startupTimeout);
    }
}
