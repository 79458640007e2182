/** The conversions that apply to the rows of queries, but not to stored data. */
@NullMarked
package io.github.gestadb.internal.rows;

import org.jspecify.annotations.NullMarked;
