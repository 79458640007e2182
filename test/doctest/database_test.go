//go:build unix

package doctest

import (
	"net/url"
	"strings"

	"github.com/gesta-db/gesta/test/servers"
)

// usualDatabase is where pages have a PostgreSQL server.
const usualDatabase = "localhost:5432"

// startDatabase starts the server that a page uses, if any.
func (s *session) startDatabase(steps []step) {
	s.t.Helper()
	for _, st := range steps {
		if !strings.Contains(st.command+st.content, usualDatabase) {
			continue
		}
		p, err := servers.StartPostgres("wal_level=logical")
		servers.Need(s.t, err)
		s.t.Cleanup(p.Stop)
		at, err := url.Parse(p.URL)
		if err != nil {
			s.t.Fatal(err)
		}
		s.database = at.Host
		return
	}
}
