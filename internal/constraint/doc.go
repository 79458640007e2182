// Package constraint implements unique constraints on the states of entities.
//
// Once a constraint is valid, no two entities of its topic have the same value after any commit. Three parts provide
// that:
//
//   - The entity's owner evaluates the topic's [Set] on the state after each decision, and sends the hashes of the values
//     with the commit (set.go).
//   - The shard records them in the same commit, and rejects a value that another entity has. See "Unique values" in
//     package shard, and package claim for the stored form.
//   - A backfill on the shard's leader records the values of existing entities (backfill.go).
//
// # The fence
//
// The leader rejects a commit that was evaluated with another Set than its own, or with none ([Service.Check]). That
// check is part of schema validation, so once the log records a constraint's resource version, no leader can use older
// definitions. The backfill starts after that record. Every entity therefore either is listed by the backfill or has
// had a command that recorded its values.
//
// # The backfill
//
// The backfill folds each entity and records its values, guarded by its revision. If the guard fails, a command has
// recorded newer values. Duplicates are recorded too, so both entities remain usable and no third can join them. The
// newer of two such claims always has the type claim.Shared, which is how duplicates.go finds them. Progress is stored in
// the log, and repeating a step is harmless.
//
// Until the backfill reaches an entity, the shard cannot distinguish a duplicate that it keeps from one that it
// acquires. Its command is therefore not rejected, but decided again after the backfill has handled it out of order.
//
// States also depend on the handlers' state versions and on migrations, and a restore can change the resources
// independently of the log. The backfill starts over after each of these, while the recorded values stay enforced.
// It also does so if an upgrade changes the meaning of an expression; see int64TextSuffix.
package constraint
