// Package supervisor keeps a set of background tasks in line with their definitions. It runs the sources and the
// subscription lanes of a node.
//
// A [Task] runs the worker for one version of one definition. It restarts the worker with backoff after an error, and
// keeps it stopped after a panic until an operator resumes it. A [Group] holds a node's tasks by key. Each call of
// [Group.Run] is a reconcile loop, typically for one shard, that starts, replaces and stops its share of the tasks.
//
// # Guarantees
//
//   - A loop starts new tasks only after all of its obsolete tasks have stopped.
//   - A task is replaced atomically: its key is never absent from the group while it is still wanted.
//   - [Group.Sync] waits for the changes that were made before the call, and [Group.Do] waits for a task that is
//     starting or being replaced. Together they hide restarts from management calls.
package supervisor
