package backed

import (
	"context"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// recordingLog is a log that stores everything submitted to it.
type recordingLog struct {
	streams map[string][][]byte
	fail    error
}

func (n *recordingLog) Submit(calls []*event.Call) {
	for _, c := range calls {
		if c.Err = n.fail; n.fail == nil {
			s := &c.Commit.Streams[0]
			all := n.streams[string(s.Key)]
			n.streams[string(s.Key)] = append(all, eventwire.AppendRecorded(nil, s.Events[0].Bytes, 1, uint64(len(all)+1), s.Topic, s.Key, 0))
		}
		c.Done(c)
	}
}

func (n *recordingLog) Load(_ context.Context, spec event.LoadSpec) (l event.LoadResult, err error) {
	all := n.streams[string(spec.Key)]
	if l.Head.Revision = uint64(len(all)); spec.After < l.Head.Revision {
		l.Events = all[spec.After:]
	}
	return l, nil
}

func (n *recordingLog) Streams(_, _, _ []byte, _ bool, _ int) (all []event.StreamHead, more bool, err error) {
	return make([]event.StreamHead, len(n.streams)), false, nil
}

// TestInterleavedOutcomeIsDurable verifies that an overtaken append's outcome is stored before its caller is notified. A
// retry gets the same outcome from another leader and after the deduplication window.
func TestInterleavedOutcomeIsDurable(t *testing.T) {
	log := &recordingLog{streams: map[string][][]byte{}}
	o := newInterleavedOutcomes(log)
	first := &event.Call{Commit: appendOf("1", "a", none), Done: func(*event.Call) {}, Outcome: outcomeAt(7)}
	first.Outcome.Streams[0].FirstOffset = 3
	first.Outcome.Interleaved, first.Outcome.Position = true, position.Position{Shard: 1, History: 2, Offset: 3}
	log.fail = errors.New("no leader")
	lost := *first
	if o.complete(&lost); errs.CodeOf(lost.Err) != errs.UnknownOutcome || lost.Outcome.Streams != nil {
		t.Errorf("%+v, %v", lost.Outcome, lost.Err)
	}
	log.fail = nil
	o.complete(first)
	o = newInterleavedOutcomes(log)
	again := &event.Call{Commit: appendOf("1", "a", none), Err: errs.New(errs.Conflict, "it is at 9")}
	if o.lookup(t.Context(), again); again.Err != nil || again.Outcome.Streams[0].FirstRevision != 7 || again.Outcome.Position != first.Outcome.Position {
		t.Errorf("%+v, %v", again.Outcome, again.Err)
	}
	other := &event.Call{Commit: appendOf("1", "b", none), Err: errs.New(errs.Conflict, "it is at 9")}
	if o.lookup(t.Context(), other); errs.CodeOf(other.Err) != errs.Conflict {
		t.Errorf("another append: %v", other.Err)
	}
}
