package olddata

import (
	"bytes"
	"context"
	"regexp"
	"slices"
	"strconv"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

const (
	// These are the types of a row that is captured as a Committed entity.
	entityUpsert = "upsert"
	entityDelete = "delete"
	// shortStreamEvents is the number of a stream's events that are examined even after the deadline.
	shortStreamEvents = 256
	// maxOutsideCommit is the number of events that a search for an ID examines beyond a commit.
	maxOutsideCommit = 64
)

var rowTypes = [][]byte{
	[]byte(tabledef.RowRead), []byte(tabledef.RowInserted), []byte(tabledef.RowUpdated), []byte(tabledef.RowDeleted),
	[]byte(entityUpsert), []byte(entityDelete),
}

// counterparts maps the type of each event of a key update to that of the other.
var counterparts = map[string]string{
	tabledef.RowDeleted: tabledef.RowInserted, tabledef.RowInserted: tabledef.RowDeleted,
	entityDelete: entityUpsert, entityUpsert: entityDelete,
}

// sourceEventID matches the IDs that a source generates, and captures the writer's prefix and the counter.
var sourceEventID = regexp.MustCompile(`^([a-z2-7]{13}-)([0-9a-z]{1,12})$`)

func isRow(e *logscan.Event) bool {
	return slices.ContainsFunc(rowTypes, func(typ []byte) bool { return bytes.Equal(typ, e.Type) })
}

// IsImportedEntity reports whether an event has the type of a Committed entity, but no source has written it.
func IsImportedEntity(e *logscan.Event) bool {
	return (string(e.Type) == entityUpsert || string(e.Type) == entityDelete) && !sourceEventID.Match(e.ID)
}

// KeyUpdates finds the key updates that have no links. Each is a deletion and an insertion in one commit, with
// consecutive IDs and the same time. Changes to two unrelated rows can look the same.
// It is safe for concurrent use.
type KeyUpdates struct {
	read       logscan.ReadFunc
	topic      string
	linkedFrom map[string]uint64
	isLate     func() bool
	// startsUnlinked reports whether the topic's oldest row event was imported, or captured without links.
	startsUnlinked func() (bool, error)
}

// NewKeyUpdates returns the search for a topic. linkedFrom has each source's coverage.Record.KeyLinksFrom. isLate ends
// long searches. The search must not outlive ctx.
func NewKeyUpdates(
	ctx context.Context, read logscan.ReadFunc, topic string, linkedFrom map[string]uint64, isLate func() bool,
) *KeyUpdates {
	k := &KeyUpdates{read: read, topic: topic, linkedFrom: linkedFrom, isLate: isLate}
	k.startsUnlinked = sync.OnceValues(func() (bool, error) {
		spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic), Types: rowTypes, Stale: true}
		oldest, err := logscan.First(ctx, read, spec)
		if oldest == nil {
			return false, err
		}
		return k.isUnlinked(oldest) || IsImportedEntity(oldest), err
	})
	return k
}

// isNeeded reports whether a stream may have a row of a topic whose key updates may lack links.
func (k *KeyUpdates) isNeeded(ctx context.Context, stream event.ReadSpec, captured bool) (bool, error) {
	stream.Limit = shortStreamEvents
	var examined, revision uint64
	for e, err := range logscan.Events(ctx, k.read, stream) {
		if err != nil {
			return false, err
		}
		examined++
		revision = e.Revision
		switch {
		case !isRow(e) || !sourceEventID.Match(e.ID): // imported entities can precede the captured ones
		case k.isUnlinked(e):
			return true, nil
		default:
			return k.startsUnlinked()
		}
	}
	hasUnseenEvents := examined < revision || examined == shortStreamEvents
	if captured && hasUnseenEvents {
		return k.startsUnlinked()
	}
	return false, nil
}

// isUnlinked reports whether a source that wrote no links has captured an event.
func (k *KeyUpdates) isUnlinked(e *logscan.Event) bool {
	from, links := k.linkedFrom[string(event.SourceOf(e.Event))]
	return (!links || e.Offset < from) && sourceEventID.Match(e.ID)
}

// Find returns the keys to or from which a stream's row appears to have moved. The result is incomplete for any row that
// a source without links may have captured, because such a source recorded neither its resyncs nor its skipped changes.
// captured means that the topic has captured rows, so a stream may have one even if only an application's events remain.
func (k *KeyUpdates) Find(ctx context.Context, key string, captured bool) (keys []string, complete bool) {
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(k.topic), Key: []byte(key), Stale: true}
	if needed, err := k.isNeeded(ctx, spec, captured); !needed {
		return nil, err == nil
	}
	complete = true
	var examined, revision uint64
	exists := false
	for e, err := range logscan.Events(ctx, k.read, spec) {
		examined++
		if err != nil || examined > shortStreamEvents && k.isLate() {
			return keys, false
		}
		lacksPrevious := examined == 1 || e.Revision > revision+1
		if k.isUnlinked(e) || lacksPrevious && !startsRow(e) {
			complete = false
		}
		revision = e.Revision
		isUpdate := exists && string(e.Type) == entityUpsert
		exists = string(e.Type) == entityUpsert
		if counterparts[string(e.Type)] == "" || isUpdate || !k.isUnlinked(e) {
			continue
		}
		if k.isLate() {
			return keys, false
		}
		if other := k.otherEvent(ctx, e); other != nil && !slices.Contains(keys, other.Key) {
			keys = append(keys, other.Key)
		}
	}
	return keys, complete
}

// startsRow reports whether the events that precede e, if any, belong to another row. An entity's upsert may be an update.
func startsRow(e *logscan.Event) bool {
	typ := string(e.Type)
	return typ == tabledef.RowInserted || typ == event.Tombstone || typ == tabledef.RowRead && (e.Revision == 1 || e.Begins)
}

// otherEvent returns the event that forms a key update with an insertion or a deletion, or nil if it finds none.
func (k *KeyUpdates) otherEvent(ctx context.Context, e *logscan.Event) *eventwire.Recorded {
	own, err := e.Decode()
	if err != nil || own.Time.IsZero() { // the events of a snapshot have no time
		return nil
	}
	parts := sourceEventID.FindSubmatch(e.ID)
	counter, _ := strconv.ParseUint(string(parts[2]), 36, 64) // twelve digits fit
	isInsertion := own.Type == tabledef.RowInserted || own.Type == entityUpsert
	next := counter + 1
	if isInsertion {
		next = counter - 1
	}
	id := string(parts[1]) + strconv.FormatUint(next, 36)
	found, err := k.findID(ctx, e, []byte(id), isInsertion)
	if err != nil || found == nil {
		return nil // the result of Find is incomplete in any case
	}
	if found.Type != counterparts[own.Type] || found.Topic != own.Topic || !found.Time.Equal(own.Time) {
		return nil
	}
	return found
}

// findID returns the event with an ID in or near the commit of e, or nil. A commit groups its events by stream, so the
// event can be on either side; backwards is the likely one.
func (k *KeyUpdates) findID(ctx context.Context, e *logscan.Event, id []byte, backwards bool) (*eventwire.Recorded, error) {
	likely := event.ReadSpec{Scope: event.ScopeAll, Backwards: backwards, Stale: true}
	likely.From = event.Point{Kind: event.Number, Number: e.Offset}
	adjacent, opposite := likely, likely
	adjacent.Limit = 2 // the usual case needs no full batch
	opposite.Backwards = !backwards
	for _, spec := range []event.ReadSpec{adjacent, likely, opposite} {
		outside := 0
		for other, err := range logscan.Events(ctx, k.read, spec) {
			if errs.CodeOf(err) == errs.Trimmed || outside == maxOutsideCommit {
				break
			}
			if err != nil {
				return nil, err
			}
			if bytes.Equal(other.ID, id) {
				return other.Decode()
			}
			if other.Recorded != e.Recorded {
				outside++
			}
		}
	}
	return nil, nil
}
