package event

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// sampleTransaction returns a commit that uses every field of a transaction.
func sampleTransaction(t testing.TB) *Commit {
	state := State{Version: 2, Payload: Payload{Type: "S", ContentType: "c", Data: []byte("s")}}
	c := NewSystem("a", "k", Expect{Kind: Exact}, &Event{ID: "1", Type: "E"}, &state)
	first := &c.Streams[0]
	first.Events, first.EarlierStates = append(first.Events, NewSystem("a", "k", Expect{}, &Event{ID: "2", Type: "E"}, nil).Streams[0].Events...), []State{state}
	c.With(NewSystem(Outbox, "o", Expect{}, &Event{ID: "3", Type: "b"}, nil))
	c.Guards = []Append{{Topic: []byte("b"), Key: []byte("g"), Expect: Expect{Kind: Exact, Revision: 4}, ExpectedID: []byte("x")}}
	c.CommandID, c.Request = []byte("t"), &[32]byte{7}
	c.Transaction = &Transaction{Streams: []int{0, 2, 0}, Results: []Result{{}, {Revision: 4, Reply: &Payload{Type: "R", Data: []byte("g")}}, {Revision: 2, Events: 2, Reply: &Payload{Type: "R", Data: []byte("r")}}}}
	lim := limits.Default()
	if err := c.MeasureTransaction(&lim); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestTransactionRecord(t *testing.T) {
	// The stream is new and starts above revision 1.
	record, results := sampleTransaction(t).Record(100, func(int) uint64 { return 10 })
	if results[1].Reply == nil || !cmp.Equal(results[2], record.Results[2]) {
		t.Errorf("the caller receives %+v", results)
	}
	const golden = "\x01\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
		"\x01t\x66\x03" + "\x00\x00\x00" + "\x04\x00\x00" + "\x0c\x02\x01\x00\x01R\x01r"
	if got := string(AppendTransaction(nil, &record)); got != golden {
		t.Fatalf("got %q", got)
	}
	if got, err := DecodeTransaction([]byte(golden)); err != nil || !cmp.Equal(got, record) {
		t.Errorf("got %+v, %v", got, err)
	}
	for n := range len(golden) {
		if _, err := DecodeTransaction([]byte(golden[:n])); errs.CodeOf(err) != errs.Corrupt {
			t.Errorf("the first %d bytes have the error %v", n, err)
		}
	}
}

func TestTransactionCommitCrossesNodes(t *testing.T) {
	want, lim := sampleTransaction(t), limits.Default()
	b := EncodeTransactionCommit(want)
	if got, err := DecodeTransactionCommit(b, &lim); err != nil || cmp.Diff(want, got) != "" {
		t.Errorf("%v\n%s", err, cmp.Diff(want, got))
	}
	for _, unknown := range []string{"\x30\x01", "\x22\x02\x48\x01"} { // in the commit, and in a guard
		if _, err := DecodeTransactionCommit(append(b, unknown...), &lim); errs.CodeOf(err) != errs.Unsupported {
			t.Errorf("the unknown field %q has the error %v", unknown, err)
		}
	}
	lim.CommitStreams = 2
	if _, err := DecodeTransactionCommit(b, &lim); errs.CodeOf(err) != errs.TooLarge {
		t.Errorf("too many streams have the error %v", err)
	}
}

func FuzzTransaction(f *testing.F) {
	c, lim := sampleTransaction(f), limits.Default()
	record, _ := c.Record(0, func(int) uint64 { return 0 })
	f.Add(EncodeTransactionCommit(c))
	f.Add(AppendTransaction(nil, &record))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := DecodeTransactionCommit(b, &lim); err == nil {
			record, _ := c.Record(0, func(int) uint64 { return 0 })
			if _, err := DecodeTransaction(AppendTransaction(nil, &record)); err != nil {
				t.Errorf("an accepted commit cannot be read back: %v", err)
			}
		}
		_, _ = DecodeTransaction(b) // must not panic
	})
}
