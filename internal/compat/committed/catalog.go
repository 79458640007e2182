package committed

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

// The event types in documentsTopic.
const (
	typePosted  = "document.posted" // the data is a version
	typeDeleted = "document.deleted"
)

const mimeJSON = "application/json"

// version is one version of a document. Its JSON form is stored in the log.
type version struct {
	Number   int    `json:"version"`
	MimeType string `json:"mime_type"`
	Text     string `json:"text"`
	// Columns and Inherited are set for an ingestable, by type ID. Columns lists those that mapAllColumns stands for.
	// Inherited is the offset of the last entity that the type had before the ingestable wrote to it.
	Columns   map[string][]string `json:"columns,omitempty"`
	Inherited map[string]uint64   `json:"inherited,omitempty"`
	// Imported is like Inherited for an ingestable that has continued Committed's capture, and so had no first snapshot.
	Imported map[string]uint64 `json:"imported,omitempty"`
	// OwnSlot is set if the source names its slot and publications itself, because Committed was using the document's.
	OwnSlot bool `json:"own_slot,omitempty"`
	// ExactFormat lists the types that an ingestable captures with resource.CommittedRows.ExactFormat.
	ExactFormat []string `json:"exact_format,omitempty"`
	// Converts is set for a SQL syncable that applies Committed's rules for values. It is not set if an older release
	// stored the document, or was a member at that time.
	Converts bool `json:"converts,omitempty"`

	*document.Document `json:"-"`
	// start is where a new syncable starts. It is not stored, because it matters only when the subscription is created.
	start position.Position
	// message returns the Protobuf message of a type that has one.
	message func() (*schema.Message, error)
}

func (v *version) parse(kind document.Kind) (err error) {
	v.Document, err = document.Parse(kind, []byte(v.Text), v.MimeType == mimeJSON)
	v.message = sync.OnceValues(func() (*schema.Message, error) { return compileMessage(v.Document) })
	return err
}

// entry is the history of one ID. It is immutable.
type entry struct {
	kind     document.Kind
	id       string
	revision uint64     // of the ID's stream
	versions []*version // oldest first; empty if the document does not exist
	// formerFormat is set for a type that has been captured without resource.CommittedRows.ExactFormat.
	formerFormat bool
}

func (e entry) key() string { return string(e.kind) + "/" + e.id }

func (e entry) exists() bool { return len(e.versions) > 0 }

// current returns the latest version of a document that exists.
func (e entry) current() *version { return e.versions[len(e.versions)-1] }

// with returns the entry with v as its latest version. v replaces a version that has the same number.
func (e entry) with(v *version) entry {
	e.versions = append(slices.Clone(e.versions[:min(v.Number-1, len(e.versions))]), v)
	return e
}

// catalog holds all documents as of a position in the log. It is immutable.
type catalog struct {
	at        position.Position
	entries   map[string]entry    // by key
	handovers map[string]handover // by the ID of the ingestable
}

// get returns the entry of an ID, whether or not its document exists.
func (c *catalog) get(kind document.Kind, id string) entry {
	e := entry{kind: kind, id: id}
	if stored, known := c.entries[e.key()]; known {
		return stored
	}
	return e
}

// list returns the existing documents of a kind, ordered by ID.
func (c *catalog) list(kind document.Kind) (all []entry) {
	for _, key := range slices.Sorted(maps.Keys(c.entries)) {
		if e := c.entries[key]; e.kind == kind && e.exists() {
			all = append(all, e)
		}
	}
	return all
}

// loadCatalog returns a catalog that includes every change that was acknowledged before the call.
func (s *session) loadCatalog(ctx context.Context) (*catalog, error) {
	cached := s.catalog.Load()
	next := &catalog{}
	var invalid error
	err := s.scan(ctx, readAfter(documentsTopic, cached.at), func(e *eventwire.Recorded, at position.Position) bool {
		if next.entries == nil {
			next.entries = map[string]entry{}
			maps.Copy(next.entries, cached.entries)
			next.handovers = map[string]handover{}
			maps.Copy(next.handovers, cached.handovers)
		}
		next.at, invalid = at, next.apply(e)
		return invalid == nil
	})
	switch {
	case err != nil:
		return nil, err
	case invalid != nil:
		return nil, invalid
	case next.entries == nil:
		return cached, nil
	}
	s.catalog.CompareAndSwap(cached, next)
	return next, nil
}

// apply adds an event to a catalog that is being built.
func (c *catalog) apply(recorded *eventwire.Recorded) error {
	kind, id, _ := strings.Cut(recorded.Key, "/")
	if kind == handoverKind {
		h, err := parseHandover(id, recorded)
		c.handovers[id] = h
		return err
	}
	if !slices.Contains(document.Kinds, document.Kind(kind)) {
		return nil
	}
	e := c.get(document.Kind(kind), id)
	if e.revision = recorded.Revision; recorded.Type != typePosted {
		c.entries[e.key()] = entry{kind: e.kind, id: id, revision: e.revision}
		return nil
	}
	v := &version{}
	err := json.Unmarshal(recorded.Data, v)
	if err == nil {
		err = v.parse(e.kind)
	}
	if err != nil || v.Number < 1 {
		return errs.New(errs.Internal, "revision %d of %s in topic %s is not a valid document: %v", e.revision, e.key(), documentsTopic, err)
	}
	c.entries[e.key()] = e.with(v)
	if v.Ingestable == nil {
		return nil
	}
	for _, t := range v.Ingestable.Topics {
		typ := c.get(document.KindType, t.Rows.Topic)
		typ.formerFormat = !slices.Contains(v.ExactFormat, typ.id)
		c.entries[typ.key()] = typ
	}
	return nil
}

// store appends a new version of a document, or its deletion if v is nil. It returns a conflict if the document has
// changed since e was read.
func (s *session) store(ctx context.Context, e entry, v *version) error {
	change := event.Event{Type: typeDeleted}
	if v != nil {
		change.Type = typePosted
		change.Data, _ = json.Marshal(v) // cannot fail for strings and numbers
	}
	expect := expectRevision(e.revision)
	return s.append(ctx, event.AppendSpec{Topic: documentsTopic, Key: e.key(), Expect: expect, Events: []event.Event{change}})
}
