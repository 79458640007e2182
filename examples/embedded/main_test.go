package main

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/gestatest"
)

// Each run continues from the counts of the previous one.
func TestRuns(t *testing.T) {
	data := t.TempDir()
	for _, want := range []string{"tea: 1\nmilk: 1\ntea: 2\n", "tea: 3\nmilk: 2\ntea: 4\n"} {
		var out strings.Builder
		if err := run(t.Context(), data, []string{"tea", "milk", "tea"}, &out); err != nil || out.String() != want {
			t.Fatalf("%q %v", out.String(), err)
		}
	}
}

// The entity can also be tested with a gestatest node.
func TestVote(t *testing.T) {
	n := gestatest.Open(t)
	db, err := n.Start(t.Context(), client.Service{Name: "poll", Kinds: []client.Kind{poll}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := poll.Send(t.Context(), db, "tea", Vote{}, ""); client.CodeOf(err) != client.CodeRejected {
		t.Errorf("a vote without a name: %v", err)
	}
}
