package event

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

func importedStream(first uint64, events []string, states ...*gestav1.CarriedState) *gestav1.StreamAppend {
	s := &gestav1.StreamAppend{Topic: "bank", Key: "a", FirstRevision: first, States: states}
	for _, typ := range events {
		s.Events = append(s.Events, &gestav1.Event{Type: typ})
	}
	return s
}

func sumSnapshot(data string) *gestav1.CarriedState {
	return &gestav1.CarriedState{Type: "Sum", Version: 2, ContentType: "text/plain", Data: []byte(data)}
}

func decodeAppends(t *testing.T, streams ...*gestav1.StreamAppend) (*Commit, error) {
	t.Helper()
	b, err := proto.Marshal(&gestav1.AppendRequest{Streams: streams})
	if err != nil {
		t.Fatal(err)
	}
	lim := limits.Default()
	lim.StateBytes, lim.CommitBytes = 100, 1000
	c, err := DecodeAppendRequest(b, &lim, counter())
	clear(b) // the commit must not alias b
	return c, err
}

// TestHistoryIsAccepted decodes appends of imported histories, with first revisions and snapshots.
func TestHistoryIsAccepted(t *testing.T) {
	c, err := decodeAppends(t, importedStream(57, []string{"A", "B", "C"}, sumSnapshot("1"), sumSnapshot("2"), sumSnapshot("3")))
	if err != nil {
		t.Fatal(err)
	}
	state := func(data string) State {
		return State{Version: 2, Payload: Payload{Type: "Sum", ContentType: "text/plain", Data: []byte(data)}}
	}
	last := state("3")
	if s := c.Streams[0]; s.FirstRevision != 57 || s.Expect != (Expect{Kind: None}) || !c.ImportsHistory() {
		t.Fatalf("%+v", s)
	}
	if d := cmp.Diff([]any{&last, []State{state("1"), state("2")}}, []any{c.Streams[0].State, c.Streams[0].EarlierStates}); d != "" {
		t.Fatal(d)
	}
	if c, err = decodeAppends(t, importedStream(0, []string{"A", "B"}, sumSnapshot("2"))); err != nil || c.ImportsHistory() || string(c.Streams[0].State.Data) != "2" || c.Streams[0].EarlierStates != nil {
		t.Fatalf("one state is that after the last event: %+v, %v", c, err)
	}
	if c, err = decodeAppends(t, importedStream(1, []string{"A"})); err != nil || c.ImportsHistory() || c.Streams[0].Expect != (Expect{Kind: None}) {
		t.Fatalf("a stream that begins at 1 is any new stream: %+v, %v", c, err)
	}
	if c, err = decodeAppends(t, importedStream(0, []string{"A", Tombstone}, sumSnapshot("1"), &gestav1.CarriedState{})); err != nil || c.Streams[0].State.Type != Tombstone || len(c.Streams[0].EarlierStates) != 1 {
		t.Fatalf("a deletion leads to no state: %+v, %v", c, err)
	}
}

// TestHistoryIsRejected checks that the error for an invalid imported history names the field.
func TestHistoryIsRejected(t *testing.T) {
	history := importedStream(57, []string{"A"})
	history.Expectation = &gestav1.Expectation{Rule: &gestav1.Expectation_Revision{Revision: 56}}
	second := importedStream(0, []string{"A"}, sumSnapshot("1"))
	second.Key = "b"
	for name, q := range map[string]struct {
		streams []*gestav1.StreamAppend
		code    errs.Code
		field   string
	}{
		"too high":          {[]*gestav1.StreamAppend{importedStream(MaxFirstRevision+1, []string{"A"})}, errs.Invalid, "streams[0].first_revision"},
		"with events":       {[]*gestav1.StreamAppend{history}, errs.Invalid, "streams[0].expectation"},
		"too few states":    {[]*gestav1.StreamAppend{importedStream(0, []string{"A", "B", "C"}, sumSnapshot("1"), sumSnapshot("2"))}, errs.Invalid, "streams[0].states"},
		"too many states":   {[]*gestav1.StreamAppend{importedStream(0, []string{"A"}, sumSnapshot("1"), sumSnapshot("2"))}, errs.Invalid, "streams[0].states"},
		"another stream's":  {[]*gestav1.StreamAppend{importedStream(0, []string{"A"}), second}, errs.Invalid, "streams[1].states"},
		"a large state":     {[]*gestav1.StreamAppend{importedStream(0, []string{"A"}, sumSnapshot(strings.Repeat("x", 101)))}, errs.TooLarge, "streams[0].states[0]"},
		"after a deletion":  {[]*gestav1.StreamAppend{importedStream(0, []string{Tombstone}, sumSnapshot("1"))}, errs.Invalid, "streams[0].states[0]"},
		"the server's type": {[]*gestav1.StreamAppend{importedStream(0, []string{"A"}, &gestav1.CarriedState{Type: Tombstone})}, errs.Invalid, "streams[0].states[0]"},
		"an empty state":    {[]*gestav1.StreamAppend{importedStream(0, []string{"A"}, &gestav1.CarriedState{})}, errs.Invalid, "streams[0].states[0]"},
	} {
		_, err := decodeAppends(t, q.streams...)
		if errs.CodeOf(err) != q.code || errs.As(err).Details["field"] != q.field {
			t.Errorf("%s: %v, want %s about %s", name, err, q.code, q.field)
		}
	}
	many := importedStream(0, nil)
	for range 12 {
		many.Events, many.States = append(many.Events, &gestav1.Event{Type: "A"}), append(many.States, sumSnapshot(strings.Repeat("x", 90)))
	}
	if _, err := decodeAppends(t, many); errs.CodeOf(err) != errs.TooLarge || errs.As(err).Details["limit"] != "commit_bytes" {
		t.Errorf("states that are too large together: %v", err)
	}
}
