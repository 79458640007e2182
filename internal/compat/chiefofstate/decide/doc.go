// Package decide adapts a Chief of State write handler to Gesta's entity handler interface. Start reading at [Serve].
//
// Each task consists of one command and the prior state, including the metadata of the latest event. The adapter calls
// HandleCommand to obtain the events, and then HandleEvent once per event, folding each into the previous state. The
// events and their states are stored atomically. Stored events are never replayed to the write handler, because every
// state is in the log.
//
// A command is decided within the caller's deadline or not at all. After the deadline the caller receives a definite
// failure, and a late response from the write handler is discarded.
package decide
