package node

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// maxLabeledSources limits how many sources, in name order, get their own label value.
const maxLabeledSources = 200

var bySource = []string{"source"}

// sourceDocs lists the source metrics in the order of sourceSum.values, followed by the state gauge.
var sourceDocs = []metricDoc{
	{Name: "gesta_source_lag_seconds", Labels: bySource,
		Help: "Replication lag: the time between the upstream commit of the latest change and its commit in Gesta. While the source is failing, it is the time since the source last made progress. Absent if it is unknown."},
	{Name: "gesta_source_lag_bytes", Labels: bySource,
		Help: "Replication lag in bytes of the upstream log. Absent if it is unknown."},
	{Name: "gesta_source_held_bytes", Labels: bySource,
		Help: "Bytes of log that the upstream retains for this source. The upstream disk must have room for them. Absent if it is unknown."},
	{Name: "gesta_source_events_total", Kind: "counter", Labels: bySource,
		Help: "Events ingested since the source started on this node."},
	{Name: "gesta_source_refused_total", Kind: "counter", Labels: bySource,
		Help: "Upstream changes that could not be converted to events. Each is recorded as an event of type gesta.refused."},
	{Name: "gesta_source_state", Labels: []string{"source", "state"},
		Help: "Number of the source's workers in each state: running, starting, retrying, stopped or paused. A source has one worker for each shard that it writes to."},
}

var sourceStates = []string{source.Running, source.Starting, source.Retrying, source.Stopped, source.Paused}

// sourceSum aggregates the status of a source over the shards that this node leads.
type sourceSum struct {
	name   string
	values [5]float64
	states map[string]int
	// lagUnknown is set if the lag of a shard is unknown. The lags in values are then lower bounds.
	lagUnknown bool
}

// sourceLagMetrics is the number of leading sourceDocs that are measured upstream. An unknown value is never 0.
const sourceLagMetrics = 3

func (s *sourceSum) add(part *gestav1.SourceStatus) {
	s.states[part.GetState()]++
	s.lagUnknown = s.lagUnknown || part.GetLagUnknown()
	s.values[0] = max(s.values[0], part.GetLagSeconds())
	for i, v := range []uint64{part.GetLagBytes(), part.GetHeldBytes(), part.GetEvents(), part.GetRefused()} {
		s.values[i+1] += float64(v)
	}
}

// sumSources aggregates per-shard statuses by source. parts must be sorted by source name. The first element of the
// result covers all sources beyond maxLabeledSources.
func sumSources(parts []*gestav1.SourceStatus) []*sourceSum {
	all := []*sourceSum{{name: runner.OtherSubscriptions, states: map[string]int{}}}
	for _, part := range parts {
		sum := all[len(all)-1]
		switch {
		case sum.name == part.GetSource():
		case len(all) > maxLabeledSources:
			sum = all[0]
		default:
			sum = &sourceSum{name: part.GetSource(), states: map[string]int{}}
			all = append(all, sum)
		}
		sum.add(part)
	}
	return all
}

func (m *metrics) sourceMetrics(status func(name string) []*gestav1.SourceStatus) {
	m.group(sourceDocs, func(emit func(int, float64, ...string)) {
		for _, s := range sumSources(status("")) {
			for i, v := range s.values {
				if i >= sourceLagMetrics || !s.lagUnknown || v > 0 {
					emit(i, v, s.name)
				}
			}
			for _, state := range sourceStates {
				emit(len(sourceDocs)-1, float64(s.states[state]), s.name, state)
			}
		}
	})
}
