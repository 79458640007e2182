// Package client is the Go client for Gesta. It appends and reads events, sends commands to entities, and manages
// topics and other resources. An application calls [Start] with its entities and resources:
//
//	service := client.Service{Name: "bank", Kinds: []client.Kind{accounts}}
//	db, err := client.Start(ctx, client.Options{}, service, client.WithResources(yaml))
//	…
//	outcome, err := accounts.Send(ctx, db, "ann", Deposit{Amount: 10}, "")
//
// A program that only appends and reads events calls [New], whose client connects on first use:
//
//	c, err := client.New(client.Options{Addrs: []string{"127.0.0.1:7070"}})
//	…
//	res, err := c.Append(ctx, client.Append{
//		Topic: "orders", Key: "42", Expect: client.Revision(3),
//		Events: []client.Event{{Type: "OrderPaid", Data: []byte(`{"amount":12}`)}},
//	})
//
// A Client is safe for concurrent use and should be shared, because it batches the appends of all goroutines on one
// stream.
//
// # Errors and retries
//
// Every error is an [*Error] with a [Code]. The client retries only after no_leader, busy, unavailable, unknown_outcome
// and broken connections. It retries until the context is done or, if the context has no deadline, for Options.Timeout.
// An event without an ID is assigned a random one before it is first sent, so these retries never write it twice.
//
// A write either succeeds, fails without writing anything, or fails with [CodeUnknownOutcome]. In the last case it may
// have been committed, and it is safe to call again with the same IDs. This requires IDs that the caller knows: set
// Event.ID (see [NewID]) or pass a [CommandID]. Otherwise, a second call can write the events twice.
//
// A client that has never reached a server does not wait for one. Its first call fails immediately if every address
// refuses the connection.
//
// # Ordering
//
// An append that begins after another has returned is ordered after it. Appends made with [Client.Start] keep their
// order within each stream, across retries and reconnects. While an earlier append is being retried, later appends to
// the same stream wait, and a conflict that was caused only by the missing earlier append is retried. If the server
// rejects an earlier append with a transient error but has, or may have, accepted a later one, the earlier append is
// not retried. It fails with its error and the detail overtaken=true.
//
// The client cannot detect one case: the server rejects an append, accepts a later one for the same stream, and the
// connection breaks before either response arrives. To guarantee the order even then, set an expected revision on each
// append. Appends to different streams, and concurrent calls from different goroutines, are not ordered.
//
// # Append conditions
//
// An expected revision protects one stream. For a rule that spans streams, [Client.Decide] reads the events that match
// an [EventQuery] over types and tags, and commits a decision unless another matching event has been written since.
// This is known as a dynamic consistency boundary. Its parts are [ReadOptions.Query], [Reader.Head] and [Condition].
//
// # Entities
//
// An [Entity] consists of two pure functions, Decide and Fold, over your own types, plus settings for the server.
// [Start] attaches it to a server, which streams batches of commands along with any state that the process
// lacks, and receives the decisions. A decision has no side effects: its events, reply or rejection are only data until
// the server has stored them. [Client.Execute] sends a command. An entity is identified by its kind, which is also the
// topic of its events, and its key.
//
// A decision can also have actions, which [Send] commands to other entities, and set or cancel a [Timer]. The server
// stores them with the events and performs each exactly once. A saga is an entity that uses them.
//
// # Values
//
// If a value will not be read back identically, the package warns once with the path of the field, and without the
// value. With [Start], [Options.Strict] or [Entity.Strict], it refuses the value instead: a call
// fails with [CodeInvalid] and the detail "field", and a decision fails with [CodeInternal] before anything is stored.
// A value without a JSON encoding, such as NaN, and an event that could not be decoded again are always refused.
//
// An entity's events, commands and states are encoded, decoded and compared, unless their type cannot change. Fold
// receives an event as a replay will read it. The receiver's type of a reply, of a command to another kind, and of
// [PayloadOf] is unknown, so these count as changed only if the JSON itself lacks something: invalid UTF-8,
// fields with the same name, a struct with only unexported fields, or a struct that loses fields because it inherits the
// marshaler of an embedded type, such as time.Time.
//
// With [Start], a reply, a command to another kind and [Client.PayloadOf] are also refused if they would lose the type
// of a variant: a value in a named interface, or a struct in an any. A member of a map[string]any may be a struct. The
// check skips a type with its own marshaler or unmarshaler, which can store the variant's name.
//
//   - An interface field can hold nil, booleans, numbers, strings, and slices and maps of them, which are decoded as by
//     encoding/json. An integer that a float64 would change becomes an int64, a uint64 or a json.Number. For a union, use
//     a pointer field for each alternative, or implement UnmarshalJSON.
//   - A time keeps its instant and its offset, but not the name of its location. Store the name in another field.
//   - An empty slice or map equals a nil one.
//   - A type with both a marshaler and an unmarshaler defines its own precision. It must still keep its strings and its
//     exported fields.
//   - Unexported fields and fields tagged json:"-" are not sent, which Strict allows.
//     The handler warns of one in an event or in the state,
//     unless an unmarshaler restores the field, or it or an enclosing field is tagged gesta:"transient", as a cache
//     would be. Mutexes and the internals of Protobuf messages do not count. Fold receives the zero value of such a field
//     of an event; only Envelope sees its value. A state with such a field is not stored in snapshots.
//
// A snapshot is decoded into a zero state, so increase [Entity.StateVersion] when you add a field that [Entity.New] sets.
// Two kinds of fields come from New instead: a map that omitempty has dropped, and a collection whose unmarshaler fails
// without its constructor. New must create that collection for each call, and unless its unmarshaler replaces the
// content, empty. Any other collection's settings, such as a comparator or a capacity, are zero after a load, so restore
// them in UnmarshalJSON or Fold.
//
// The handler samples its snapshots, and warns once of a field that has the same data after a load but can behave
// differently: an int in an interface, a time with a location, an empty map that becomes nil, a collection that loses a
// setting, or a second reference to a map or a struct. Such a snapshot is stored, even with Strict.
// With [Start], a state takes no snapshot while a value in one of its interfaces would be loaded as another type.
//
// A snapshot that would change the state is skipped until the next one is due. Warnings go to [Service.Logger] or
// [Options.Logger], or else to the default logger.
//
// # Deployments
//
// A handler declares the types of its state, commands and events, as docs/reference/go.md describes. The server uses
// them to route calls during a rollout, to rehearse a build, and to check resources.
//
// It also lists the fields of each command, so that the server can choose a build that drops none. They come from
// the Protobuf descriptor, or from the struct as encoding/json reads it. An interface, or a nested type with its own
// unmarshaler, accepts any value. A command that has its own unmarshaler declares no fields, and the handler warns of it.
// See [Command.Strict], [Entity.Strict] and [Entity.AllowUnreadable].
//
// # Read models
//
// [Client.Query] runs SQL over the views that the server maintains, and sees every earlier write. [Client.Watch] follows
// the result of a query.
//
// [Client.Project] applies events exactly once to tables in the program's own database. [Client.Consume] joins a
// consumer group in the background, and [Client.Subscribe] does so in the calling goroutine. The server tracks the
// acknowledged events. The subscription can include the state after each event.
//
// # Testing
//
// Package entitytest tests entities without a server. Package conformance tests handlers written in any language.
//
// # Implementation
//
// Appends and commands travel on lanes (batchlane.go). A lane batches the calls of all goroutines into frames, which
// are the messages of one gRPC stream to one node. That stream is a session (session.go), and the lane replaces it
// after a failure or a leader change. Most other calls are unary (unary.go). The client discovers the cluster's nodes
// and shard leaders in the background (discovery.go).
//
// A handler's connection to a server is an attachment (attachment.go). The server sends it frames of tasks. A task
// consists of the commands for one entity, and the snapshot and events that bring the handler's in-memory copy of that
// entity up to date. Runners (runner.go) are the goroutines that execute tasks.
package client
