// Package journal imports a Chief of State journal from PostgreSQL: every remaining event with its revision, time and
// resulting state, and the offsets of each read side.
//
// The import never writes to the database or calls a handler. It can be resumed after any interruption: events are
// appended in journal order, so the latest event in the log marks the progress. It reads one consistent snapshot of the
// database and refuses to run while Chief of State is running, because later writes would be lost.
//
// An import calls [Open], [Journal.Plan], [Journal.Begin], [Sender.Import] and [Journal.Compare]. It accesses Gesta
// only through the [Log] interface.
package journal

// MarkerTopic is the topic of import markers. An import is in progress if its latest event is not of type
// TypeImportEnded.
const MarkerTopic = "chief-of-state.import"

// These are the event types in MarkerTopic.
const (
	TypeImportBegan = "ImportBegan"
	TypeImportEnded = "ImportEnded"
)
