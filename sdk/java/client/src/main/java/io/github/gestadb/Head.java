package io.github.gestadb;

import java.time.Instant;
import java.util.Optional;

/** The last event of a stream. The revision of an empty stream is 0. */
public record Head(long revision, long offset, String position, Optional<Instant> recorded) {}
