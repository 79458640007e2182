package backed

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// TestFencedWriterYields checks when a writer with epoch 1 takes the topic back.
func TestFencedWriterYields(t *testing.T) {
	abort := func(epoch int16) source.Mark { return source.Mark{ProducerID: 7, Epoch: epoch} }
	commit := func(epoch int16) source.Mark { return source.Mark{ProducerID: 7, Epoch: epoch, Committed: true} }
	type marks = []source.Mark
	for name, c := range map[string]struct {
		before, after marks // ingested before and after the writer learns that it is fenced
		resumes       bool
	}{
		"successor commits":            {nil, marks{abort(4), commit(5)}, true},
		"successor keeps its epoch":    {nil, marks{abort(4), commit(4)}, true},
		"successor committed long ago": {marks{abort(4), commit(5)}, nil, true},
		"successor is catching up":     {nil, marks{abort(4)}, false},
		"own commit arrives late":      {nil, marks{commit(2)}, false},
		"own commit after the mark":    {nil, marks{abort(4), commit(2)}, false},
		"another producer commits":     {nil, marks{abort(4), {ProducerID: 8, Epoch: 9, Committed: true}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newCoreFixture(t)
			r.add("1", "a", none)
			r.accept(r.take())
			r.c.MarksIngested(c.before)
			r.c.WriteDone(r.now, ErrFenced, true)
			r.c.MarksIngested(c.after)
			r.now = r.now.Add(maxTurn - time.Millisecond)
			if resumes := r.next().Acquire > 0; resumes != c.resumes {
				t.Fatalf("the writer is acquired again: %t", resumes)
			}
			if r.now = r.now.Add(time.Millisecond); !c.resumes && r.next().Acquire == 0 {
				t.Error("the writer is not acquired after the successor's turn")
			}
		})
	}
}
