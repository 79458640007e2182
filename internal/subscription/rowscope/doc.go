// Package rowscope determines which tables a sink writes, and whether a tombstone can delete other streams' rows there.
//
// A tombstone has no data, so a sink matches rows only by the key columns that are computed from the stream's name.
// A definition does not show whether a wider match is intended, as it is for a parent that deletes its children's rows.
// The sink therefore applies the deletion, and applies, previews and receipts warn about it.
package rowscope
