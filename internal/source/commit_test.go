package source

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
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
		if all := b.replaceInvalid(&Write{Events: []Event{e}}); all[0].Type != tabledef.ChangeRefused || !strings.Contains(string(all[0].Data), name) {
			t.Errorf("%s: %s %s", name, all[0].Type, all[0].Data)
		}
	}
}

// Key updates have the IDs that release 0.5 generates, and each stream has one link to the other.
func TestKeyUpdateIsRecordedOutsideItsEvents(t *testing.T) {
	lim := limits.Default()
	b := newCommitBuilder("k", "shop", "shop", &lim, "me")
	b.ids = 33
	c, err := b.build(&Write{Patch: []byte("{}"), Events: []Event{
		{Topic: "t", Key: "former", Type: "RowDeleted"},
		{Topic: "t", Key: "current", Type: "RowInserted", FormerKey: new("former")},
		{Topic: "t", Key: "current", Type: "RowDeleted"},
		{Topic: "t", Key: "former", Type: "RowInserted", FormerKey: new("current")},
		{Topic: "t", Key: "other", Type: "RowInserted"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	var ids, links []string
	for _, s := range c.Streams[1:] {
		for _, e := range s.Events {
			if string(s.Topic) != event.KeyLinks {
				ids = append(ids, string(e.ID))
				continue
			}
			for _, key := range []string{"former", "current", "other"} {
				if bytes.Contains(slices.Concat(s.Key, e.Bytes), []byte(key)) {
					t.Errorf("the link %s contains the key %s, want no key", s.Key, key)
				}
				if strings.HasPrefix(string(s.Key), event.KeyLinkPrefix("t", key)) {
					_, _, data := eventwire.ViewPayload(e.Bytes)
					other, _ := event.ParseKeyLink("t", key, data)
					links = append(links, key+" to "+other)
				}
			}
		}
	}
	if want := []string{"me-y", "me-11", "me-z", "me-10", "me-12"}; !slices.Equal(ids, want) {
		t.Errorf("got the IDs %q, want %q", ids, want)
	}
	if want := []string{"former to current", "current to former"}; !slices.Equal(links, want) {
		t.Errorf("got the links %q, want %q", links, want)
	}
}
