// Package authn finds out who callers are, and serves the calls by which people say who may do what.
//
// # What it promises
//
//   - A token is known by its hash alone: its secret is in the answer that made it, and nowhere else.
//   - Whoever has a change answered can rely on it at this node, and learns which other nodes have not confirmed it.
//   - A token that this node does not know is looked up where it was made before it is refused, once for all who wait.
//   - Closing a cluster is refused, with the reasons, while it would shut somebody out, and what it needs is not there.
//
// # What it does not know
//
// Where the state is kept, how nodes reach each other, and what rules mean: package access decides.
package authn
