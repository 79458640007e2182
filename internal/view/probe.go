package view

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// Stale and running live queries contact no leader, so they cannot tell a quiet log from one that does not reach this node.
// The node finds that out for all of them.

const (
	probeInterval = 5 * time.Second
	// probeRetryInterval is the pause after a leader could not be reached.
	probeRetryInterval = 100 * time.Millisecond
)

// prober checks the leaders and the progress of the tables.
type prober struct {
	feed      *feed.Feed
	tables    *tables.Set
	refresher *refresher

	findings findings // guarded by the set's lock, because live queries wait for new ones
}

// findings holds the results of the probes.
type findings struct {
	count uint64 // the probes so far
	// leaderless has the time since which each shard's leader has been unreachable.
	leaderless map[uint32]time.Time
	// pending has the built tables that had work to do at the last probe.
	pending map[tableShard]pendingWork
}

// pendingWork is the state in which probes have found a table.
type pendingWork struct {
	cursor  tables.Cursor
	changes uint64
	since   time.Time
	frozen  bool // the state has lasted for probeInterval
}

// run probes until ctx is done.
func (p *prober) run(ctx context.Context) {
	for {
		p.refresher.request()
		began := time.Now()
		ends, failed := p.probeShards(ctx)
		p.tables.Publish(func() { p.recordFindings(began, ends, failed) })
		pause := probeInterval
		if len(failed) > 0 {
			pause = probeRetryInterval
		}
		if retry.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// probeShards returns the end of each shard of the tables, or lists the shard as failed.
func (p *prober) probeShards(ctx context.Context) (ends map[uint32]feed.Mark, failed []uint32) {
	shards := map[uint32]bool{}
	p.tables.Inspect(func() {
		for _, t := range p.tables.All() {
			for shard := range t.Lanes {
				shards[shard] = true
			}
		}
	})
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	ends = map[uint32]feed.Mark{}
	var mu sync.Mutex
	var probes sync.WaitGroup
	for shard := range shards {
		probes.Go(func() {
			end, err := p.feed.End(ctx, shard, false)
			for err != nil && retry.Sleep(ctx, probeRetryInterval) == nil {
				end, err = p.feed.End(ctx, shard, false)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = append(failed, shard)
			} else {
				ends[shard] = end
			}
		})
	}
	probes.Wait()
	return ends, failed
}

// recordFindings replaces the findings with those of a probe. The caller holds the write lock.
func (p *prober) recordFindings(began time.Time, ends map[uint32]feed.Mark, failed []uint32) {
	last := p.findings
	p.findings = findings{count: last.count + 1, leaderless: map[uint32]time.Time{}, pending: map[tableShard]pendingWork{}}
	for _, shard := range failed {
		since, known := last.leaderless[shard]
		if !known {
			since = began
		}
		p.findings.leaderless[shard] = since
	}
	for _, t := range p.tables.All() {
		for shard := range t.Lanes {
			c, end := t.CursorIn(shard), ends[shard]
			hasWork := c.Dirty || c.Offset < end.Offset || c.Removal < end.Removal
			if !c.Built || !hasWork {
				continue
			}
			work, known := last.pending[tableShard{t, shard}]
			if !known || !work.describes(t, shard) {
				work = pendingWork{cursor: c, changes: t.ChangeCount(), since: time.Now()}
			}
			work.frozen = time.Since(work.since) >= probeInterval
			p.findings.pending[tableShard{t, shard}] = work
		}
	}
}

// describes reports whether the table is still in that state.
func (w *pendingWork) describes(t *tables.Table, shard uint32) bool {
	return w.cursor == t.CursorIn(shard) && w.changes == t.ChangeCount()
}

// isFrozen reports whether a table has had work, but made no progress, for probeInterval. The caller holds the read lock.
func (p *prober) isFrozen(t *tables.Table) bool {
	for shard := range t.Lanes {
		if work := p.findings.pending[tableShard{t, shard}]; work.frozen && work.describes(t, shard) {
			return true
		}
	}
	return false
}

// leaderlessShard returns a shard of the table whose leader is unreachable, or the zero time. The caller holds the read lock.
func (p *prober) leaderlessShard(t *tables.Table) (shard uint32, since time.Time) {
	for _, shard := range t.Def.Topic.Shards {
		if since, found := p.findings.leaderless[shard]; found {
			return shard, since
		}
	}
	return 0, time.Time{}
}
