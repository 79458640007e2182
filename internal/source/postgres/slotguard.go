package postgres

import (
	"slices"
	"time"
)

const (
	// slotGrace is how long a slot is reported as at risk before it can be dropped. It is also the period over which the
	// trend of its backlog is measured.
	slotGrace = 5 * time.Minute
	// maxSampleGap is the longest time between two samples that still counts as one observation. A source that cannot
	// open its feed takes a sample every minute.
	maxSampleGap = 3 * time.Minute
	// maxPartInterval is the longest time between two commits of a transaction that still counts as being read.
	maxPartInterval = time.Minute
)

// slotGuard decides when a replication slot is dropped to protect the database. That loses changes, so the slot must
// exceed a limit, must have been at risk for slotGrace, and must have its largest backlog of that period. A new guard has
// no samples, so the period starts again when a source is resumed, restarted or moved to another node. It also does after
// an outage or a restart of the database.
type slotGuard struct {
	last    slotSample
	history []slotSample // the samples of the last slotGrace and the one before them, oldest first
}

// slotSample is one measurement of a slot.
type slotSample struct {
	at          time.Time
	serverStart string
	confirmed   LSN
	backlog     uint64 // unconfirmed bytes of WAL
	// atRisk is set if the source's backlog takes the slot above half of a limit, and exceeded if above the limit.
	atRisk, exceeded bool
	// ingestedAt is when the source last committed events that will advance the slot.
	ingestedAt time.Time
}

// observe records a sample, and reports whether the slot must be dropped.
func (g *slotGuard) observe(s slotSample) (drop bool) {
	last := g.last
	g.last = s
	interrupted := s.serverStart != last.serverStart || s.at.Sub(last.at) > maxSampleGap
	if interrupted || !s.atRisk {
		g.history = nil
	}
	// The slot advances only at the end of a transaction, so the backlog is unknown while a large one is being read.
	inTransaction := s.confirmed == last.confirmed && s.at.Sub(s.ingestedAt) < maxPartInterval
	if inTransaction || !s.atRisk {
		return false
	}
	g.history = append(g.history, s)
	for len(g.history) > 1 && s.at.Sub(g.history[1].at) >= slotGrace {
		g.history = g.history[1:]
	}
	shrinking := slices.ContainsFunc(g.history, func(earlier slotSample) bool { return earlier.backlog > s.backlog })
	return s.exceeded && !shrinking && s.at.Sub(g.history[0].at) >= slotGrace
}
