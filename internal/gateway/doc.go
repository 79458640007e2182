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
// Start reading at [Gateway.Submit] for appends, [Gateway.Read] for reads, [Gateway.Execute] for commands and
// [Gateway.Call] for the admin API.
package gateway
