/** The Java code of the application guides in docs/guides. */
@NullMarked
package recipes;

import org.jspecify.annotations.NullMarked;
