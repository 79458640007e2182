package stalls

import (
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/test/testkit"
)

// A probe does not repeat a rejected login, so it does not notice that the server is gone, until the secret changes.
func TestRejectedLoginsAreNotRepeated(t *testing.T) {
	testkit.Long(t, "starts database servers")
	all := newShared(t)
	var rows sync.WaitGroup
	for name, start := range map[string]func(*site, *shared){
		"postgres source": startPostgresSource, "mysql source": startMySQLSource,
		"postgres sink": startPostgresSink, "mysql sink": startMySQLSink,
	} {
		rows.Go(func() {
			t.Run(name, func(t *testing.T) {
				s := newSite(t, 1, 2*time.Second)
				start(s, all)
				s.checkRejectedLogin()
			})
		})
	}
	rows.Wait()
}

func (s *site) checkRejectedLogin() {
	cause := func() string {
		all := s.problems()
		if i := slices.IndexFunc(all, func(p client.Problem) bool { return p.Code == string(health.ResourceUnusable) }); i >= 0 {
			return all[i].Cause
		}
		return ""
	}
	secret, err := os.ReadFile(filepath.Join(s.secrets, "key"))
	s.must(err)
	wrong, err := url.Parse(string(secret))
	s.must(err)
	wrong.User = url.UserPassword("nobody", secretValue)
	earliestRetry := time.Now().Add(9 * s.threshold)
	s.setSecret(wrong.String())
	s.Await("the login is rejected", func() bool { return cause() != "" })
	rejection := cause()
	reopen := serverRefuses(s)
	since := time.Now()
	s.Await("several probes have run", func() bool { return cause() != rejection || time.Since(since) > 2*s.threshold })
	if got := cause(); got != rejection && time.Now().Before(earliestRetry) {
		s.t.Errorf("%q was followed by %q", rejection, got)
	}
	reopen()
	s.setSecret(string(secret))
	s.Await("the login succeeds", func() bool { return cause() == "" })
}
