// Package importer migrates a running Committed server to Gesta's Committed mode. Start reading at [Run].
//
// Committed has no route that reads its log, so each type gets a temporary webhook. Its requests are spooled to a file,
// because only then can the types be merged by index without making Committed wait.
//
// A run can be interrupted at any point:
//
//   - A request is acknowledged once it is synced, and a duplicate is recognized by its index.
//   - A spool and its webhook share a random name. If the spool is lost or corrupt, both are replaced, so the webhook's
//     checkpoint is never ahead of it.
//   - Gesta stores a count and a checksum of the imported commits atomically with each one. A run merges the spools from
//     their start, and continues only if it computes the same values.
//   - The verification is recorded, with the documents, before the webhooks are removed. The remaining steps are
//     idempotent, and those after the removal do not need Committed.
//
// Captured changes are copied too. Before the last of them are read, Gesta fixes a position in each database, from which
// it later continues; package committed describes that handover. Release 0.5 omitted captured changes and took a new
// snapshot instead. The checksum depends on that rule, so Gesta stores it with the commits, and an import keeps it.
package importer
