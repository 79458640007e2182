package io.github.gestadb;

import java.time.Instant;

/** A position that the cluster stores under a name. */
public record Cursor(String name, String position, Instant updated) {}
