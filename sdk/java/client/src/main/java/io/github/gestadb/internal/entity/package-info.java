/** The handler's side of the entity protocol. It performs no I/O. This package is not a public API. */
@NullMarked
package io.github.gestadb.internal.entity;

import org.jspecify.annotations.NullMarked;
