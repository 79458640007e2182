/**
 * Connections, discovery, retries and batching. This package is not a public API.
 *
 * <p>Each client has one I/O thread, its {@code Loop}. Connections, RPCs, call streams, windows and invocations are
 * confined to it, so they need no locks. Application code never runs there. Durations of type long are nanoseconds.
 */
@NullMarked
package io.github.gestadb.internal.transport;

import org.jspecify.annotations.NullMarked;
