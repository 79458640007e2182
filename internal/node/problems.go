package node

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node/healthadmin"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// schemaViolationPeriod is how long a schema violation remains a problem.
const schemaViolationPeriod = time.Hour

// serveProblems registers the checks of the node and the cluster, and exposes the registry through the API and a metric.
func (n *Node) serveProblems() {
	for _, check := range []health.Check{
		n.nodeProblems, n.tokenProblems, n.schemaProblems, n.breakers.problems,
		func() []health.Problem { return n.disk.problems(n.ID()) },
		func() []health.Problem { return n.certificates.expiryProblems(n.ID()) },
		func() []health.Problem { return n.engine.host.Problems(n.health.Threshold()) },
	} {
		n.health.Register(check)
	}
	n.problems = healthadmin.NewServer(healthadmin.Options{
		Node: n.ID(), Registry: n.health, Others: n.engine.callMembers,
		IsAdmin: func(caller gateway.Caller) bool { return n.gateway.Sees(caller, authz.Admin, nil) },
	}, &n.engine.mux)
	gestav1.RegisterProblemsServer(n.gateway.Admin(), n.problems)
	n.metrics.problemGauge(func() []health.Problem { return n.problems.Local(context.Background()) })
}

// nodeProblems reports that the node is not ready, or that it rejects peers.
func (n *Node) nodeProblems() (problems []health.Problem) {
	if ready, checks := n.starting.Ready(); !ready {
		var reasons []string
		for _, c := range checks {
			if !c.OK {
				reasons = append(reasons, c.Reason)
			}
		}
		problems = append(problems, health.Problem{Code: health.NodeNotReady, Subject: n.ID(), Cause: "node " + n.ID() + " is not ready: " + strings.Join(reasons, "; ")})
	}
	if rejections := n.engine.peers.rejections(); len(rejections) > 0 {
		problems = append(problems, health.Problem{Code: health.PeerRejected, Subject: n.ID(), Transient: true, Cause: strings.Join(rejections, "; ")})
	}
	return problems
}

// tokenProblems reports the tokens that expire soon. Only the subject names the token, so that it can be withheld.
func (n *Node) tokenProblems() (problems []health.Problem) {
	now := n.health.Now()
	for _, t := range n.authorizer.Policy().Tokens {
		if t.Expires.IsZero() || t.Expired(now) {
			continue
		}
		if since := expiryWarningStart(cmp.Or(t.Rotated, t.Created), t.Expires); !now.Before(since) {
			problems = append(problems, health.Problem{Code: health.TokenExpiring, Subject: t.Name, Since: since, Cause: "a token expires at " + t.Expires.UTC().Format(time.RFC3339)})
		}
	}
	return problems
}

// schemaProblems reports the schemas that were violated recently.
func (n *Node) schemaProblems() (problems []health.Problem) {
	totals := map[[2]string]registry.ViolationCount{} // by schema and topic
	for _, v := range n.engine.schemas.ViolationCounts() {
		if key := [2]string{v.Schema, v.Topic}; time.Since(v.Time) <= schemaViolationPeriod {
			v.Written, v.Rejected = v.Written+totals[key].Written, v.Rejected+totals[key].Rejected
			totals[key] = v
		}
	}
	for _, v := range totals {
		problems = append(problems, health.Problem{
			Code: health.SchemaViolated, Subject: cmp.Or(v.Schema, noSchemaLabel),
			Cause: fmt.Sprintf("invalid events were appended to %s: %d written, %d rejected", v.Topic, v.Written, v.Rejected),
		})
	}
	return problems
}

// openBreakers counts the open circuit breakers of handler processes, by entity kind.
type openBreakers struct {
	mu   sync.Mutex
	open map[string]int
	// lastFault has the cause of each kind's last fault, marked by package sensitive. The log omits it.
	lastFault map[string]string
}

func (b *openBreakers) recordFault(kind, cause string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.lastFault == nil {
		b.lastFault = map[string]string{}
	}
	b.lastFault[kind] = cause
}

func (b *openBreakers) record(kind string, open bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case open && b.open == nil:
		b.open = map[string]int{kind: 1}
	case open:
		b.open[kind]++
	case b.open[kind] > 1:
		b.open[kind]--
	default:
		delete(b.open, kind)
	}
}

func (b *openBreakers) problems() (problems []health.Problem) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for kind := range b.open {
		cause := "a handler of " + kind + " failed repeatedly, and its circuit breaker rejects commands"
		if last := b.lastFault[kind]; last != "" {
			cause += "; last error: " + last
		}
		problems = append(problems, health.Problem{Code: health.HandlerFailing, Subject: kind, Cause: cause})
	}
	return problems
}

// missingCommands holds the commands in use that this node's handlers lack.
type missingCommands struct{ byKind sync.Map }

func (m *missingCommands) record(kind, commands string) {
	if commands == "" {
		m.byKind.Delete(kind)
	} else {
		m.byKind.Store(kind, commands)
	}
}

func (m *missingCommands) problems() (problems []health.Problem) {
	for kind, commands := range m.byKind.Range {
		cause := fmt.Sprintf("the attached builds of %s lack commands that pending timers or actions use: %s", kind, commands)
		problems = append(problems, health.Problem{Code: health.CommandsMissing, Subject: kind.(string), Cause: cause})
	}
	return problems
}

// problemGauge registers the metric from which the alerts derive.
func (m *metrics) problemGauge(read func() []health.Problem) {
	m.group([]metricDoc{{
		Name: "gesta_problems", Labels: []string{"code", "severity", "subject"},
		Help: "Problems that this node reports; the runbook describes each code. A code without problems has the value 0. The subject is empty for topics and tokens, whose names are not public.",
	}}, func(emit func(int, float64, ...string)) {
		counts, raised := map[[3]string]float64{}, map[health.Code]bool{}
		for _, p := range read() {
			if kind := p.Code.Definition().Kind; kind == "topic" || kind == "token" {
				p.Subject = ""
			}
			counts[[3]string{string(p.Code), string(p.Severity), p.Subject}]++
			raised[p.Code] = true
		}
		for labels, count := range counts {
			emit(0, count, labels[:]...)
		}
		for _, code := range health.Codes() {
			if !raised[code] {
				emit(0, 0, string(code), string(code.Definition().Severity), "")
			}
		}
	})
}
