package gesta_test

import (
	"testing"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/gestatest"
)

// byteLog is a state that JSON changes, because its text is not UTF-8.
type byteLog struct {
	Text   string
	Length int
}

// serveByteLog serves a kind whose command appends that many bytes. For other numbers, Decide modifies the state, and
// then rejects a negative one.
func serveByteLog(t *testing.T, n *gesta.Node) *client.Entity[*byteLog, int, int] {
	kind := &client.Entity[*byteLog, int, int]{
		Kind: "bytes", SnapshotEvery: 1, Commands: client.Commands[int]{"Add": 0}, Events: client.Events[int]{"Added": {0: 0}},
		Decide: func(s *byteLog, count int, _ *client.About) (d client.Decision[int], err error) {
			if count > 0 {
				d.Events = make([]int, count)
				return d, nil
			}
			s.Text += "trace"
			if count < 0 {
				err = client.Reject("negative", "the count is negative")
			}
			return d, err
		},
		Fold: func(s *byteLog, _ int) *byteLog {
			s.Text += "\xff"
			s.Length = len(s.Text)
			return s
		},
	}
	if err := n.Handle(t.Context(), client.Service{Name: "app", Kinds: []client.Kind{kind}}); err != nil {
		t.Fatal(err)
	}
	return kind
}

// Neither a returned state that has lost a value nor an aborted transaction affects a later state.
func TestStatesFollowFromEventsAlone(t *testing.T) {
	n := gestatest.Open(t)
	kind := serveByteLog(t, n)
	add := func(key string, count int) client.Command {
		command, _ := kind.Command(key, count)
		return command
	}
	for i, count := range []int{1, 0, -1, 1} {
		aborted := client.Transaction{Commands: []client.Command{add("a", count), add("b", -1)}}
		if _, err := n.Client().Transact(t.Context(), aborted); client.RejectionOf(err) == nil {
			t.Fatalf("got %v, want a rejection", err)
		}
		command := add("a", 1)
		command.ReturnState = true
		out, err := n.Client().Execute(t.Context(), command)
		if err != nil {
			t.Fatal(err)
		}
		if s, err := kind.ReadState(*out.State); err != nil || s.Length != i+1 {
			t.Fatalf("after %d events: got %+v, %v", i+1, s, err)
		}
	}
	for revision := 1; revision <= 3; revision++ {
		s, _, err := kind.State(t.Context(), n.Client(), "a", client.AtRevision(uint64(revision)))
		if err != nil || s.Length != revision {
			t.Errorf("at revision %d: got %+v, %v", revision, s, err)
		}
	}
}

func TestStrictAppliesToClientAndHandlers(t *testing.T) {
	n := gestatest.Open(t, func(o *gesta.Options) { o.Strict = true })
	command, _ := serveByteLog(t, n).Command("a", 1)
	command.ReturnState = true
	if _, err := n.Client().Execute(t.Context(), command); client.CodeOf(err) != client.CodeInternal {
		t.Errorf("the handler returned %v", err)
	}
	if _, err := n.Client().PayloadOf("\xff"); client.CodeOf(err) != client.CodeInvalid {
		t.Errorf("the client returned %v", err)
	}
}
