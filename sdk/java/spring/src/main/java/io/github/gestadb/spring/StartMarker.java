package io.github.gestadb.spring;

/** The bean that {@link EnableGesta} adds. It does nothing itself, so a test slice needs no server. */
final class StartMarker {}
