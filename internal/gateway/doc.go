// Package gateway implements the operations that all protocol servers share. It authorizes each request, enforces
// limits, and passes the request to the router or the entity dispatcher.
//
// It guarantees the following:
//   - Calls submitted together, or sequentially from one goroutine, reach their shard in that order.
//   - Every submitted call completes exactly once.
//   - A topic exists before an append to it is validated. A missing topic is created and reported as created, or the
//     append fails with not_found if it forbids creation. A topic is deleted only while no append to it is in flight.
//   - Requests are rejected before they reach the log if the node is overloaded, draining or out of disk space, or if
//     the caller lacks permission.
//
// The gateway is independent of any wire protocol: it uses the types of package event and coded errors. The router
// locates a topic's shards and their leaders.
//
// # Terms
//
//   - A commit is an atomic append to one or more streams.
//   - An entity is a stream whose events are produced by commands. Its kind is its topic.
//   - A handler is an application process that executes the commands of some kinds. A service is the named group of
//     handlers that serves a kind.
//   - To fold is to compute an entity's state from its events.
//   - A grant is the authorization of a long-lived call. It is revoked when the caller loses permission.
//   - A budget limits bytes in flight; see [Budget].
//
// # Components
//
// [Gateway] embeds six components, which [New] connects:
//
//	admission      rejects requests while the node drains or is out of disk space
//	topicManager   creates and deletes topics, ordered with the appends in flight
//	appender       authorizes and submits appends
//	readService    authorizes reads and compiles their filters
//	entityService  authorizes and validates commands, state queries, deletions and handlers
//	entityRouter   sends commands and state queries to the node that runs their entity
//
// # Writes
//
// Each kind of write has one type and one entry, whatever its protocol. The blocking form submits a batch of one.
//
//	write        type            entry             blocking form
//	append       event.Commit    Submit            Append
//	command      entity.Request  Execute           ExecuteOne
//	transaction  Transaction     StartTransaction  Transact
//
// Package event validates a commit while it builds it. The entry validates a command or a transaction. A command that
// is forwarded to its entity's owner enters there through Execute again. A commit is forwarded below the gateway, from
// the router to the shard's leader.
//
// Start reading at those entries, at [Gateway.Read] for reads and at [Gateway.Call] for the admin API.
package gateway
