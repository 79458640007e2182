//go:build unix

package doctest

import (
	"net/url"
	"strings"

	"github.com/gesta-db/gesta/test/servers"
)

// documentedDatabase is the PostgreSQL address that pages use.
const documentedDatabase = "localhost:5432"

// startDatabase starts a PostgreSQL server if the page uses one.
func (s *session) startDatabase(steps []step) {
	s.t.Helper()
	for _, st := range steps {
		if !strings.Contains(st.command+st.content, documentedDatabase) {
			continue
		}
		p, err := servers.StartPostgres("wal_level=logical")
		servers.Require(s.t, err)
		s.t.Cleanup(p.Stop)
		at, err := url.Parse(p.URL)
		if err != nil {
			s.t.Fatal(err)
		}
		s.database = at.Host
		return
	}
}
