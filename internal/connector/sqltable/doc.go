// Package sqltable is the table layer of SQL sinks and mirrors. It defines the model of a target table and the values
// that are written to one. Its subpackages pgtable, mysqltable and sqlitetable each have one catalog reader
// (catalog.go), one value encoder (encode.go) and one generator of inserts, upserts, updates and deletes (rows.go).
//
// The layer links no driver. Its callers own the connections and transactions, choose the statements, and classify the
// errors.
//
// # Values
//
// An encoder selects a rule by the column's actual type, and rejects a value that the database would silently change.
// What counts as a change depends on the origin of the [Value]:
//
//	                            result of an expression       captured value
//	notation                    any that is unambiguous       that of the source's type
//	excess digits of a second   truncated                     rejected
//	text in a numeric column    must keep its numeric value   must keep its spelling
//	null                        JSON null in NOT NULL JSON    always NULL
//
// A captured value can be read back in its source's format (decode.go), which is how a mirror is verified.
package sqltable
