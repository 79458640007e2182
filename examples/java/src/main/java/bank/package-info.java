/** A bank with a transaction, a unique value, a view and a timer. */
@NullMarked
package bank;

import org.jspecify.annotations.NullMarked;
