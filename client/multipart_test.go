package client

import (
	"testing"

	"github.com/gesta-db/gesta/api/handling"
)

// An evicted multipart task leaks nothing, whether or not its parts were executed before the eviction.
func TestEvictedMultipartTaskLeaksNothing(t *testing.T) {
	for _, doneFirst := range []bool{true, false} {
		w, err := newWorker([]Kind{counterKind(nil)}, 1<<30)
		if err != nil {
			t.Fatal(err)
		}
		d := scratch{buffer: newResultBuffer(false)}
		part := frame{}
		part.Tasks = []*handling.Task{{ID: 1, Kind: "counter", Key: "k", Session: 7, Base: handling.Cold, More: true}}
		w.accept(&part)
		if doneFirst {
			w.do(&d, &part, 0)
		}
		over := frame{}
		over.Evicts = []handling.Evict{{Kind: "counter", Key: "k", Session: 7}}
		w.accept(&over)
		if !doneFirst {
			w.do(&d, &part, 0)
		}
		if kept := w.kinds["counter"].(*entityWorker[counter, add, added]).copies; len(w.multiparts) != 0 || len(kept) != 0 {
			t.Errorf("%d multipart tasks and %d copies leaked, executed first: %v", len(w.multiparts), len(kept), doneFirst)
		}
	}
}
