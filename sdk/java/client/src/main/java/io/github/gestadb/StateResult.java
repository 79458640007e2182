package io.github.gestadb;

/** An entity's state, with the revision and position of the last event that it includes. */
public record StateResult<S>(S state, long revision, String position) {}
