package io.github.gestadb;

import io.github.gestadb.internal.data.Wire;
import java.util.Optional;

/**
 * The options of an erasure.
 *
 * @param now whether to rewrite files immediately, instead of within a day
 * @param dryRun whether to only report what would be erased
 * @param id an idempotency key, so that a duplicate does not erase events that were written since
 */
public record EraseOptions(boolean now, boolean dryRun, Optional<String> id) {
    /** Rewrites files within a day. */
    public static final EraseOptions DEFAULT = new EraseOptions(false, false, Optional.empty());

    /** Rewrites files immediately. */
    public static final EraseOptions NOW = new EraseOptions(true, false, Optional.empty());

    /** Erases nothing. */
    public static final EraseOptions DRY_RUN = new EraseOptions(false, true, Optional.empty());

    /** Returns these options with an idempotency key. */
    public EraseOptions withId(String key) {
        return new EraseOptions(now, dryRun, Optional.of(Wire.id(key)));
    }
}
