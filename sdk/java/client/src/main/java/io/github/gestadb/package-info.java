/**
 * The Java SDK for Gesta. Start with {@link io.github.gestadb.GestaClient} and {@link io.github.gestadb.Entity}.
 *
 * <p>Requests and results are immutable, so a method that sets an option returns a new request.
 */
@NullMarked
package io.github.gestadb;

import org.jspecify.annotations.NullMarked;
