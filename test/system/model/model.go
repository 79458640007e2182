// Package model predicts the answers of the shop that package system runs. It records only what users requested, never
// reads from a cluster, and imports nothing from the product.
//
// Time is the number of the current step. A step writes at most one note, which is a piece of personal data, so a step's
// number also identifies its note.
//
// shop.go has the application's calls and answers, lifecycle.go deletion and retention, copies.go the derived topics
// and sinks, erasure.go the erasure requests, backup.go the restores, and past.go the times that the log does not cover.
package model

import "encoding/json"

// The topics that the application writes.
const (
	Customers = "customer" // entities, keyed by person
	Orders    = "order"    // entities, of which only the first event names the owner
	Reviews   = "review"   // appended events, of which only Posted names the owner
)

// Topics lists the topics that the application writes.
var Topics = []string{Customers, Orders, Reviews}

// Model is the expected state of a cluster, its backup and its application.
type Model struct {
	State
	Outcome
	Backup Backup

	Step int
	// Notes has every note that was ever written, by step.
	Notes map[int]Note
	// Requests lists the erasure requests of all timelines.
	Requests []*Request
	// AnalystMayQuery is part of the access control, which a restore does not rewind.
	AnalystMayQuery bool
	// CorruptedViews is set if a node may report that its views were corrupt.
	CorruptedViews bool
}

// State is the part of the model that a restore rewinds.
type State struct {
	Config Config
	// Streams has every stream that has been written, by topic and key.
	Streams map[string]map[string]*Stream
	// Losses has each topic's loss.
	Losses map[string]Loss
	// Copies has the derived topics and sinks, by name.
	Copies map[string]*Copy
	// Lagging is set while the copies are paused.
	Lagging bool
	// MissedTombstones is set once the topic of the reviews has been deleted during such a pause.
	MissedTombstones bool
	// Uncertain has the notes for which IsUncertain is true.
	Uncertain []int
	// Receipts has the expected receipts, by Request.Subject.
	Receipts map[string]*Receipt
	// Audit lists the deletions and erasures that an operator has requested.
	Audit []string
	// Past lists the steps that have led to this state.
	Past []int
	// LastCustomerWrite is the last step that has written an event of a customer.
	LastCustomerWrite int
	// Imports lists the steps that have imported a customer who had registered elsewhere after the previous step.
	Imports []int
	// Idle lists the steps between the last event of a customer and a restored point.
	Idle []int
}

// Config holds the variable parts of the resources and the deployment.
type Config struct {
	// Builds lists the running builds, oldest first.
	Builds []int
	// Started is set once the builds use the SDK's Start, and have their own views.
	Started bool
	// Migrated is set once the reviews' field "by" has been renamed to "author".
	Migrated bool
	// OwnerFields lists the fields of a review that the ownership reads.
	OwnerFields []string
	// StarWeight multiplies the stars in the view of ratings.
	StarWeight int
	// EmailSalt is part of the unique value, so a change replaces every claim.
	EmailSalt int
}

// Outcome holds what is expected of the current step only.
type Outcome struct {
	// Rejection is the code with which the step's call is rejected, if it is.
	Rejection string
	// RebuildsViews is set if queries may warn that a view is not up to date yet.
	RebuildsViews bool
}

// Note describes whose data a note is, and where it was written.
type Note struct{ Person, Topic, Key string }

// Event is an event other than a tombstone.
type Event struct {
	Step   int
	Type   string
	Person string
	// OwnerField is the stored field that names Person, if there is one.
	OwnerField string
	Email      string
}

// Stream is the history of a key since its last deletion.
type Stream struct {
	// Events are readable. Folded precede them, and survive only in a snapshot.
	Events, Folded []Event
	// Deleted is the step that wrote the stream's tombstone, or 0.
	Deleted int
	// Removed is the number of events that the tombstone has removed.
	Removed int
	// OnlyDeleted is set if the tombstone is that of a deletion, and no erasure has followed.
	OnlyDeleted bool
}

// New returns the model of a new cluster.
func New() *Model {
	return &Model{
		Notes: map[int]Note{},
		State: State{
			Config:   Config{Builds: []int{1}, OwnerFields: []string{"by"}, StarWeight: 1},
			Streams:  map[string]map[string]*Stream{Customers: {}, Orders: {}, Reviews: {}},
			Losses:   map[string]Loss{},
			Copies:   map[string]*Copy{Feed: {SameKey: true}, Digest: {}, KeyTable: {SameKey: true}, DataTable: {}},
			Receipts: map[string]*Receipt{},
		},
	}
}

// Advance takes one step, which consists of a request and the background work that follows it.
func (m *Model) Advance(request func()) {
	m.Step++
	m.Outcome = Outcome{}
	request()
	m.Past = append(m.Past, m.Step)
	m.updateCopies()
}

// Clone returns an independent copy of the model.
func (m *Model) Clone() *Model { return deepCopy(m) }

// Events returns the readable events of a stream.
func (s *State) Events(topic, key string) []Event {
	if stream := s.Streams[topic][key]; stream != nil {
		return stream.Events
	}
	return nil
}

func deepCopy[T any](original T) (copied T) {
	text, err := json.Marshal(original)
	if err == nil {
		err = json.Unmarshal(text, &copied)
	}
	if err != nil {
		panic(err)
	}
	return copied
}
