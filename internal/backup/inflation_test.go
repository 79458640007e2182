package backup

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/event"
)

func TestInflationAdvice(t *testing.T) {
	for name, c := range map[string]struct {
		erasures   uint64 // of five rewrites
		bytes      int64
		eraseEvery time.Duration
		want       bool
	}{
		"five erasures":  {5, 8 << 20, 0, true},
		"a short period": {5, 8 << 20, time.Minute, true},
		"a long period":  {5, 8 << 20, 24 * time.Hour, false},
		"a small log":    {5, 8 << 10, 0, false},
		"compaction":     {2, 8 << 20, 0, false},
	} {
		chain := &repository.Chain{}
		catalog := &repository.Catalog{Chains: []*repository.Chain{chain}}
		for generation := range uint64(6) {
			object := repository.Object{Parts: []repository.Part{{Size: c.bytes}}}
			chain.Segments = append(chain.Segments, repository.Segment{Generation: generation, Object: object})
		}
		for i := range c.erasures {
			catalog.Erasures = append(catalog.Erasures, repository.Erasure{Erasure: event.Erasure{Removal: i + 1}})
		}
		if cause := describeInflation(catalog, c.eraseEvery); (cause != "") != c.want {
			t.Errorf("%s: got %q, want advice: %t", name, cause, c.want)
		}
	}
}
