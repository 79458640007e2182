/** The encoding of an application's values. This package is not a public API. */
@NullMarked
package io.github.gestadb.internal.data;

import org.jspecify.annotations.NullMarked;
