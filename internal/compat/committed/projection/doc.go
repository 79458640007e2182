// Package projection translates a Committed projection into custom statements of the SQL sink, which provides the
// ordering, the transactions and exactly-once delivery. It performs no I/O. Start reading at [Mapping].
//
// # Helper tables
//
// An aggregate stores its children in a helper table, and a lookup its entries. Both are keyed by the SHA-256 of the
// entity's key, so that keys of any length compare exactly, whatever the collation. They hold each field as JSON text.
//
// Lists and joined columns are never edited. Whenever a child, an entry or a reference changes, the affected ones are
// computed again from the helper tables. Every statement therefore writes absolute values, and delivering the log again
// from its start yields the same rows.
//
// # Injection
//
// The text of a statement contains only quoted names and validated types. Literals, the names of fields and all data
// are arguments.
package projection
