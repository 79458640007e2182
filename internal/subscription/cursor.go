package subscription

import (
	"fmt"
	"maps"

	"github.com/gesta-db/gesta/api/position"
)

// Cursor is how far a lane came. Every event up to Position is finished, but for those that Holds keep back; none
// after it is, but for those in Ahead.
type Cursor struct {
	Position position.Position
	// Ahead are offsets of events that a Ledger has while earlier ones are still tried. Who is given events twice
	// anyway needs none.
	Ahead []uint64
	// Restart is the time of the last restart or new history, in milliseconds since 1970; see Event.Restart.
	Restart int64
	// Repeated is the offset up to which events went out before somebody went back.
	Repeated uint64
	// Reached is the newest event that had its effect: at a Ledger, as long as that is there; elsewhere also one that was passed over.
	Reached uint64
	Holds   map[Place]Hold
}

// Place names what a Hold keeps back: a stream, or one event of it.
type Place struct {
	Topic string `json:"topic"`
	Key   string `json:"key,omitempty"`
	// Alone is the revision of a single event; 0: the stream, from the hold's revision on.
	Alone uint64 `json:"alone,omitempty"`
}

// Stream is the place of the whole stream.
func (p Place) Stream() Place { return Place{Topic: p.Topic, Key: p.Key} }

// Hold says why a stream, or an event, waits. It is a place, not a copy: what waits is read from the log when its
// time comes. A hold without a next try is parked: it waits until somebody replays or skips it.
type Hold struct {
	// Revision is the event that the place waits at, Offset where that is, and Recorded when it was recorded, in
	// nanoseconds since 1970; after a success both may be those of the event before.
	Revision uint64 `json:"revision"`
	Offset   uint64 `json:"offset"`
	Recorded int64  `json:"recorded,omitempty"`
	// Tries counts the failures of this event alone since the first one, which was at Since.
	Tries int   `json:"tries,omitempty"`
	Since int64 `json:"since,omitempty"`
	// Proven are those among them that were the event's own fault, as far as one can know.
	Proven int `json:"proven,omitempty"`
	// Next is when it is tried again; 0: it is parked. Like Since in milliseconds since 1970.
	Next int64 `json:"next,omitempty"`
	// Reason is what may be stored of the failure.
	Reason string `json:"reason,omitempty"`
}

// Parked reports whether nothing is tried until somebody says so.
func (h Hold) Parked() bool { return h.Next == 0 }

const (
	// maxHolds and maxHoldBytes bound what a cursor keeps back: past that, so much is refused that it is no longer a
	// matter of events.
	maxHolds     = 1000
	maxHoldBytes = 256 << 10
	// maxReason bounds what is stored of a failure.
	maxReason = 200
)

func (p Place) size(h Hold) int { return len(p.Topic) + len(p.Key) + len(h.Reason) + 100 }

// clone gives a cursor that can be changed alone.
func (c *Cursor) clone() Cursor {
	d := *c
	d.Holds = maps.Clone(c.Holds)
	return d
}

func (p Place) String() string {
	if p.Alone != 0 {
		return fmt.Sprintf("%s/%s at revision %d", p.Topic, p.Key, p.Alone)
	}
	return p.Topic + "/" + p.Key
}
