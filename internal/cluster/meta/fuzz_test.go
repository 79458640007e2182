package meta

import (
	"encoding/json"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// FuzzDecodeSnapshot checks that decoding never panics, and that an accepted state can be modified and written again.
func FuzzDecodeSnapshot(f *testing.F) {
	f.Add([]byte(`{"index":3,"topics":{"a":{"name":"a"}}}`))
	f.Add([]byte(`{"index":3,"topics":null,"cursors":null}`))
	f.Add([]byte(`null`))
	f.Fuzz(func(t *testing.T, body []byte) {
		if _, err := decodeSnapshot("snapshot", body); err == nil {
			t.Fatal("a state without a header was accepted")
		}
		s, err := decodeSnapshot("snapshot", encodeSnapshot(body))
		if err != nil {
			if errs.CodeOf(err) != errs.Corrupt {
				t.Fatal(err)
			}
			return
		}
		for _, payload := range []string{`{"create_topic":{"name":"new"}}`, `{"set_cursor":{"name":"new","position":"p"}}`} {
			if s, _, err = s.apply(s.Index+1, []byte(payload)); err != nil {
				t.Fatal(err)
			}
		}
		again, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		rejoined, err := decodeSnapshot("snapshot", encodeSnapshot(again))
		if err != nil || encoded(t, rejoined) != encoded(t, s) {
			t.Fatalf("%+v became %+v, %v", s, rejoined, err)
		}
	})
}

// FuzzApply checks that no entry payload causes a panic or modifies the input state.
func FuzzApply(f *testing.F) {
	f.Add([]byte(`{"create_topic":{"name":"a","shard":1}}`))
	f.Add([]byte(`{"create_topic":{"name":"b","shard":1},"layout":{"partitions":2}}`))
	f.Add([]byte(`{"create_topic":{"name":"b","shard":1},"layout":{"partitions":-1}}`))
	f.Add([]byte(`{"create_topic":{"name":"b","shard":1},"layout":{"colocate":"a"}}`))
	f.Add([]byte(`{"delete_topic":"a"}`))
	f.Add([]byte(`{"set_cursor":{"name":"c","position":"p","expect":""}}`))
	f.Add([]byte(`{"delete_cursor":"c"}`))
	f.Add([]byte(`{}`))
	f.Fuzz(func(t *testing.T, payload []byte) {
		s := newState()
		s.Topics.Set("a", Topic{Name: "a"})
		next, rejection, err := s.apply(9, payload)
		if s.Topics.Len() != 1 || s.Cursors.Len() != 0 || s.Index != 0 {
			t.Fatal("the state was changed in place")
		}
		switch {
		case err != nil && next != nil:
			t.Fatal("apply returned both a state and an error")
		case err == nil && next.Index != 9:
			t.Fatalf("the state is of entry %d", next.Index)
		case err == nil && rejection != nil && (next.Topics.Len() != 1 || next.Cursors.Len() != 0):
			t.Fatal("a refused command changed something")
		}
	})
}
