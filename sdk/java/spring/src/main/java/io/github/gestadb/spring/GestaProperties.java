package io.github.gestadb.spring;

import static java.util.Objects.requireNonNullElse;

import io.github.gestadb.Tls;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The properties that start with {@code gesta}. Their names match the environment variables of the other clients.
 *
 * @param addr HOST:PORT of one or more nodes.
 * @param token Bearer token.
 * @param tokenFile File with the bearer token, which is read again every minute.
 * @param timeout Limit of each call, including its retries.
 * @param startupTimeout How long each step of the startup waits for the cluster.
 * @param resources Locations of the YAML files to apply at startup. Defaults to classpath:gesta.yaml, if it exists.
 */
@ConfigurationProperties("gesta")
public record GestaProperties(
        @DefaultValue("127.0.0.1:7070") List<String> addr,
        @Nullable String token,
        @Nullable Path tokenFile,
        @DefaultValue("10s") Duration timeout,
        @DefaultValue("1m") Duration startupTimeout,
        @Nullable List<String> resources,
        @DefaultValue TlsProperties tls,
        @DefaultValue HandlerProperties handler) {
    /**
     * The TLS settings.
     *
     * @param enabled Whether to use TLS. Defaults to true if a file is set.
     * @param ca PEM file with the CAs to trust. Defaults to those of the JVM.
     * @param cert PEM file with the client certificate.
     * @param key PEM file with the key of the client certificate.
     */
    public record TlsProperties(
            @Nullable Boolean enabled,
            @Nullable Path ca,
            @Nullable Path cert,
            @Nullable Path key) {
        /** Creates settings with a complete client certificate, or none. */
        public TlsProperties {
            if ((cert == null) != (key == null)) {
                throw new IllegalArgumentException("set both gesta.tls.cert and gesta.tls.key, or neither");
            }
        }

        Optional<Tls> toTls() {
            if (!requireNonNullElse(enabled, ca != null || cert != null)) {
                return Optional.empty();
            }
            Tls trust = ca == null ? Tls.systemDefault() : Tls.trusting(ca);
            return Optional.of(cert == null || key == null ? trust : trust.withIdentity(cert, key));
        }
    }

    /**
     * The settings of the handler.
     *
     * @param enabled Whether to serve the entity beans.
     * @param service Name of the service. Defaults to spring.application.name.
     * @param build Version that operators see. Defaults to spring.application.version.
     * @param cacheSize Maximum number of states in memory.
     */
    public record HandlerProperties(
            @DefaultValue("true") boolean enabled,
            @Nullable String service,
            @Nullable String build,
            @DefaultValue("100000") int cacheSize) {}

    /** Omits the token. */
    @Override
    public String toString() {
        return "GestaProperties[addr=" + addr + "]";
    }
}
