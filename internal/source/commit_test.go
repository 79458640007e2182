package source

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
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
