package io.github.gestadb.internal.data;

import io.github.gestadb.GestaException;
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
 * @param refusal the error with which a started client refuses the value, if it does
 */
public record Undeclared(
        Payload plain,
        Payload sorted,
        Payload tagged,
        @Nullable Class<?> variant,
        @Nullable GestaException refusal) {
    Undeclared(Payload payload) {
        this(payload, payload, null);
    }

    Undeclared(Payload plain, Payload sorted, @Nullable GestaException refusal) {
        this(plain, sorted, sorted, null, refusal);
    }

    /** Throws if a started client must not send the value. */
    public void checkForStart() {
        if (refusal != null) {
            throw refusal;
        }
    }

    /** Returns the encoding to send, and warns if it omits a name. */
    public Payload payload(boolean started) {
        if (started) {
            checkForStart();
        } else if (variant != null) {
            VariantTags.warnOfOmission(variant);
        }
        return started ? tagged : plain;
    }
}
