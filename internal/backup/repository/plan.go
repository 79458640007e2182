package repository

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Target selects the state to restore. At most one field is set. The zero value selects the latest state that is
// consistent across shards, which for a single shard is all that was shipped.
type Target struct {
	Time  time.Time
	Point string
	// EachShardLatest takes all that was shipped of each shard, even if the shards then end at different times.
	EachShardLatest bool
}

// Plan lists the objects that a restore needs.
type Plan struct {
	// Time is the time through which every shard is complete. Erasures that were requested later must be repeated.
	Time time.Time
	// Meta is the state to restore. For a target time it is the last one before that time, and NextMeta, if there is
	// one, has the topics and shards that were created in between. NewestMeta provides the access control.
	Meta       Meta
	NextMeta   *Meta
	NewestMeta Meta
	// Cursors holds the last named cursors before Time, if there are any.
	Cursors *Meta
	// Shards is sorted by shard.
	Shards []ShardPlan
	// Discarded is set for the latest consistent state. It is how much later than Time the newest entry that the plan
	// leaves out was shipped or recorded, which is long if a shard had no leader.
	Discarded time.Duration
}

// ShardPlan describes how to build one shard's log. A shard without Files and Tail is empty.
type ShardPlan struct {
	Cut
	// End describes all that was shipped.
	End End
	// Files are consecutive segments to install. Without any, the log starts at entry 1.
	Files []Segment
	// Tail holds the original entries from the end of Files to the cut; see Repository.ReadTail.
	Tail []Source

	// witness is the key of the object after Tail, if only its description shows that the cut has been reached. A
	// restore does not read it, but it must stay in the catalog.
	witness string
}

// Source is a chunk or a segment of generation 0.
type Source struct {
	Span
	Object
	IsSegment bool
}

// tailStart returns the first entry after the files.
func (p *ShardPlan) tailStart() uint64 {
	if len(p.Files) == 0 {
		return 1
	}
	return p.Files[len(p.Files)-1].Last + 1
}

// Objects returns each object of the plan once.
func (p *Plan) Objects() []Object {
	var all []Object
	for _, state := range []*Meta{&p.Meta, p.NextMeta, &p.NewestMeta, p.Cursors} {
		if state != nil && !slices.ContainsFunc(all, func(o Object) bool { return o.Key == state.Key }) {
			all = append(all, state.Object)
		}
	}
	for _, shard := range p.Shards {
		for _, file := range shard.Files {
			all = append(all, file.Object)
		}
		for _, source := range shard.Tail {
			all = append(all, source.Object)
		}
	}
	return all
}

// Bytes returns the size of the plan's objects before compression.
func (p *Plan) Bytes() (total int64) {
	for _, o := range p.Objects() {
		total += o.Bytes
	}
	return total
}

// Plan returns the objects from which to restore a target. It does no I/O, and never chooses another target. It returns
// errs.NotFound for a point or time that the backup does not cover, and errs.Corrupt, naming what is missing, for one
// that it should cover.
func (c *Catalog) Plan(target Target) (*Plan, error) {
	p, err := c.plan(target)
	if errs.CodeOf(err) != errs.Corrupt {
		return p, err
	}
	// If damage is the cause, name the objects rather than the entries.
	ideal, idealErr := c.repaired().plan(target)
	if idealErr != nil {
		return nil, idealErr
	}
	needed := map[string]bool{}
	for _, o := range ideal.Objects() {
		needed[o.Key] = true
	}
	var damaged []string
	for o := range c.objects() {
		if o.Damaged && needed[o.Key] {
			damaged = append(damaged, o.Key)
		}
	}
	if len(damaged) == 0 {
		return nil, err
	}
	const maxNamed = 10
	named := strings.Join(damaged[:min(len(damaged), maxNamed)], ", ")
	if len(damaged) > maxNamed {
		named += fmt.Sprintf(" and %d more", len(damaged)-maxNamed)
	}
	return nil, errs.New(errs.Corrupt, "the restore needs backup objects that are missing or corrupt: %s", named).With("object", damaged[0])
}

func (c *Catalog) plan(target Target) (*Plan, error) {
	p := &Plan{}
	var err error
	switch latest := target.Point == "" && target.Time.IsZero(); {
	case c.Broken != nil && (latest || len(c.Metas) == 0):
		return nil, fmt.Errorf("the checkpoints after %s cannot be read; choose an earlier time: %w", formatTime(c.Time), c.Broken)
	case len(c.Metas) == 0:
		return nil, errs.New(errs.NotFound, "timeline %s has no backup yet", c.Timeline.ID)
	case latest:
		err = c.cutLatest(p, target.EachShardLatest)
	case target.Point != "":
		err = c.cutAtPoint(p, target.Point)
	default:
		err = c.cutAtTime(p, target.Time)
	}
	if err != nil {
		return nil, err
	}
	if p.NewestMeta = c.Metas[len(c.Metas)-1]; c.laterMeta != nil {
		p.NewestMeta = *c.laterMeta
	}
	for _, state := range []*Meta{&p.Meta, &p.NewestMeta} {
		if state.Damaged {
			return nil, errDamaged(state.Key, "is missing or corrupt")
		}
	}
	slices.SortFunc(p.Shards, func(a, b ShardPlan) int { return a.Chain.compare(b.Chain) })
	for i := range p.Shards {
		shard := &p.Shards[i]
		chain := c.Chain(shard.Chain)
		if chain == nil {
			chain = &Chain{ID: shard.Chain, End: End{Chain: shard.Chain}}
		}
		if err := chain.selectObjects(shard); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// cutAtTime sets the plan's states and cuts for a time.
func (c *Catalog) cutAtTime(p *Plan, t time.Time) error {
	i := lastBefore(c.Metas, t, false)
	if i < 0 || t.Before(c.Since) {
		return errs.New(errs.NotFound, "%s is before the start of timeline %s, or has expired; gesta backup list shows the restorable times", formatTime(t), c.Timeline.ID)
	}
	p.Time, p.Meta, p.Cursors = t, c.Metas[i], c.cursorsAt(t)
	ids := slices.Clone(p.Meta.Chains)
	later := c.Metas[i+1:]
	if j := slices.IndexFunc(later, func(m Meta) bool { return !m.Damaged }); j >= 0 {
		p.NextMeta = &later[j]
	}
	if len(later) > 0 && t.After(p.Meta.Until) {
		for _, id := range later[0].Chains {
			if !p.Meta.hasShard(id.Shard) {
				ids = append(ids, id)
			}
		}
	}
	for _, id := range ids {
		chain := c.Chain(id)
		if chain == nil || chain.End.Through.IsZero() {
			return errs.New(errs.NotFound, "shard %d is not in the backup at %s", id.Shard, formatTime(t))
		}
		if chain.End.Through.Before(t) {
			return errs.New(errs.NotFound, "%s is not in the backup: shard %d is complete only through %s", formatTime(t), id.Shard, formatTime(chain.End.Through))
		}
		p.Shards = append(p.Shards, ShardPlan{Cut: chain.cutAt(t, func(m *Mark) time.Time { return m.Time })})
	}
	return nil
}

// cutLatest sets the plan's states and cuts for the latest state. Nothing is to be undone, so it takes the newest meta
// state.
func (c *Catalog) cutLatest(p *Plan, eachShard bool) error {
	p.Meta = c.Metas[len(c.Metas)-1]
	for _, id := range p.Meta.Chains {
		through, err := c.completeThrough(id)
		if err != nil {
			return err
		}
		if p.Time.IsZero() || through.Before(p.Time) {
			p.Time = through
		}
	}
	if p.Time.IsZero() {
		p.Time = p.Meta.Time
	}
	p.Cursors = c.cursorsAt(p.Time)
	for _, id := range p.Meta.Chains {
		cut := Cut{Chain: id, MaxTime: math.MaxInt64}
		switch chain := c.Chain(id); {
		case chain == nil:
		case eachShard || len(p.Meta.Chains) == 1:
			cut.MaxIndex = chain.End.Index
		default:
			// All that was acknowledged before Time must be included, so marks count from their watermark.
			cut = chain.cutAt(p.Time, func(m *Mark) time.Time { return m.Through })
			if chain.End.Index > cut.MaxIndex || chain.End.Recorded > cut.MaxTime {
				p.Discarded = max(p.Discarded, earliest(time.Unix(0, chain.End.Recorded), c.Time).Sub(p.Time))
			}
		}
		p.Shards = append(p.Shards, ShardPlan{Cut: cut})
	}
	return nil
}

// completeThrough returns a chain's watermark. A new shard that has shipped nothing is complete through the last time
// at which it did not exist.
func (c *Catalog) completeThrough(id ChainID) (time.Time, error) {
	if chain := c.Chain(id); chain != nil && !chain.End.Through.IsZero() {
		return chain.End.Through, nil
	}
	for _, m := range slices.Backward(c.Metas) {
		if !m.hasShard(id.Shard) {
			return m.Until, nil
		}
	}
	return time.Time{}, errs.New(errs.NotFound, "shard %d has not been backed up since it was created or recovered", id.Shard)
}

// cutAtPoint sets the plan's states and cuts for a named point.
func (c *Catalog) cutAtPoint(p *Plan, name string) error {
	point, found := c.Point(name)
	if !found {
		return errs.New(errs.NotFound, "timeline %s has no restore point %s", c.Timeline.ID, name)
	}
	meta := findState(c.Metas, point.Meta)
	if meta == nil {
		return errDamaged(point.Meta, "is not in the catalog")
	}
	p.Time, p.Meta = point.Time, *meta
	if cursors := findState(c.Cursors, point.Cursors); cursors != nil && !cursors.Damaged {
		p.Cursors = cursors
	}
	for _, cut := range point.Cuts {
		p.Shards = append(p.Shards, ShardPlan{Cut: cut})
	}
	return nil
}

func (m *Meta) hasShard(shard uint32) bool {
	return slices.ContainsFunc(m.Chains, func(id ChainID) bool { return id.Shard == shard })
}

// lastBefore returns the position of the last state that was read at or before t, or -1.
func lastBefore(states []Meta, t time.Time, onlyIntact bool) int {
	for i := len(states) - 1; i >= 0; i-- {
		if !states[i].Time.After(t) && !(onlyIntact && states[i].Damaged) {
			return i
		}
	}
	return -1
}

// cursorsAt returns the last intact cursors at or before t, or nil. Older cursors only repeat events.
func (c *Catalog) cursorsAt(t time.Time) *Meta {
	if i := lastBefore(c.Cursors, t, true); i >= 0 {
		return &c.Cursors[i]
	}
	return nil
}

// cutAt returns the cut for a time. While the recorded time is in the future, the cut is the last mark whose timeOf is
// not after t.
func (c *Chain) cutAt(t time.Time, timeOf func(*Mark) time.Time) Cut {
	for i := len(c.Marks) - 1; i >= 0; i-- {
		if m := &c.Marks[i]; !timeOf(m).After(t) {
			if m.Recorded > nanos(t) {
				return Cut{Chain: c.ID, MaxIndex: m.Index, MaxTime: math.MaxInt64, ClockAhead: true}
			}
			break
		}
	}
	return Cut{Chain: c.ID, MaxIndex: c.End.Index, MaxTime: nanos(t)}
}

// selectObjects sets the files and the tail for the plan's cut.
func (c *Chain) selectObjects(p *ShardPlan) error {
	var hole uint64
	p.End = c.End
	p.Files, hole = c.selectFiles(p.Cut)
	sources := c.originals()
	for next := p.tailStart(); next <= p.MaxIndex; {
		source, found := sources.at(next)
		switch {
		case found && source.FirstTime > p.MaxTime:
			p.witness = source.Key
			return nil
		case !found && c.startsAfter(next, p.MaxTime):
			return nil
		case !found:
			return errs.New(errs.Corrupt, "the backup lacks entry %d of shard %d: it was rewritten or deleted before it was uploaded, or its upload has not finished", max(next, hole), c.ID.Shard)
		}
		p.Tail = append(p.Tail, source)
		if source.LastTime > p.MaxTime {
			return nil
		}
		next = source.Last + 1
	}
	return nil
}

// startsAfter reports whether the entries from index on are known to be recorded after t, although no intact object
// contains them.
func (c *Chain) startsAfter(index uint64, t int64) bool {
	return slices.ContainsFunc(c.Breaks, func(b End) bool { return b.Index+1 == index && nanos(b.Through) >= t }) ||
		slices.ContainsFunc(c.Chunks, func(k Chunk) bool { return k.First == index && k.FirstTime > t }) ||
		slices.ContainsFunc(c.Segments, func(s Segment) bool { return s.First == index && s.Generation == 0 && s.FirstTime > t })
}

// selectFiles returns the consecutive segments that reach furthest within the cut and form a valid log. hole is the
// highest entry for whose lack a longer selection failed, or 0.
func (c *Chain) selectFiles(cut Cut) (files []Segment, hole uint64) {
	for rest := c.Segments; len(rest) > 0; {
		last := rest[len(rest)-1].Last
		file, earlier := newestCopy(rest, last, last)
		if file == nil || last > cut.MaxIndex || file.LastTime > cut.MaxTime {
			rest = earlier
			continue
		}
		begin := uint64(1)
		for i := range rest {
			begin = max(begin, rest[i].Begin)
		}
		for files = files[:0]; file != nil; file, earlier = newestCopy(earlier, file.First-1, last) {
			if files = append(files, *file); file.First <= begin {
				slices.Reverse(files)
				return files, hole
			}
		}
		// Ending earlier allows fewer generations and trims less, so every selection that spans the hole fails too.
		hole, rest = max(hole, files[len(files)-1].First-1), earlier
	}
	return nil, hole
}

// newestCopy removes the copies of the segment that ends at entry last from the end of segments. It returns the newest
// intact one whose removal record is at or before entry sealed, or nil, and the remaining segments.
func newestCopy(segments []Segment, last, sealed uint64) (newest *Segment, earlier []Segment) {
	for n := len(segments); n > 0 && segments[n-1].Last == last; n-- {
		if s := &segments[n-1]; newest == nil && !s.Damaged && s.Generation <= sealed {
			newest = s
		}
		segments = segments[:n-1]
	}
	return newest, segments
}

// nanos returns t in Unix nanoseconds, limited to a range in which adding 1 does not overflow.
func nanos(t time.Time) int64 {
	return min(max(int64(t.Sub(time.Unix(0, 0))), 0), math.MaxInt64-1)
}

func earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
