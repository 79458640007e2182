package kafka

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/source"
)

// passed is what a batch has gone past.
type passed struct {
	last  map[int32]*kgo.Record // of each partition, the newest record
	marks []source.Mark
}

// note takes the marks out of the control records, whose keys are a version and a type: 0 for a transaction that was aborted.
func (p *passed) note(r *kgo.Record) {
	if len(r.Key) >= 4 && binary.BigEndian.Uint16(r.Key[2:]) == 0 {
		p.marks = append(p.marks, source.Mark{Part: r.Partition, Writer: r.ProducerID, Epoch: r.ProducerEpoch})
	}
}

// gathering is a batch that is being made.
type gathering struct {
	*feed
	source.Batch
	passed
	size  int
	turns *turns         // nil: streams keep their order, and records of several need not
	named map[named]bool // events whose ids producers gave

	// at is the place in the partition that the newest record was of.
	partition int32
	at        *place
}

// batch makes one of what came, as large as a commit may be.
func (f *feed) batch() (source.Batch, *passed, error) {
	g := gathering{feed: f, passed: passed{last: map[int32]*kgo.Record{}}}
	if f.origin.truth {
		g.turns = &turns{}
	}
	for len(f.came) > 0 {
		took, err := g.take(f.came[0])
		if err != nil {
			return g.Batch, &g.passed, err
		}
		if !took {
			break
		}
		f.came = f.came[1:]
	}
	f.gave = len(g.Events)
	if g.Moved = f.moved(&g.passed); f.origin.truth {
		g.Marks, g.Due = g.marks, len(g.marks) > 0
	}
	return g.Batch, &g.passed, nil
}

// take adds a record. It reports false where the next batch begins with it.
func (g *gathering) take(r *kgo.Record) (bool, error) {
	if g.at == nil || r.Partition != g.partition {
		g.partition, g.at = r.Partition, g.feed.at.Parts[r.Partition]
	}
	switch {
	case g.at == nil:
		return false, fmt.Errorf("received a record from unassigned partition %d", r.Partition)
	case r.Offset < g.at.Next:
		return true, g.recognise(g.at, r)
	case r.Attrs.IsControl():
		g.note(r)
	case !g.add(r):
		return false, nil
	}
	g.at.pass(r)
	g.last[r.Partition] = r
	return true, nil
}

// firstRoom is for how many events a batch has room at least.
const firstRoom = 16

// add adds the event of a record, if there is room.
func (g *gathering) add(r *kgo.Record) bool {
	if len(g.Events) >= g.origin.events {
		return false
	}
	e, foreign := g.make.event(r)
	if !foreign {
		g.feed.at.LeftOut++
		return true
	}
	size, again, twice := sizeOf(&e), g.turns.again(e.Key), g.comesTwice(r, &e)
	if len(g.Events) > 0 && (again || twice || g.size+size > g.origin.bytes) {
		return false
	}
	if g.Events == nil { // most batches are about as large as the one before
		g.Events = make([]source.Event, 0, min(len(g.came), g.origin.events, 2*g.gave+firstRoom))
	}
	g.Events, g.size = append(g.Events, e), g.size+size
	return true
}

// named is an event by the id that its producer gave it.
type named struct{ key, source, id string }

// comesTwice reports whether a commit would have an id twice, which none may. Producers that try again write such records.
func (g *gathering) comesTwice(r *kgo.Record, e *source.Event) bool {
	if !kafka.IsEvent(r) {
		return false
	}
	one := named{e.Key, e.Source, e.ID}
	if g.named[one] {
		return true
	}
	if g.named == nil {
		g.named = map[named]bool{}
	}
	g.named[one] = true
	return false
}

// turns holds the order of records for whom that matters: a commit has the events of each stream together, so one whose turn comes again begins
// the next commit.
type turns struct {
	now string
	had map[string]bool
}

func (t *turns) again(key string) bool {
	switch {
	case t == nil, t.had != nil && key == t.now:
		return false
	case t.had[key]:
		return true
	case t.had == nil:
		t.had = map[string]bool{}
	}
	t.now, t.had[key] = key, true
	return false
}

// recognise holds the newest record that was read before against the one that has its place now.
func (f *feed) recognise(at *place, r *kgo.Record) error {
	if r.Offset != at.Last || sumOf(r) == at.Sum {
		return nil
	}
	f.origin.found[r.Partition] = hole{From: at.Last, To: at.Next, Reason: wasLost}
	return fmt.Errorf("partition %d has diverged: the record at offset %d differs from the one read earlier", r.Partition, r.Offset)
}

// moved is what changes in the cursor.
func (f *feed) moved(over *passed) json.RawMessage {
	parts := make(map[int32]*place, len(over.last))
	for n, r := range over.last {
		parts[n] = f.at.Parts[n]
		parts[n].Sum = sumOf(r)
	}
	text, _ := json.Marshal(struct { // of numbers, which it can always write
		Parts   map[int32]*place `json:"parts"`
		LeftOut uint64           `json:"left_out,omitempty"`
	}{parts, f.at.LeftOut})
	return text
}

// eventBytes is what an event takes in a commit beside its payload, key and metadata.
const eventBytes = 128

func sizeOf(e *source.Event) int {
	n := eventBytes + len(e.Data) + len(e.Key) + len(e.ID)
	for name, value := range e.Metadata {
		n += len(name) + len(value)
	}
	for _, p := range e.Further {
		n += len(p.Name) + len(p.Value)
	}
	return n
}
