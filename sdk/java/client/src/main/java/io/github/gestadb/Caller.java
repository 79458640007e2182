package io.github.gestadb;

import java.util.Optional;

/** The authenticated origin of a write. {@code via} is empty for a direct request. */
public record Caller(String subject, String via) {
    static Optional<Caller> of(io.github.gestadb.v1.Caller caller) {
        return caller.getSubject().isEmpty()
                ? Optional.empty()
                : Optional.of(new Caller(caller.getSubject(), caller.getVia()));
    }
}
