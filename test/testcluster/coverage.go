package testcluster

import (
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Coverage is what the sources of a shard have recorded.
type Coverage struct {
	coverage.Index
	heartbeats map[string]coverage.Heartbeat
}

// Coverage reads the spans and heartbeats of a shard that the node leads.
func (n *Node) Coverage(shard uint32) *Coverage {
	n.t.Helper()
	check := func(err error) {
		if err != nil {
			n.t.Fatalf("cannot read the coverage of shard %d: %v", shard, err)
		}
	}
	log := n.Host().Local(shard)
	c := &Coverage{heartbeats: map[string]coverage.Heartbeat{}}
	sources, _, _ := n.Host().Meta().Resources(resource.KindSource)
	for i := range sources {
		heartbeat, err := source.LoadHeartbeat(n.t.Context(), log, sources[i].ID)
		check(err)
		c.heartbeats[sources[i].ID] = heartbeat
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Tables), KeyPrefix: []byte(coverage.SpansPrefix)}
	for recorded, err := range logscan.Events(n.t.Context(), log.Read, spec) {
		check(err)
		e, err := recorded.Decode()
		check(err)
		check(c.Add(e.Key, e.Data))
	}
	return c
}

// Reason returns why a captured topic is not covered at a time, or "".
func (c *Coverage) Reason(topic string, at time.Time) coverage.Reason {
	if u := c.CheckCapture(topic, c.heartbeats, coverage.Point{Time: at}); u != nil {
		return u.Reason
	}
	return ""
}
