package io.github.gestadb.spring;

import io.github.gestadb.GestaClient;

/** A bean that changes the client's settings after the properties have been applied. */
@FunctionalInterface
public interface GestaClientCustomizer {
    /** Changes the settings, for example to add a token source. */
    void customize(GestaClient.Builder builder);
}
