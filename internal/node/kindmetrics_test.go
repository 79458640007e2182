package node

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Only kinds that have a handler get their own label value, up to a limit.
func TestMetricsAreLabeledByKind(t *testing.T) {
	m := newMetrics()
	l := m.entityListener()
	l.Executed("made-up", 0, false, errs.New(errs.Unavailable, "no handler is attached"))
	l.Executed("account", 0, false, nil)
	l.Executed("account", 0, false, errs.New(errs.Busy, "full"))
	l.Faulted("account", "failure")
	l.Breaker("account", true)
	l.Breaker("account", true)
	l.Breaker("account", false)
	for range 2 {
		for i := range maxLabeledKinds {
			l.Executed(fmt.Sprint("kind", i), 0, false, nil)
		}
	}
	page := httptest.NewRecorder()
	m.handler().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{
		`gesta_commands_total{code="unavailable",kind="(other)"} 1`,
		`gesta_commands_total{code="ok",kind="account"} 1`,
		`gesta_commands_total{code="busy",kind="account"} 1`,
		`gesta_handler_faults_total{kind="account",what="failure"} 1`,
		`gesta_handler_breakers_opened_total{kind="account"} 2`,
		`gesta_handler_breakers_open{kind="account"} 1`,
		`gesta_commands_total{code="ok",kind="(other)"} 2`, // the kind beyond the limit, twice
	} {
		if !strings.Contains(page.Body.String(), want+"\n") {
			t.Errorf("missing %s", want)
		}
	}
	if n := strings.Count(page.Body.String(), "\ngesta_handler_breakers_open{"); n != maxLabeledKinds+1 {
		t.Errorf("%d kinds have a label", n)
	}
}
