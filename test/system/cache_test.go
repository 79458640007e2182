package system

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The few rows of a scenario must outgrow the cache, or none would test its evictions.
func TestPageCacheEvicts(t *testing.T) {
	onOneNode(t, func(t *testing.T, s *system) {
		s.take(step{"register", "ann", "a@example.com"})
		paths, err := filepath.Glob(filepath.Join(s.cluster.Running()[0].Config.Data, "views", "*.db"))
		s.must(err)
		conn, err := sqlite.OpenReadOnly(paths[0])
		s.must(err)
		defer conn.Close()
		// Only a random part of the misses evicts.
		for i := 0; conn.Pages().Evictions() == 0; i++ {
			if i == 60 {
				t.Fatal("the cache has evicted nothing")
			}
			s.take(step{"post", "ann", fmt.Sprint("r-", i)})
		}
	})
}
