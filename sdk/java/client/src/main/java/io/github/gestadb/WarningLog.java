package io.github.gestadb;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Pattern;
import org.slf4j.Logger;

/** Logs each of the server's warnings once, in bounded memory. */
final class WarningLog {
    /** Warnings can quote data, so their number has no other limit. */
    private static final int CAPACITY = 1000;

    /** Counts and durations change while a warning's cause stays the same. */
    private static final Pattern QUANTITY = Pattern.compile("[ (]\\d[\\w.]*");

    private final Logger logger;
    private final Set<UUID> logged = new HashSet<>();

    WarningLog(Logger logger) {
        this.logger = logger;
    }

    /** Logs the new warnings. {@code subject} distinguishes equal ones about different things, and is not logged. */
    void report(String subject, List<String> warnings, List<String> codes) {
        for (int i = 0; i < warnings.size(); i++) {
            String code = i < codes.size() ? " (" + codes.get(i) + ")" : ""; // Older nodes send none.
            String line = warnings.get(i) + code;
            boolean isNew = add(subject + '\n' + QUANTITY.matcher(line).replaceAll(""));
            if (isNew) {
                logger.warn("{}", line);
            }
        }
    }

    /** Logs a line at the level INFO, unless only its numbers are new. */
    void reportProgress(String line) {
        boolean isNew = add(QUANTITY.matcher(line).replaceAll(""));
        if (isNew) {
            logger.info("{}", line);
        }
    }

    private synchronized boolean add(String identity) {
        UUID digest = UUID.nameUUIDFromBytes(identity.getBytes(UTF_8));
        if (logged.size() >= CAPACITY && !logged.contains(digest)) {
            logged.clear(); // No new warning is suppressed.
        }
        return logged.add(digest);
    }
}
