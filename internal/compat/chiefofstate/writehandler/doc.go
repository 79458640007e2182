// Package writehandler calls an application's write handler, which decides commands and folds events, and adapts it to
// Gesta's entity handler interface. Start reading at [Serve] for the adapter and at [Client] for the calls.
//
// Each task consists of one command and the prior state, including the metadata of the latest event. The adapter calls
// HandleCommand to obtain the events, and then HandleEvent once per event, folding each into the previous state. The
// events and their states are stored atomically. Stored events are never replayed to the write handler, because every
// state is in the log.
//
// A command is decided within the caller's deadline or not at all. After the deadline the caller receives a definite
// failure, and a late response from the write handler is discarded.
//
// Handlers are part of the deployment, so calls ignore proxy environment variables. Errors are gRPC statuses that can
// be returned to the application's clients: the handler's own status with its details, or UNAVAILABLE if it is
// unreachable. An HTTP handler cannot choose a code, so all of its failures are INTERNAL.
package writehandler
