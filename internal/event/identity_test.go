package event

import (
	"slices"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// TestReordered permutes the streams of a command. The reordered commit must have the digest of a commit built in that
// order, even if its event IDs are derived from the command ID.
func TestReordered(t *testing.T) {
	stream := func(key string, events ...*gestav1.Event) *gestav1.StreamAppend {
		return &gestav1.StreamAppend{Topic: "t", Key: key, Events: events}
	}
	placed := func(id string) *gestav1.Event { return &gestav1.Event{Id: id, Type: "Placed", Data: []byte(id)} }
	streams := []*gestav1.StreamAppend{stream("a", placed(""), placed("2")), stream("b", placed("")), stream("c", placed(""), placed(""))}
	commit := func(command string, order ...int) *Commit {
		m := &gestav1.AppendRequest{CommandId: command}
		for _, i := range order {
			m.Streams = append(m.Streams, streams[i])
		}
		c, err := FromProto(m, testLimits(), func() string { return "drawn" })
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	first := commit("transfer", 0, 1, 2)
	for _, order := range [][]int{{0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		again := commit("transfer", order...)
		back := make([]int, len(order))
		for i, place := range order {
			back[place] = i
		}
		if again.Digest() == first.Digest() || again.Reordered(back).Digest() != first.Digest() {
			t.Errorf("%v: the digest differs from that of the first", order)
		}
		if c := again.Reordered(back); !slices.Equal(c.Streams[2].Events[1].Type, []byte("Placed")) || string(c.Streams[0].Events[1].ID) != "2" {
			t.Errorf("%v: %s", order, c.Streams[2].Events[1].Type)
		}
	}
	if commit("other", 1, 0, 2).Reordered([]int{1, 0, 2}).Digest() == first.Digest() {
		t.Error("another command is the same")
	}
}

// TestSourceIsPartOfIdentity checks that two producers can use the same ID.
func TestSourceIsPartOfIdentity(t *testing.T) {
	for _, n := range []int{2, maxPairwise + 2} { // covers both pairwise comparison and the hash table
		var events []*gestav1.Event
		for i := range n {
			events = append(events, &gestav1.Event{Id: "1", Type: "T", Source: string(rune('a' + i))})
		}
		if _, err := FromProto(request("t", "k", events...), testLimits(), nil); err != nil {
			t.Error(err)
		}
		events[n-1].Source = "a"
		if _, err := FromProto(request("t", "k", events...), testLimits(), nil); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("two events of one source with the same id: %v", err)
		}
	}
}

// TestWhitespaceIsNotContent checks that multi-line JSON equals its single-line export.
func TestWhitespaceIsNotContent(t *testing.T) {
	of := func(contentType, data, trace string) []byte {
		e := &gestav1.Event{Id: "1", Type: "T", ContentType: contentType, Data: []byte(data), Metadata: map[string]string{"a": "b"}}
		c, err := traced(t, request("t", "k", e), testLimits(), trace)
		if err != nil {
			t.Fatal(err)
		}
		return c.Streams[0].Events[0].Bytes
	}
	const lines = "\ufeff{\r\n \"total\": 12\r\n}\r\n"
	for _, c := range []struct {
		a, b [2]string
		same bool
	}{
		{[2]string{"application/json", lines}, [2]string{"application/json", `{"total":12}`}, true},
		{[2]string{"", lines}, [2]string{"", `{"total":12}`}, true},
		{[2]string{"", lines}, [2]string{"application/json", `{"total":12}`}, false},
		{[2]string{"application/json", lines}, [2]string{"application/json", `{"total":13}`}, false},
		{[2]string{"text/plain", "1 "}, [2]string{"text/plain", "1"}, false},
		{[2]string{"", "hello"}, [2]string{"text/plain", "hello"}, true},
		{[2]string{"", "hello"}, [2]string{"text/html", "hello"}, false},
		{[2]string{"", "1"}, [2]string{"text/plain", "1"}, false},
	} {
		if a, b := of(c.a[0], c.a[1], someTrace), of(c.b[0], c.b[1], otherTrace); SameContent(a, b) != c.same || SameContent(b, a) != c.same {
			t.Errorf("%q and %q: %v", c.a, c.b, !c.same)
		}
	}
}

// TestAttributeTypesAreNotContent checks that an event stored without attribute types is recognized as a duplicate
// of one that has them.
func TestAttributeTypesAreNotContent(t *testing.T) {
	of := func(metadata map[string]string, trace string) *Commit {
		c, err := traced(t, request("t", "k", &gestav1.Event{Id: "1", Type: "T", Data: []byte("1"), Metadata: metadata}), testLimits(), trace)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	before := of(map[string]string{"n": "5"}, someTrace)
	after := of(map[string]string{"n": "5", "attribute_types": "n"}, otherTrace)
	other := of(map[string]string{"n": "6", "attribute_types": "n"}, otherTrace)
	a, b, c := before.Streams[0].Events[0].Bytes, after.Streams[0].Events[0].Bytes, other.Streams[0].Events[0].Bytes
	if !SameContent(a, b) || !SameContent(b, a) || before.Digest() != after.Digest() || after.Streams[0].Events[0].Traceparent() != otherTrace {
		t.Error("the types of attributes are taken for content")
	}
	if SameContent(b, c) || after.Digest() == other.Digest() {
		t.Error("another value is the same content")
	}
}
