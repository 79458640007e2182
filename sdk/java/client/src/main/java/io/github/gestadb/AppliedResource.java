package io.github.gestadb;

import java.util.List;

/** The effect on one resource. {@code action} is created, changed, renamed or unchanged. */
public record AppliedResource(String kind, String name, String action, List<String> notes) {}
