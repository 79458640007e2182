// Package login decides when a node may log in to a database or a broker, so that a wrong password does not lock the
// account and a rotation does not interrupt work.
//
// A node's [Registry] has one state for each credential. Every login of a sink, mirror, source or probe goes through
// the credential's [Account], including those that a library starts by itself. These rules apply:
//
//   - A login waits for the outcome of one that is in progress on any node, so a wrong password is sent once.
//   - After a rejection, logins fail from memory until a retry is due. Callers can therefore poll, and need no backoff
//     of their own. state.go has the schedule, which all nodes share.
//   - A node remembers its own rejection until its own login succeeds.
//   - A [Pool] keeps a connection while its replacement is rejected, and a [Monitor] keeps the workers of a resource
//     while its changed secret is rejected.
//
// Nothing is stored. A node that restarts learns of rejections from its peers. If a peer does not respond, or runs a
// release without this package, the node continues with what it knows, which costs only additional rejections.
package login
