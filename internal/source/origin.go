package source

import (
	"context"
	"encoding/json"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/resource"
)

// Origin is another system, as one source declares it.
type Origin interface {
	// Open begins where there is no cursor yet (at is empty), or goes on from one. A *Gap says that the other system
	// cannot go on from there; a *Stop, that a person must do something. Any other error passes, and is tried again.
	Open(ctx context.Context, at Cursor) (Feed, error)
	// Remove drops what Open made in the other system. It is repeated until it succeeds.
	Remove(ctx context.Context, at Cursor) error
}

// Factory makes what a source is declared to have, for one place. It does not wait for another system; an error is one of the declaration, or
// a secret that is not there. Origins that can be asked whether all is well there, while a source is declared, are a Checker too.
type Factory func(at Place, s *resource.Source) (Origin, error)

// Place is where a source works: beside the leader of a shard, for one term.
type Place struct {
	// ID names the source for ever, also in the other system: a-z, 0-9 and _, at most 63 bytes.
	ID string
	// Name is what people call it, for texts.
	Name  string
	Shard uint32
	// Cluster is the id that this cluster was founded with.
	Cluster string
	// From is where a derived topic began in each shard that there was: a token.
	From string
	// Scopes are the parts of what a derived topic is made of, once it was widened; nil: there is one, which began at
	// From.
	Scopes []resource.Scope
	// Has reports whether a stream lies in this shard. A source with topics in several has a worker in each, which takes what is its own.
	Has func(topic, key string) bool
	// Written is what the shard has of the source; nil while the source is only tried.
	Written Written
	// Fits says why an event that is made here does not fit the schemas that are declared; nil: nobody knows any.
	Fits func(topic, typ string, version uint32, contentType string, data []byte) error
	// Encode gives the data of an event that is made here as a Protobuf message, where they are JSON and a schema describes
	// one; nil: nobody knows any.
	Encode func(topic, typ string, version uint32, contentType string, data []byte) (string, []byte)
	// JSON gives the data of an event as JSON for expressions, where they are of another form; nil: nobody knows any.
	JSON func(*eventwire.View) []byte
	// Reading is how events of this cluster are read, by the declarations that the source is one of; nil: as they are stored.
	Reading event.Reading
	// Limits are those of a commit. What is larger comes in parts, each a Batch.
	Limits *limits.Limits
	// Truth, when there is one, has the truth of the source's topic: every record there is an event here, whoever wrote it, and none is left
	// out. The source is then no declared one.
	Truth *resource.KafkaTopic
}

// Checker is an Origin that can say whether it would work.
type Checker interface {
	// Check asks the other system, and changes nothing there. The notes are what a person should know although it works.
	Check(ctx context.Context) (notes []string, err error)
}

// Holder is an Origin that knows, also without a feed, how much the other system kept for the source when it was asked last.
type Holder interface{ Held() uint64 }

// Cursor is what a source knows of its place: a JSON object whose members belong to the Origin. The log keeps it in a
// stream of a system topic, whose events are the changes.
type Cursor []byte

// After a gap, or when a person asks for it, one of these is merged into the cursor, and Open called again. The Origin's
// first batch takes the member out.
const (
	// Resync reads everything anew.
	Resync = `{"resume":"resync"}`
	// Accept goes on in the history that is there, since a person knows that nothing is missing.
	Accept = `{"resume":"accept"}`
	// ConfirmExclusions confirms exclude_columns for the current tables. It is a separate member, so that it neither
	// implies nor replaces Resync or Accept.
	ConfirmExclusions = `{"confirm_exclusions":true}`
)

// Feed is an open connection that gives what happened, in the other system's order.
type Feed interface {
	// Next waits for the next batch. Only one call is under way at a time. What it gives stays valid.
	Next(ctx context.Context) (Batch, error)
	// Confirm says that the log has all up to a batch, by its number. It does not block. Only then may the other system
	// forget.
	Confirm(number uint64)
	// Status may be asked at any time.
	Status() FeedStatus
	// Close lets go of connections. It is called once, when nothing is under way.
	Close()
}

// Batch is what becomes one commit.
type Batch struct {
	// Number rises with every batch of a feed, from 1.
	Number uint64
	Events []Event
	// Moved is what changes in the cursor, as a JSON merge patch (RFC 7396). It is written in the commit of the events.
	Moved json.RawMessage
	// Due: without events too, the cursor is written at once, since the other system waits for it. Otherwise a batch
	// without events only moves the cursor in memory, until something else is written.
	Due bool
	// Marks are those that the batch comes past, of a source with a Truth. Such a batch is Due.
	Marks []Mark
}

// Mark is the end of an aborted transaction in a part of what is read. A writer who takes over from another leaves one in every part: all that
// the other wrote is in front of it.
type Mark struct {
	Part   int32
	Writer int64
	Epoch  int16
}

// Witness hears what the log has of a topic whose truth is elsewhere, in the log's order and from one goroutine. It must not block.
type Witness interface {
	// Stopped says why nothing comes in until somebody does something; nil: it does, or will by itself. It is called when that changes.
	Stopped(why error)
	// Trouble is why appends to the topic wait; nil: they do not.
	Trouble() error
	// Resume restarts the topic's writer if a panic has stopped it. It may be called from any goroutine.
	Resume()
	// Join adds to the events of a commit, behind its first stream, what was left beside them in this term.
	Join(c *event.Commit)
	// Wrote says that the log has a commit, with the events behind its first stream. Without an outcome, it is not known here which revisions
	// they got.
	Wrote(c *event.Commit, o event.Outcome, marks []Mark)
}

// Event is a fact to be written.
type Event struct {
	Topic, Key string
	// ID is the other system's own, if it has one; empty: the commit's place names it.
	ID string
	// Source is what the event names as its source; empty: the source that brings it, or none for a source with a Truth.
	Source string
	// Type is gesta.deleted where the stream ends; a later event gives it a new life.
	Type          string
	SchemaVersion uint32
	ContentType   string // application/json when it is empty
	Data          []byte
	Time          time.Time // when it happened over there; zero: unknown
	Metadata      map[string]string
	Further       []Pair // metadata of other names: a list takes a fraction of what a map does
	Tags          []string
	// Revision is what the stream's newest event must have, for deletions that follow from a reading; 0: none is expected.
	Revision uint64
	// Removes: it is the end of a stream whose events are to go, as those from which they were made have gone.
	Removes bool
}

// Pair is an entry of metadata.
type Pair = event.Pair

// Gap is a place from which the other system cannot go on: something is missing, or another history is told there.
type Gap struct {
	// Words say what is missing, and how to go on.
	Words string
	// Rereadable: reading everything anew puts it right.
	Rereadable bool
}

func (g *Gap) Error() string { return g.Words }

// Stop is an error that stays until a person does something over there, or declares the source otherwise. It is tried
// again now and then all the same.
type Stop struct{ Words string }

func (s *Stop) Error() string { return s.Words }

// FeedStatus is what a feed knows of the other system.
type FeedStatus struct {
	Phase string // reading, streaming
	// Read and Total count rows while tables are read; Total is an estimate, 0 when there is none.
	Read, Total uint64
	// Place is where the source is, in the other system's words; LagBytes and Lag are how far it is behind.
	Place    string
	LagBytes uint64
	Lag      time.Duration
	// Since is when the feed had caught up: what had happened before is history, and not late. Zero: it has not, or cannot say.
	Since time.Time
	// Held is how much the other system keeps for this source alone.
	Held uint64
	// Warnings are what a person should know although everything goes on.
	Warnings []string
}
