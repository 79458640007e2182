package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// idleInterval is the time between the checkpoints of an idle cluster.
	idleInterval = 5 * time.Minute
	// cursorInterval is the minimum time between uploads of the named cursors. An older cursor only repeats events.
	cursorInterval = time.Minute
	// checkTimeout is how long a new coordinator waits for a shard whose requests fail before it commits without that
	// shard. It outlasts the elections after a start.
	checkTimeout = time.Minute
	// maxRequested limits the segments, and the spans to repair, in one request.
	maxRequested = 256
	// maxUncovered limits the committed ends of a shard that wait for the recovery point to pass them.
	maxUncovered = 64
)

// Coordinator collects the shippers' reports and writes the checkpoints of one timeline. A round consists of Load, then
// Request and Accept for each of Chains, and then Commit. A report may also arrive in a later round, but a chain must
// have at most one request in flight. A Coordinator is not safe for concurrent use.
type Coordinator struct {
	Repository        *repository.Repository
	Timeline, Cluster string
	// Export is meta.Meta.Export.
	Export func(ctx context.Context, known uint64) (meta.ExportedState, error)
	Now    func() time.Time

	// catalog is the committed state, or nil if it must be loaded. ranges caches its restorable times.
	catalog *repository.Catalog
	ranges  []repository.Range
	// loaded is the time at which the catalog was loaded.
	loaded time.Time
	// diverged is the reason why the backup has stopped, or "".
	diverged string

	shards map[uint32]*shardProgress
	// next holds the uncommitted changes that belong to no shard.
	next repository.Checkpoint
	// state is the last state that was read. uploadedState and uploadedCursors identify what the catalog or next has.
	state           meta.ExportedState
	uploadedState   [sha256.Size]byte
	uploadedCursors []byte
	// stateCurrent is the last time at which the catalog's newest state was seen to be current, or zero.
	stateCurrent time.Time
}

// shardProgress is the coordinator's state for the current chain of a shard.
type shardProgress struct {
	// end includes the uploads below, which are not committed yet.
	end      repository.End
	chunks   []repository.Chunk
	segments []repository.Segment
	erasures []repository.Erasure
	// erasuresAfter is the offset up to which erasures have been reported.
	erasuresAfter uint64
	// owners and ownersAfter are the same for owners' requests.
	owners      []event.OwnerRequest
	ownersAfter uint64

	// These fields come from the last report. checked is set once a shipper has confirmed that it continues the chain.
	sealed          []SealedSegment
	checked, behind bool
	diverged        string
	failure         string
	// unavailable is set once a failure is recorded at least checkTimeout after Load. An earlier failure does not count,
	// because a later request may still be comparing the log.
	unavailable bool

	// wanted lists the segments to request, and pendingBytes is the size of all that the backup lacks. They are valid
	// unless stale is set.
	wanted       []uint64
	pendingBytes int64
	stale        bool

	// covered is the last offset before the recovery point, and uncovered holds the later committed ends.
	covered   uint64
	uncovered []repository.End
}

// Load reads the timeline's catalog, unless it is loaded. If create is set, it creates a missing timeline.
func (c *Coordinator) Load(ctx context.Context, create bool) error {
	if c.catalog != nil {
		return nil
	}
	catalog, loadErr := c.Repository.Load(ctx, c.Timeline)
	missing := errs.CodeOf(loadErr) == errs.NotFound && create
	if loadErr != nil && !missing {
		return loadErr
	}
	state, err := c.Export(ctx, 0)
	if err == nil && missing {
		if err = c.Repository.CreateTimeline(ctx, c.newTimeline(state.Shards)); err == nil {
			catalog, err = c.Repository.Load(ctx, c.Timeline)
		}
	}
	if err != nil {
		return err
	}
	c.shards, c.next, c.loaded = map[uint32]*shardProgress{}, repository.Checkpoint{}, c.Now()
	c.uploadedState, c.uploadedCursors, c.stateCurrent = [sha256.Size]byte{}, nil, time.Time{}
	if stored := newest(catalog.Metas); stored.Index > state.Index {
		c.diverged = fmt.Sprintf("the backup has the cluster metadata up to entry %d, but the cluster is at entry %d", stored.Index, state.Index)
	} else if stored.Index == state.Index {
		c.uploadedState = state.Digest
	}
	if newest(catalog.Cursors).Index == state.Index {
		c.uploadedCursors = state.Cursors
	}
	c.setCatalog(catalog)
	c.setState(state)
	return nil
}

// newTimeline describes the timeline of a cluster with the given shards.
func (c *Coordinator) newTimeline(shards []meta.Shard) repository.Timeline {
	t := repository.Timeline{ID: c.Timeline, Cluster: c.Cluster}
	if len(shards) == 0 {
		return t
	}
	forks := shards[0].Forks
	for _, fork := range forks {
		t.Histories = append(t.Histories, fork.History)
	}
	t.Histories = append(t.Histories, shards[0].History)
	t.Histories[0] = 0 // the metadata has the ID of the original history only after a fork
	if n := len(forks); n > 0 && forks[n-1].Forked != 0 {
		t.Forked = time.Unix(0, forks[n-1].Forked).UTC()
	}
	return t
}

// newest returns the last of a list of states, or the zero value.
func newest(all []repository.Meta) repository.Meta {
	if len(all) == 0 {
		return repository.Meta{}
	}
	return all[len(all)-1]
}

// Catalog returns the committed state, or nil if it is not loaded.
func (c *Coordinator) Catalog() *repository.Catalog { return c.catalog }

// Diverged returns the reason why this cluster cannot continue the timeline, or "".
func (c *Coordinator) Diverged() string { return c.diverged }

// setCatalog records a newly loaded or committed catalog.
func (c *Coordinator) setCatalog(catalog *repository.Catalog) {
	c.catalog, c.ranges = catalog, catalog.Ranges()
	for _, p := range c.shards {
		p.chunks, p.segments, p.erasures, p.stale = nil, nil, nil, true
		p.owners = nil
		p.updateCovered(c.recoveryPoint())
	}
}

// recoveryPoint returns the newest restorable time, or the zero time.
func (c *Coordinator) recoveryPoint() time.Time {
	if len(c.ranges) == 0 {
		return time.Time{}
	}
	return c.ranges[len(c.ranges)-1].To
}

// updateCovered records that p.end is committed.
func (p *shardProgress) updateCovered(recoveryPoint time.Time) {
	p.uncovered = append(p.uncovered[:min(len(p.uncovered), maxUncovered-1)], p.end)
	for len(p.uncovered) > 0 && !time.Unix(0, p.uncovered[0].Recorded).After(recoveryPoint) {
		p.covered, p.uncovered = p.uncovered[0].Offset, p.uncovered[1:]
	}
}

// setState records a meta state, and starts a chain for each shard that is new or has a new history. It discards the
// uncommitted reports of a shard that has lost its quorum, because they may describe the log of the next history.
func (c *Coordinator) setState(state meta.ExportedState) {
	if state.State != nil {
		c.state = state
	}
	for _, s := range c.state.Shards {
		id := repository.ChainID{Shard: s.Number, History: s.History}
		if p := c.shards[s.Number]; p != nil && p.end.Chain == id && !s.LossAccepted {
			continue
		}
		p := &shardProgress{end: c.committedEnd(id)}
		p.erasuresAfter = p.end.Offset
		if mark := c.catalog.OwnerMark; mark.Chain == id { // otherwise shipping starts over
			p.ownersAfter = mark.Offset
		}
		p.updateCovered(c.recoveryPoint())
		if s.LossAccepted {
			c.recordFailure(p, "the shard is being recovered from the loss of its quorum")
		}
		c.shards[s.Number] = p
	}
}

// committedEnd returns the end of a chain in the catalog.
func (c *Coordinator) committedEnd(id repository.ChainID) (end repository.End) {
	if chain := c.catalog.Chain(id); chain != nil {
		end = chain.End
	}
	end.Chain = id
	return end
}

// Chains returns the current chain of each shard.
func (c *Coordinator) Chains() (all []repository.ChainID) {
	for _, p := range c.progress() {
		all = append(all, p.end.Chain)
	}
	return all
}

// progress returns the shards in the order of their numbers.
func (c *Coordinator) progress() (all []*shardProgress) {
	for _, number := range slices.Sorted(maps.Keys(c.shards)) {
		all = append(all, c.shards[number])
	}
	return all
}

// Request returns the next request for the shipper of one of Chains.
func (c *Coordinator) Request(id repository.ChainID) Request {
	p := c.shards[id.Shard]
	c.updateWanted(p)
	q := Request{
		After: p.end, ErasuresAfter: p.erasuresAfter, Segments: p.wanted, Listed: len(p.sealed), Listing: hashListing(p.sealed),
		Covered: p.covered,
	}
	if after := p.ownersAfter; id.Shard == repository.OwnerShard {
		q.OwnersAfter = &after
	}
	if len(p.chunks) == 0 { // otherwise the repairs may be among them
		damaged := c.catalog.Chain(id).DamagedChunks()
		q.Repair = damaged[max(0, len(damaged)-maxRequested):]
	}
	return q
}

// updateWanted compares a shard's sealed segments with the catalog. It requests only segments whose entries are
// committed to the chain, so that a diverged log contributes none.
func (c *Coordinator) updateWanted(p *shardProgress) {
	if !p.stale {
		return
	}
	chain, committed := c.catalog.Chain(p.end.Chain), c.committedEnd(p.end.Chain).Index
	p.wanted, p.pendingBytes, p.stale = nil, 0, false
	for i := range p.sealed {
		s := &p.sealed[i]
		shipped := max(s.Last, s.Generation) <= committed
		if shipped && (isStored(chain, s) || !chain.Wants(s.segment())) || p.hasUploaded(s.First) {
			continue
		}
		if p.pendingBytes += s.Bytes; shipped && len(p.wanted) < maxRequested {
			p.wanted = append(p.wanted, s.First)
		}
	}
}

// isStored reports whether a chain has an intact copy of a segment. It settles most segments faster than Chain.Wants.
func isStored(chain *repository.Chain, s *SealedSegment) bool {
	i, found := slices.BinarySearchFunc(chain.Segments, s, func(stored repository.Segment, s *SealedSegment) int {
		return cmp.Or(cmp.Compare(stored.First, s.First), cmp.Compare(stored.Generation, s.Generation))
	})
	return found && !chain.Segments[i].Damaged
}

// hasUploaded reports whether a segment waits to be committed.
func (p *shardProgress) hasUploaded(first uint64) bool {
	return slices.ContainsFunc(p.segments, func(s repository.Segment) bool { return s.First == first })
}

// Accept records the report for a request, or the error with which the request failed. It ignores a report that a
// reload or a new history has made obsolete.
func (c *Coordinator) Accept(q Request, r Report, err error) {
	p := c.shards[q.After.Chain.Shard]
	if c.catalog == nil || p == nil || p.end.Chain != q.After.Chain || p.end.Index != q.After.Index || p.end.Checksum != q.After.Checksum ||
		p.erasuresAfter != q.ErasuresAfter || len(p.sealed) != q.Listed || q.OwnersAfter != nil && *q.OwnersAfter != p.ownersAfter {
		return
	}
	if err != nil {
		c.recordFailure(p, err.Error())
		return
	}
	if p.diverged = r.Diverged; p.diverged != "" {
		return
	}
	p.checked, p.behind, p.failure = true, r.Behind, r.Error
	if r.Unchanged != len(p.sealed) || len(r.Sealed) > 0 {
		p.sealed, p.stale = append(p.sealed[:min(r.Unchanged, len(p.sealed))], r.Sealed...), true
	}
	p.chunks = append(p.chunks, r.Chunks...)
	for _, e := range r.Erasures {
		p.erasures = append(p.erasures, repository.Erasure{Shard: p.end.Chain.Shard, Erasure: e})
	}
	if r.End != nil {
		p.end = *r.End
	}
	p.erasuresAfter = max(p.erasuresAfter, r.ErasuresThrough, p.end.Offset)
	p.acceptOwners(r.Owners)
	for _, s := range r.Segments {
		// The file may have been rewritten after it was requested, for a removal that is not in the backup yet.
		file := SealedSegment{First: s.First, Last: s.Last, Generation: s.Generation, Digest: s.Digest}
		if c.catalog.Chain(s.Chain).Wants(file.segment()) && !p.hasUploaded(s.First) && c.Now().Sub(s.Uploaded) < repository.MaxUploadAge/2 {
			p.segments, p.stale = append(p.segments, s), true
		}
	}
}

// recordFailure records why a shard has no report, and whether to stop waiting for one.
func (c *Coordinator) recordFailure(p *shardProgress, reason string) {
	p.failure = reason
	p.unavailable = c.Now().Sub(c.loaded).Abs() >= checkTimeout
}

// Commit reads the meta state and writes a checkpoint if one is due. If force is set, it writes one in any case, with
// the current cursors. After an error, the next round tries again.
func (c *Coordinator) Commit(ctx context.Context, force bool) error {
	if c.diverged != "" {
		return nil
	}
	read := c.Now()
	state, err := c.Export(ctx, c.state.Index)
	if err != nil {
		return fmt.Errorf("cannot read the cluster metadata: %w", err)
	}
	if c.setState(state); c.state.Digest == c.uploadedState && c.next.Meta == nil {
		c.stateCurrent = read.Round(0).UTC()
	}
	for _, p := range c.progress() {
		if p.diverged != "" {
			c.diverged = p.diverged
			return nil
		}
	}
	if !c.mayCommit() {
		return nil
	}
	if err := c.uploadState(ctx, force); err != nil {
		return fmt.Errorf("cannot upload the cluster metadata: %w", err)
	}
	if !force && !c.checkpointDue() {
		return nil
	}
	cp := c.next
	for _, p := range c.progress() {
		cp.Chunks, cp.Segments, cp.Erasures = append(cp.Chunks, p.chunks...), append(cp.Segments, p.segments...), append(cp.Erasures, p.erasures...)
		if p.end.Index > 0 {
			cp.Ends = append(cp.Ends, p.end)
		}
	}
	return c.write(ctx, cp)
}

// mayCommit reports whether enough logs have been compared with the backup. An old copy of the cluster may differ in
// only one shard, and must add nothing to the timeline before that shard reports. A shard that stays unavailable must
// not stop the backup of the others.
func (c *Coordinator) mayCommit() (checked bool) {
	for _, p := range c.shards {
		if !p.checked && p.end.Index > 0 && !p.unavailable {
			return false
		}
		checked = checked || p.checked
	}
	return checked
}

// write commits a checkpoint that has all uncommitted changes.
func (c *Coordinator) write(ctx context.Context, cp repository.Checkpoint) error {
	c.addOwners(&cp)
	catalog, err := c.Repository.Commit(ctx, c.catalog, cp)
	switch {
	case err == nil:
		c.next = repository.Checkpoint{}
		c.setCatalog(catalog)
		return nil
	case errors.Is(err, repository.ErrDiverged):
		c.diverged = err.Error()
	case errors.Is(err, repository.ErrFenced), errs.CodeOf(err) == errs.Invalid, errs.CodeOf(err) == errs.NotFound:
		c.catalog = nil // the repository has changed, or the uploads are too old to commit
	}
	return fmt.Errorf("cannot write a checkpoint: %w", err)
}

// uploadState uploads the meta state and the cursors if they have changed or their objects are damaged.
func (c *Coordinator) uploadState(ctx context.Context, force bool) error {
	if c.state.Digest != c.uploadedState || c.next.Meta == nil && c.catalog.NeedsMeta() {
		index := c.state.Index
		if stored := newest(c.catalog.Metas); stored.Damaged && c.state.Digest == c.uploadedState {
			index = stored.Index // only cursors have changed since, so this is a new copy of that state
		}
		m, err := c.Repository.PutMeta(ctx, c.Timeline, index, c.Chains(), c.state.State)
		if err != nil {
			return err
		}
		m.NotBefore = c.stateCurrent
		c.next.Meta, c.uploadedState = &m, c.state.Digest
	}
	stored := newest(c.catalog.Cursors)
	if c.next.Cursors != nil {
		stored = *c.next.Cursors
	}
	if stored.Damaged || !bytes.Equal(c.state.Cursors, c.uploadedCursors) && (force || c.Now().Sub(stored.Time).Abs() >= cursorInterval) {
		m, err := c.Repository.PutCursors(ctx, c.Timeline, c.state.Index, c.state.Cursors)
		if err != nil {
			return err
		}
		c.next.Cursors, c.uploadedCursors = &m, c.state.Cursors
	}
	return nil
}

// hasChanges reports whether anything other than watermarks waits to be committed.
func (c *Coordinator) hasChanges() bool {
	return c.next.Meta != nil || c.next.Cursors != nil || c.next.Expiry != nil || c.next.Verification != nil ||
		slices.ContainsFunc(c.progress(), func(p *shardProgress) bool { return len(p.chunks)+len(p.segments)+len(p.erasures)+len(p.owners) > 0 })
}

// checkpointDue reports whether there are changes, or the watermarks alone justify a checkpoint. They do until the
// lowest has passed the newest entry and state, and after that once in idleInterval.
func (c *Coordinator) checkpointDue() bool {
	now := c.Now()
	if c.hasChanges() || c.catalog.Broken != nil || now.Sub(c.catalog.Time).Abs() >= idleInterval {
		return true
	}
	committed, reported := c.watermarks()
	if !reported.After(committed) {
		return false
	}
	uncovered := func(t time.Time) bool { return t.After(committed) && t.Before(now.Add(clockMargin)) } // no watermark passes a clock jump
	return uncovered(newest(c.catalog.Metas).Time) ||
		slices.ContainsFunc(c.progress(), func(p *shardProgress) bool { return uncovered(time.Unix(0, p.end.Recorded)) })
}

// watermarks returns the lowest watermark of all shards, as committed and as reported.
func (c *Coordinator) watermarks() (committed, reported time.Time) {
	for i, p := range c.progress() {
		if t := c.committedEnd(p.end.Chain).Through; i == 0 || t.Before(committed) {
			committed = t
		}
		if i == 0 || p.end.Through.Before(reported) {
			reported = p.end.Through
		}
	}
	return committed, reported
}

// restorable reports whether the newest committed state can be restored.
func (c *Coordinator) restorable() bool {
	committed, _ := c.watermarks()
	return len(c.ranges) > 0 && !c.recoveryPoint().Before(committed)
}

// behind reports whether a shipper has more entries to upload.
func (c *Coordinator) behind() bool {
	return slices.ContainsFunc(c.progress(), func(p *shardProgress) bool { return p.behind })
}

// confirmed reports whether the logs of all shards are known to continue the timeline.
func (c *Coordinator) confirmed() bool {
	return c.catalog != nil && c.diverged == "" && !slices.ContainsFunc(c.progress(), func(p *shardProgress) bool { return !p.checked })
}

// logsDiffer reports whether a shipper has found a divergence, which the next Commit records.
func (c *Coordinator) logsDiffer() bool {
	return slices.ContainsFunc(c.progress(), func(p *shardProgress) bool { return p.diverged != "" })
}

// complete reports whether a restore to the latest state includes all that the logs had at their last reports.
func (c *Coordinator) complete() bool {
	if !c.confirmed() || c.hasChanges() || slices.ContainsFunc(c.progress(), func(p *shardProgress) bool { return p.behind || p.failure != "" }) {
		return false
	}
	plan, err := c.catalog.Plan(repository.Target{})
	return err == nil && !slices.ContainsFunc(plan.Shards, func(s repository.ShardPlan) bool { return s.MaxIndex < s.End.Index || s.MaxTime < s.End.Recorded })
}

// Reported reports whether the shippers have uploaded every write that was acknowledged before t.
func (c *Coordinator) Reported(t time.Time) bool {
	if !c.confirmed() || c.behind() {
		return false
	}
	_, reported := c.watermarks()
	return !reported.Before(t)
}

// Covers reports whether a restore would include every write that was acknowledged before t.
func (c *Coordinator) Covers(t time.Time) bool {
	return c.Reported(t) && !c.hasChanges() && c.restorable() && !c.recoveryPoint().Before(t)
}

// CreatePoint names the committed state. Call it right after a Commit that succeeded.
func (c *Coordinator) CreatePoint(ctx context.Context, name string) error {
	return c.write(ctx, repository.Checkpoint{CreatePoints: []string{name}})
}

// DeletePoint deletes a named point. Call it right after a Commit that succeeded.
func (c *Coordinator) DeletePoint(ctx context.Context, name string) error {
	return c.write(ctx, repository.Checkpoint{DeletePoints: []string{name}})
}

// AddExpiry adds the result of Repository.Expire to the next checkpoint.
func (c *Coordinator) AddExpiry(e *repository.Expiry) { c.next.Expiry = e }

// AddVerification adds the result of Repository.Verify to the next checkpoint. Later rounds upload the damaged objects
// again.
func (c *Coordinator) AddVerification(v *repository.Verification) { c.next.Verification = v }
