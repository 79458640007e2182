package source

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Every invalid event must have a valid placeholder, or the source would stall forever.
func TestRefusedEventPlaceholder(t *testing.T) {
	for name, e := range map[string]Event{
		"time":   {Type: "T", ID: "1", Time: time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)},
		"source": {Type: "T", ID: "1", Source: strings.Repeat("s", 100_000)},
		"id":     {Type: "T", ID: strings.Repeat("i", 100_000)},
		"key":    {Type: "T", ID: "1", Key: strings.Repeat("k", 100_000)},
		"type":   {ID: "1"},
	} {
		lim := limits.Default()
		b := newCommitBuilder("k", "shop", "shop", &lim, "me")
		b.verbatim = true // IDs and sources are copied to the placeholder
		e.Topic = "orders"
		if _, err := b.build(&Write{Patch: []byte("{}"), Events: []Event{e}}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if all := b.replaceInvalid(&Write{Events: []Event{e}}); all[0].Type != TypeRefused || !strings.Contains(string(all[0].Data), name) {
			t.Errorf("%s: %s %s", name, all[0].Type, all[0].Data)
		}
	}
}

func TestIDsLinkOnlyKeyUpdates(t *testing.T) {
	lim := limits.Default()
	b := newCommitBuilder("k", "shop", "shop", &lim, "me")
	for i := range 100 {
		want := i%3 > 0
		c, err := b.eventCommit([]Event{
			{Topic: "t", Key: "old", Type: "RowDeleted", UpdatesKey: want},
			{Topic: "t", Key: "new", Type: "RowInserted", UpdatesKey: want},
		}, false)
		if err != nil {
			t.Fatal(err)
		}
		ids := []string{string(c.Streams[0].Events[0].ID), string(c.Streams[1].Events[0].ID)}
		for n, id := range ids {
			if other, ok := tabledef.OtherKeyUpdateID(id, n == 1); ok != want || ok && other != ids[1-n] {
				t.Errorf("%s is linked to %q; want a link to %s: %t", id, other, ids[1-n], want)
			}
		}
	}
}
