package source

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

func TestOversizedEventIsShrunkBeforeItIsRefused(t *testing.T) {
	lim := limits.Default()
	sized := func(key string, bytes int) Event {
		return Event{Topic: "orders", Key: key, Type: "T", ContentType: "application/octet-stream", Data: make([]byte, bytes),
			Shrink: func(data []byte) []byte { return data[:len(data)/2] }}
	}
	w := &Write{Patch: []byte("{}"), Events: []Event{sized("small", 100), sized("large", lim.EventBytes+2), sized("huge", 3*lim.EventBytes)}}
	c, err := newCommitBuilder("k", "shop", "shop", &lim, "me").build(w)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []int{100, lim.EventBytes/2 + 1} {
		if e := c.Streams[i+1].Events[0]; string(e.Type) != "T" || len(e.Bytes) < want || len(e.Bytes) > want+200 {
			t.Errorf("event %d has type %s and %d bytes, want a payload of %d bytes", i, e.Type, len(e.Bytes), want)
		}
	}
	if e := c.Streams[3].Events[0]; string(e.Type) != tabledef.ChangeRefused {
		t.Errorf("the huge event has type %s", e.Type)
	}
}
