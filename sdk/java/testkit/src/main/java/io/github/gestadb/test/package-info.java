/** Tests of one entity or of several, which need no server, and a JUnit extension that starts a real node. */
@NullMarked
package io.github.gestadb.test;

import org.jspecify.annotations.NullMarked;
