package repository

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/seglog"
)

// minMergedChunks is the number of small chunks that are worth merging. Merging keeps the catalog small, and a restore
// fast, when a segment takes days to fill.
const minMergedChunks = 16

// neededObjects holds the objects that the plans for the window and for the points use, now or after further uploads.
type neededObjects struct {
	// since is the start of the window.
	since time.Time
	// from has the key of each needed object. For a chunk, the value is the first entry that is needed.
	from map[string]uint64
}

func (n *neededObjects) add(key string, from uint64) {
	if earlier, known := n.from[key]; !known || from < earlier {
		n.from[key] = from
	}
}

// neededObjects returns what is needed from start on, and by the points except those listed. Some time at or after
// start must be restorable.
func (c *Catalog) neededObjects(start time.Time, deletedPoints []string) *neededObjects {
	n := &neededObjects{from: map[string]uint64{}}
	// Plans avoid damaged objects, which may yet be uploaded again, so both outcomes must remain possible.
	for _, view := range []*Catalog{c, c.repaired()} {
		for _, point := range view.Points {
			if !slices.Contains(deletedPoints, point.Name) {
				n.addPoint(view, point)
			}
		}
		n.addWindow(view, start)
	}
	return n
}

func (n *neededObjects) addPlan(p *Plan) {
	for _, state := range []*Meta{&p.Meta, p.Cursors} {
		if state != nil {
			n.add(state.Key, 0)
		}
	}
	for _, shard := range p.Shards {
		for _, file := range shard.Files {
			n.add(file.Key, 0)
		}
		next := shard.tailStart()
		for _, source := range shard.Tail {
			n.add(source.Key, next)
			next = source.Last + 1
		}
		if shard.witness != "" {
			n.add(shard.witness, next)
		}
	}
}

func (n *neededObjects) addPoint(c *Catalog, point Point) {
	if p, err := c.plan(Target{Point: point.Name}); err == nil {
		n.addPlan(p)
	}
}

// addWindow adds the plan for the first restorable time from start on, and all that is newer than that plan.
func (n *neededObjects) addWindow(c *Catalog, start time.Time) {
	ranges := c.Ranges()
	first := ranges[slices.IndexFunc(ranges, func(r Range) bool { return !r.To.Before(start) })]
	if start.Before(first.From) {
		start = first.From
	}
	if n.since.IsZero() || start.Before(n.since) {
		n.since = start
	}
	p, _ := c.plan(Target{Time: start}) // start is in a range
	n.addPlan(p)
	metas := c.Metas[lastBefore(c.Metas, start, false):]
	for _, state := range slices.Concat(metas, c.Cursors[lastBefore(c.Cursors, start, true)+1:]) {
		n.add(state.Key, 0)
	}
	for _, chain := range c.Chains {
		i := slices.IndexFunc(p.Shards, func(s ShardPlan) bool { return s.Chain == chain.ID })
		switch {
		case i >= 0:
			n.addNewer(chain, p.Shards[i].tailStart())
		case !chain.End.Through.Before(start) || chain.End.Through.IsZero() ||
			slices.ContainsFunc(metas, func(m Meta) bool { return slices.Contains(m.Chains, chain.ID) }):
			n.addNewer(chain, 1) // the chain begins within the window
		}
	}
}

// addNewer adds what a later plan can use, given that its files reach at least to the entry before tailStart: later
// segments, generations of later removals, and the entries that no segment of generation 0 contains.
func (n *neededObjects) addNewer(c *Chain, tailStart uint64) {
	for _, s := range c.Segments {
		if s.Last >= tailStart || s.Generation >= tailStart {
			n.add(s.Key, 0)
		}
	}
	segments := &originals{segments: c.Segments}
	next := tailStart // the entries from the current chunk's first to here are not needed
	for _, chunk := range c.Chunks {
		next = max(next, chunk.First)
		for source, found := segments.at(next); found; source, found = segments.at(next) {
			next = source.Last + 1
		}
		if next <= chunk.Last {
			n.add(chunk.Key, next)
		}
	}
}

// chunkGroup is a run of adjoining chunks to replace by one that starts at entry from.
type chunkGroup struct {
	chunks     []Chunk
	from, last uint64
	bytes      int64
	// trimmed is set if a chunk starts with entries that are not needed, and may contain erased events.
	trimmed bool
}

// rewrites returns the groups of needed chunks that are worth replacing.
func (n *neededObjects) rewrites(c *Chain) []chunkGroup {
	var groups []chunkGroup
	for _, chunk := range c.Chunks {
		from, needed := n.from[chunk.Key]
		if !needed || chunk.Damaged {
			continue
		}
		if i := len(groups) - 1; i < 0 || from < groups[i].from || from > groups[i].last+1 || groups[i].bytes+chunk.Bytes > ChunkBytes {
			groups = append(groups, chunkGroup{from: from})
		}
		g := &groups[len(groups)-1]
		g.chunks, g.last, g.bytes = append(g.chunks, chunk), max(g.last, chunk.Last), g.bytes+chunk.Bytes
		g.trimmed = g.trimmed || chunk.First < g.from
	}
	return slices.DeleteFunc(groups, func(g chunkGroup) bool { return !g.trimmed && len(g.chunks) < minMergedChunks })
}

// mergeChunks uploads the chunk that replaces a group.
func (r *Repository) mergeChunks(ctx context.Context, timeline string, g chunkGroup) (Chunk, error) {
	var merged []seglog.Entry
	for _, chunk := range g.chunks {
		err := r.visitChunk(ctx, chunk, func(e seglog.Entry) error {
			if e.Index == g.from+uint64(len(merged)) {
				merged = append(merged, e)
			}
			return nil
		})
		if err != nil {
			return Chunk{}, err
		}
	}
	return r.PutChunk(ctx, timeline, g.chunks[0].Chain, merged)
}
