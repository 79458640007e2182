// Package writeside serves Chief of State's client API over gRPC and HTTP. Clients send commands to entities, read
// their states and subscribe to their events. The application's write handler decides the commands, through package
// writehandler.
//
// Start reading at [WriteSide], which holds the logic shared by both protocols.
//
// # Live subscriptions
//
// A live subscription streams entity events to a client as they are committed, each with its resulting state.
//
// A subscription starts when the client is notified that it is established. It ends when the client disconnects or when
// it is canceled by ID on any node. Subscriptions are not persistent. Each receives every event from its start, in
// order per entity, and resumes at its position after a failover. A slow client delays only itself.
//
// To support cancellation, each subscription also follows a control stream keyed by its ID. Any event appended to that
// stream ends the subscription.
package writeside
