package repository

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Catalog is the state of a timeline after a checkpoint. It is immutable, so goroutines may share it.
type Catalog struct {
	Timeline Timeline
	// Sequence and Time are those of the newest checkpoint. Sequence is 0 if there is none.
	Sequence uint64
	Time     time.Time
	// Since is the start of the retention window. Earlier times have expired.
	Since time.Time
	// Expired and Verified are the times of the last expiry and verification.
	Expired, Verified time.Time
	// Chains is sorted by shard and history. Metas, Cursors, Points and Erasures are in the order of their creation.
	Chains         []*Chain
	Metas, Cursors []Meta
	Points         []Point
	Erasures       []Erasure
	// Owners lists the owners' requests in the order of the log. OwnerMark is that of the newest checkpoint.
	Owners    []event.OwnerRequest
	OwnerMark OwnerMark
	// Broken is set if a checkpoint after Sequence is missing or corrupt. The latest state then cannot be restored.
	// The next Commit continues from this catalog.
	Broken error

	hash          Hash      // of the newest checkpoint
	highest       uint64    // the highest sequence number in use, which exceeds Sequence if Broken is set
	laterMeta     *Meta     // the newest state in the checkpoints after the broken one
	laterTime     time.Time // the time of the newest of those checkpoints
	verifications uint64    // selects the part that the next verification reads back
	garbage       []Garbage // objects that await deletion
	saved         savedCatalog
	hypothetical  bool // the catalog differs from the stored one, so Commit refuses it
}

// savedCatalog describes the newest stored catalog.
type savedCatalog struct {
	sequence uint64
	time     time.Time
	// inventory holds the copies of the stored inventory. It is nil if the next catalog must write a new one.
	inventory []Object
	// skipped lists the damaged catalogs and inventories that Load could not use.
	skipped []error
}

// Chain holds what is stored of one shard's log in one history.
type Chain struct {
	ID  ChainID `json:"id"`
	End End     `json:"-"`
	// Chunks is sorted by first entry, and Segments by first entry and generation.
	Chunks   []Chunk   `json:"chunks,omitempty"`
	Segments []Segment `json:"segments,omitempty"`
	// Breaks lists the ends after which entries were skipped. They show up to which time the entries before a gap are
	// complete. They do not expire, because a point may depend on one.
	Breaks []End `json:"breaks,omitempty"`
	// Marks lists the ends whose recorded time was ahead of the checkpoint's time, in order.
	Marks []Mark `json:"marks,omitempty"`

	begin uint64 // the highest Segment.Begin
}

// Mark is a chain's end at the time of a checkpoint.
type Mark struct {
	Time time.Time `json:"time"`
	End
}

// Garbage is an object that the catalog no longer names.
type Garbage struct {
	Key   string `json:"key"`
	Parts int    `json:"parts"`
	// Since is the time by the store's clock from which the object has not been named.
	Since time.Time `json:"since"`
}

func (id ChainID) compare(other ChainID) int {
	return cmp.Or(cmp.Compare(id.Shard, other.Shard), cmp.Compare(id.History, other.History))
}

func (c *Catalog) findChain(id ChainID) (int, bool) {
	return slices.BinarySearchFunc(c.Chains, id, func(chain *Chain, id ChainID) int { return chain.ID.compare(id) })
}

// Chain returns a chain, or nil if nothing of it has been committed.
func (c *Catalog) Chain(id ChainID) *Chain {
	if i, found := c.findChain(id); found {
		return c.Chains[i]
	}
	return nil
}

// Point returns the restore point with the given name.
func (c *Catalog) Point(name string) (Point, bool) {
	if i := slices.IndexFunc(c.Points, func(p Point) bool { return p.Name == name }); i >= 0 {
		return c.Points[i], true
	}
	return Point{}, false
}

// NeedsMeta reports whether the meta state must be uploaded even if it has not changed: there is none yet, a
// checkpoint is lost, or the newest state is damaged or was read while the clock was far ahead.
func (c *Catalog) NeedsMeta() bool {
	if len(c.Metas) == 0 || c.Broken != nil {
		return true
	}
	newest := c.Metas[len(c.Metas)-1]
	return newest.Damaged || newest.Time.After(c.Time.Add(clockTolerance))
}

// ExpiryDue reports whether the hourly expiry should run.
func (c *Catalog) ExpiryDue(now time.Time) bool {
	return c.Sequence > 0 && due(c.Expired, now, time.Hour)
}

// VerificationDue reports whether the daily verification should run.
func (c *Catalog) VerificationDue(now time.Time) bool {
	return c.Sequence > 0 && due(c.Verified, now, day)
}

// due reports whether an interval has passed. A last run far in the future is a clock error, and delays nothing.
func due(last, now time.Time, interval time.Duration) bool { return now.Sub(last).Abs() >= interval }

// StoredBytes returns the size in the store of the objects that the catalog names.
func (c *Catalog) StoredBytes() (total int64) {
	for o := range c.objects() {
		total += o.storedBytes()
	}
	return total
}

// objects yields the chunks, segments, meta states and cursors.
func (c *Catalog) objects() iter.Seq[*Object] {
	return func(yield func(*Object) bool) {
		for _, chain := range c.Chains {
			for i := range chain.Segments {
				if !yield(&chain.Segments[i].Object) {
					return
				}
			}
			for i := range chain.Chunks {
				if !yield(&chain.Chunks[i].Object) {
					return
				}
			}
		}
		for _, states := range [][]Meta{c.Metas, c.Cursors} {
			for i := range states {
				if !yield(&states[i].Object) {
					return
				}
			}
		}
	}
}

// clone returns a copy that the caller may modify.
func (c *Catalog) clone() *Catalog {
	d := *c
	d.Chains = make([]*Chain, len(c.Chains))
	for i, chain := range c.Chains {
		d.Chains[i] = &Chain{
			ID: chain.ID, End: chain.End, Chunks: slices.Clone(chain.Chunks), Segments: slices.Clone(chain.Segments),
			Breaks: slices.Clone(chain.Breaks), Marks: slices.Clone(chain.Marks), begin: chain.begin,
		}
	}
	d.Metas, d.Cursors, d.Points = slices.Clone(c.Metas), slices.Clone(c.Cursors), slices.Clone(c.Points)
	d.Erasures, d.garbage = slices.Clone(c.Erasures), slices.Clone(c.garbage)
	d.Owners = slices.Clone(c.Owners)
	return &d
}

// WithDamaged returns a catalog in which the given objects are damaged too, so that a plan avoids them if it can. The
// result cannot be passed to Commit.
func (c *Catalog) WithDamaged(keys ...string) *Catalog {
	d := c.clone()
	d.hypothetical = true
	for o := range d.objects() {
		o.Damaged = o.Damaged || slices.Contains(keys, o.Key)
	}
	return d
}

// repaired returns the catalog as it would be if no object were damaged.
func (c *Catalog) repaired() *Catalog {
	d := c.WithDamaged()
	for o := range d.objects() {
		o.Damaged = false
	}
	return d
}

// Wants reports whether a segment should be uploaded. It must be sealed and not trimmed, the removal for which it was
// rewritten must have been shipped, and the chain must have no intact copy of this or a newer generation. The chain may
// be nil.
func (c *Chain) Wants(s seglog.Segment) bool {
	if c == nil {
		return s.Sealed && s.Generation == 0
	}
	for i, _ := c.findSegment(s.First, s.Generation); i < len(c.Segments) && c.Segments[i].First == s.First; i++ {
		if !c.Segments[i].Damaged {
			return false
		}
	}
	return s.Sealed && s.Generation <= c.End.Index && s.Last >= c.begin
}

// findSegment returns the position at which a segment is or would be.
func (c *Chain) findSegment(first, generation uint64) (int, bool) {
	return sort.Find(len(c.Segments), func(i int) int {
		return cmp.Or(cmp.Compare(first, c.Segments[i].First), cmp.Compare(generation, c.Segments[i].Generation))
	})
}

// DamagedChunks returns the damaged chunks whose entries are in no intact object. They should be uploaded again if the
// log still has them unchanged. Each span ends at its last such entry, so that a partial repair is not repeated. The chain
// may be nil.
func (c *Chain) DamagedChunks() (damaged []Span) {
	if c == nil {
		return nil
	}
	for _, chunk := range c.Chunks {
		if chunk.Damaged && !c.covers(chunk.First, chunk.Last) {
			span := chunk.Span
			// Covered suffixes are nested, so a binary search finds the longest.
			isCovered := func(i int) bool { return c.covers(span.First+uint64(i), chunk.Last) }
			span.Last = span.First + uint64(sort.Search(int(chunk.Last-span.First)+1, isCovered)) - 1
			damaged = append(damaged, span)
		}
	}
	return damaged
}

// covers reports whether intact objects contain the original entries from first to last.
func (c *Chain) covers(first, last uint64) bool {
	for sources := c.originals(); first <= last; {
		source, found := sources.at(first)
		if !found {
			return false
		}
		first = source.Last + 1
	}
	return true
}

// originals finds the objects that contain a chain's entries as they were written.
type originals struct {
	segments []Segment // those that are still to be considered
	chunks   []Chunk
}

func (c *Chain) originals() *originals { return &originals{c.Segments, c.Chunks} }

// at returns an intact object with the entry at index. It prefers a segment of generation 0 to the chunk that reaches
// furthest. After a result, the next call must ask for an entry beyond it.
func (o *originals) at(index uint64) (source Source, found bool) {
	for ; len(o.segments) > 0 && o.segments[0].First <= index; o.segments = o.segments[1:] {
		if s := &o.segments[0]; s.Generation == 0 && !s.Damaged && s.Last >= index {
			return Source{Span: s.Span, Object: s.Object, IsSegment: true}, true
		}
	}
	for ; len(o.chunks) > 0 && o.chunks[0].First <= index; o.chunks = o.chunks[1:] {
		if c := &o.chunks[0]; !c.Damaged && c.Last >= index && c.Last > source.Last {
			source, found = Source{Span: c.Span, Object: c.Object}, true
		}
	}
	return source, found
}
