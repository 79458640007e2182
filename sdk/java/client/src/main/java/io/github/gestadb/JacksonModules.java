package io.github.gestadb;

import io.github.gestadb.internal.data.Json;
import java.util.List;
import tools.jackson.databind.JacksonModule;

/** Extends the SDK's JSON encoding with an application's Jackson 3 modules. */
public final class JacksonModules {
    private JacksonModules() {}

    /**
     * Registers modules for all clients, entities and tests in this JVM. Call it before you build an entity. A module
     * replaces an earlier one with the same registration ID. It must be able to read the data that is already stored.
     */
    public static void register(JacksonModule... modules) {
        Json.register(List.of(modules));
    }
}
