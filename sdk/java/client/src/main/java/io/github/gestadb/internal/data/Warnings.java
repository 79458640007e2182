package io.github.gestadb.internal.data;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs each warning about an application's class once. */
public final class Warnings {
    private static final Logger LOG = LoggerFactory.getLogger(Warnings.class);
    private static final ClassValue<Set<String>> LOGGED = Types.cache(type -> ConcurrentHashMap.newKeySet());

    private Warnings() {}

    /** Logs a message, unless the class has had one on this subject. Neither may contain a value. */
    public static void once(Class<?> type, String subject, String message) {
        boolean first = LOGGED.get(type).add(subject);
        if (first) {
            LOG.warn("{}: {}", type.getName(), message);
        }
    }
}
