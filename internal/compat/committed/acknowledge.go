package committed

import (
	"fmt"
	"net/http"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/resource"
)

// acknowledgments holds the times at which a syncable's dead letters were acknowledged, by index. The key includes the
// revision that created the syncable, so that a later one with the same ID starts without any.
func acknowledgments(e entry) records[time.Time] {
	return records[time.Time](fmt.Sprintf("acknowledgments/%d/%s", e.revision-uint64(len(e.versions)), e.id))
}

func acknowledge(r *request) (any, error) {
	e, letter, _, err := r.findDeadLetter()
	if err != nil {
		return nil, err
	}
	if all, err := acknowledgments(e).load(r.ctx, r.session); err != nil || !all[letter.Index].IsZero() {
		return nil, err
	}
	return nil, acknowledgments(e).put(r.ctx, r.session, letter.Index, time.Now().UTC())
}

func refuseDeadLetterList(*request) (any, error) {
	return nil, newProblem(http.StatusMethodNotAllowed, "method_not_allowed", "use GET /v1/syncable/{id}/errors to list the dead letters")
}

// A table without a key cannot apply a deletion, which makes it a dead letter. Such dead letters are derived from the
// log. If they were parked, a table that keeps the history of a captured one would soon reach the limit and stall.

const keylessMessage = "the deletion did not reach the table, which has neither sql.primaryKey nor sql.keyColumn"

// scanKeyless visits the deletions after an index that a syncable has passed without applying them.
func (r *request) scanKeyless(e entry, lane *gestav1.SubscriptionLane, after uint64, visit func(deadLetter) bool) error {
	checkpoint, _ := position.Parse(lane.GetPosition()) // zero if it is not known yet
	if table := e.current().Table; table == nil || len(table.Key) > 0 || table.KeyColumn != "" || checkpoint.Offset <= after {
		return nil
	}
	from := checkpoint
	from.Offset = after
	spec := readAfter(nameOf(e.current().Table.Topic), from)
	spec.Types = [][]byte{[]byte(resource.TypeDelete)}
	return r.scan(r.ctx, spec, func(d *eventwire.Recorded, _ position.Position) bool {
		return d.Offset <= checkpoint.Offset && (d.Metadata[resource.MetadataReconciled] != "" ||
			visit(deadLetter{Index: d.Offset, Timestamp: d.RecordedTime, Kind: "permanent", Message: keylessMessage}))
	})
}

// keylessCount summarizes what scanKeyless visits up to the offset at.
type keylessCount struct {
	at, last uint64
	count    int
}

// countDeadLetters adds the dead letters of a syncable to its status.
func (r *request) countDeadLetters(e entry, lane *gestav1.SubscriptionLane, status *syncableStatus) error {
	checkpoint, _ := position.Parse(lane.GetPosition())
	cached, _ := r.keyless.Load(acknowledgments(e))
	keyless, _ := cached.(keylessCount)
	if keyless.at > checkpoint.Offset { // rebuilt
		keyless = keylessCount{}
	}
	err := r.scanKeyless(e, lane, keyless.at, func(l deadLetter) bool {
		keyless.count, keyless.last = keyless.count+1, l.Index
		return true
	})
	if err != nil {
		return err
	}
	keyless.at = checkpoint.Offset
	r.keyless.Store(acknowledgments(e), keyless)
	total := keyless.count + len(lane.GetHeld())
	if total == 0 {
		return nil
	}
	parked, err := r.parkedLetters(lane)
	if err != nil {
		return err
	}
	if status.LastDeadLetterIndex = keyless.last; len(parked) > 0 {
		status.LastDeadLetterIndex = max(keyless.last, parked[len(parked)-1].Index)
	}
	acknowledged, err := acknowledgments(e).load(r.ctx, r.session)
	for index := range acknowledged {
		if letter, failed := r.deadLetterAt(e, lane, parked, index); failed != nil {
			return failed
		} else if letter != nil {
			status.AcknowledgedDeadLetters++
		}
	}
	status.DeadLetters = total - status.AcknowledgedDeadLetters
	return err
}

// deadLetterAt returns the dead letter that has an index, or nil.
func (r *request) deadLetterAt(e entry, lane *gestav1.SubscriptionLane, parked []deadLetter, index uint64) (found *deadLetter, err error) {
	for i := range parked {
		if parked[i].Index == index {
			return &parked[i], nil
		}
	}
	err = r.scanKeyless(e, lane, index-1, func(l deadLetter) bool {
		if l.Index == index {
			found = &l
		}
		return false
	})
	return found, err
}
