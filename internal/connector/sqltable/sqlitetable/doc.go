// Package sqlitetable is the table layer for SQLite; see package sqltable.
//
// Values are the arguments of a statement that runs once for each row. Their form depends on the column's affinity.
package sqlitetable
