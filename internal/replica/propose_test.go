package replica

import (
	"bytes"
	"testing"

	"github.com/gesta-db/gesta/internal/seglog"
)

// TestProposeCopiesData guards the shards' reuse of proposal buffers against a Raft version that no longer copies them.
func TestProposeCopiesData(t *testing.T) {
	a, b := newMember(t, 1, 1, 2), newMember(t, 2, 1, 2)
	a.elect(a, b)
	data := seglog.AppendRecord(nil, 1, a.r.Next(), 1, []byte("entry"))
	want := bytes.Clone(data)
	if _, _, err := a.r.Propose(data); err != nil {
		t.Fatal(err)
	}
	clear(data)
	var sent []byte
	for _, m := range a.ready() {
		for _, e := range m.GetEntries() {
			sent = append(sent, e.GetData()...)
		}
	}
	if !bytes.Equal(sent, want) {
		t.Errorf("the leader sent %q, want %q", sent, want)
	}
}
