// Package resourcecmd implements the commands that manage resources (apply, get, history, rollback, delete and schema)
// and those for particular kinds: schemas, sources and subscriptions.
package resourcecmd
