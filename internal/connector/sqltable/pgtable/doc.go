// Package pgtable is the table layer for PostgreSQL; see package sqltable.
//
// Each column is sent as a text array that the server casts to the column's type, which preserves all digits.
package pgtable
