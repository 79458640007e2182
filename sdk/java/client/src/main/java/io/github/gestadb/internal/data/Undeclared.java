package io.github.gestadb.internal.data;

import io.github.gestadb.v1.Payload;
import org.jspecify.annotations.Nullable;

/**
 * An encoded value that has no declared type. Only a started client sorts all of its hash tables and adds the names of
 * its variants, because the readers, schemas and repeated requests of other programs may depend on the bytes that
 * release 0.5 wrote.
 *
 * @param plain the encoding of release 0.5
 * @param sorted the encoding that is the same in every JVM
 * @param tagged the sorted encoding with the names of the variants
 * @param variant a class whose name only {@code tagged} has, if there is one
 */
public record Undeclared(Payload plain, Payload sorted, Payload tagged, @Nullable Class<?> variant) {
    Undeclared(Payload payload) {
        this(payload, payload);
    }

    Undeclared(Payload plain, Payload sorted) {
        this(plain, sorted, sorted, null);
    }

    /** Returns the encoding to send, and warns if it omits a name. */
    public Payload payload(boolean started) {
        if (!started && variant != null) {
            VariantTags.warnOfOmission(variant);
        }
        return started ? tagged : plain;
    }
}
