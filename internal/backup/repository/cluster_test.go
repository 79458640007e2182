package repository

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

const (
	testTimeline = "first"
	testKey      = "a key of sufficient length"
)

var epoch = time.Date(2026, 1, 30, 0, 0, 0, 0, time.UTC)

// cluster imitates a cluster that ships real segment logs, and remembers everything that it ever wrote.
type cluster struct {
	t       testing.TB
	now     time.Time     // the true time
	skew    time.Duration // the error of the cluster's clock
	store   *memstore.Store
	options Options
	repo    *Repository
	catalog *Catalog
	shards  []*testShard
	// metaTimes holds the time of each committed meta state, whose content is its position.
	metaTimes   []time.Time
	metaChanged bool
}

// testShard is a shard's log and its model.
type testShard struct {
	id      ChainID
	options seglog.Options
	log     *seglog.Log
	entries []seglog.Entry // all entries as they were written, from index 1
	end     End
	begin   uint64            // the first entry that has not been trimmed
	removed map[uint64]uint64 // the removal record of each erased entry
	trims   map[uint64]uint64 // the first retained entry of each removal record
	stalled bool              // the shard has no leader and reports nothing
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t testing.TB, err error, code errs.Code, text string) {
	t.Helper()
	if errs.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Fatalf("got error %v with code %q, want %s with %q", err, errs.CodeOf(err), code, text)
	}
}

func newCluster(t testing.TB, shards int, key string) *cluster {
	c := &cluster{t: t, now: epoch}
	c.store = memstore.New(func() time.Time { return c.now })
	c.options = Options{Store: c.store, Origin: "origin", Key: key, Now: c.clock, Rand: rand.NewChaCha8([32]byte{})}
	var err error
	c.repo, err = Init(t.Context(), c.options)
	must(t, err)
	c.startTimeline(testTimeline)
	for range shards {
		c.addShard()
	}
	return c
}

func (c *cluster) clock() time.Time { return c.now.Add(c.skew) }

func (c *cluster) startTimeline(id string) {
	must(c.t, c.repo.CreateTimeline(c.t.Context(), Timeline{ID: id, Cluster: "origin-" + id}))
	c.catalog, c.metaTimes = c.load(id), nil
}

func (c *cluster) load(timeline string) *Catalog {
	c.t.Helper()
	catalog, err := c.repo.Load(c.t.Context(), timeline)
	must(c.t, err)
	return catalog
}

func (c *cluster) addShard() *testShard {
	s := &testShard{id: ChainID{Shard: uint32(len(c.shards) + 1)}, begin: 1, removed: map[uint64]uint64{}, trims: map[uint64]uint64{}}
	s.options = seglog.Options{FS: crashfs.New(1), Dir: "/log", Shard: uint64(s.id.Shard), SegmentBytes: 4096, Salt: func() uint64 { return 1 + uint64(len(s.entries)) }}
	must(c.t, s.options.FS.MkdirAll("/log/compact"))
	var err error
	s.log, _, err = seglog.Open(s.options)
	must(c.t, err)
	c.t.Cleanup(func() { _ = s.log.Close() })
	c.shards, c.metaChanged = append(c.shards, s), true
	c.append(s, 0, nil)
	return s
}

// append writes an entry with one record after its prelude, or an empty entry if payload is nil, and seals what is full.
func (c *cluster) append(s *testShard, kind event.Kind, payload []byte) uint64 {
	e := seglog.Entry{Index: uint64(len(s.entries)) + 1, Term: 1}
	if payload != nil {
		prelude := event.Prelude{Term: 1, FirstOffset: s.end.Offset + 1, Events: 1, Recorded: max(c.clock().UnixNano(), s.end.Recorded)}
		e.Data = seglog.AppendRecord(nil, s.options.Shard, e.Index, byte(event.KindPrelude), event.AppendPrelude(nil, &prelude))
		e.Data = seglog.AppendRecord(e.Data, s.options.Shard, e.Index, byte(kind), payload)
	}
	s.entries, s.end = append(s.entries, e), s.end.Advance([]seglog.Entry{e})
	must(c.t, s.log.Append([]seglog.Entry{e}, e.Index))
	segments := s.log.Segments()
	for _, segment := range segments[:len(segments)-1] {
		if !segment.Sealed {
			must(c.t, s.log.Seal(segment.First))
		}
	}
	return e.Index
}

func eventText(s *testShard, index uint64) string {
	return fmt.Sprintf("<event %d/%d>", s.id.Shard, index)
}

// write appends n events, a millisecond apart. About eight fill a segment.
func (c *cluster) write(s *testShard, n int) (last uint64) {
	for range n {
		c.now = c.now.Add(time.Millisecond)
		last = c.append(s, event.KindEvent, fmt.Appendf(nil, "%-400s", eventText(s, uint64(len(s.entries))+1)))
	}
	return last
}

// appendRemoval writes a removal record and seals its segment.
func (c *cluster) appendRemoval(s *testShard) uint64 {
	c.now = c.now.Add(time.Millisecond)
	index := c.append(s, event.KindRemoval|event.EndOfSegment, event.AppendRemoval(nil, &event.Removal{Entry: s.begin, Offset: s.begin}))
	s.trims[index] = s.begin
	c.append(s, 0, nil)
	return index
}

// erase removes an event and rewrites its segment.
func (c *cluster) erase(s *testShard, index uint64) {
	s.removed[index] = c.appendRemoval(s)
	for _, segment := range s.log.Segments() {
		if segment.First <= index && index <= segment.Last {
			_, err := s.log.Compact(seglog.Compaction{First: segment.First, Generation: s.removed[index], To: "/log/compact", Keep: func(e seglog.Entry) ([]byte, error) {
				if e.Index == index {
					return nil, nil
				}
				return e.Data, nil
			}})
			must(c.t, err)
			must(c.t, s.log.Replace(segment.First, "/log/compact"))
		}
	}
}

// trim deletes the oldest segment, if it is sealed.
func (c *cluster) trim(s *testShard) {
	if oldest := s.log.Segments()[0]; oldest.Sealed {
		s.begin = oldest.Last + 1
		c.appendRemoval(s)
		must(c.t, s.log.Trim(s.begin))
	}
}

// upload uploads what the catalog lacks, and returns the checkpoint for it.
func (c *cluster) upload() (cp Checkpoint) {
	ctx, timeline := c.t.Context(), c.catalog.Timeline.ID
	var ids []ChainID
	for _, s := range c.shards {
		if ids = append(ids, s.id); s.stalled {
			continue
		}
		chain := c.catalog.Chain(s.id)
		spans := append(chain.DamagedChunks(), Span{First: 1, Last: s.end.Index})
		if chain != nil {
			spans[len(spans)-1].First = chain.End.Index + 1
		}
		for _, span := range spans {
			if first := max(span.First, s.begin, s.log.Compacted()+1); first <= span.Last {
				chunk, err := c.repo.PutChunk(ctx, timeline, s.id, s.entries[first-1:span.Last])
				must(c.t, err)
				cp.Chunks = append(cp.Chunks, chunk)
			}
		}
		for _, segment := range s.log.Segments() {
			if chain.Wants(segment) {
				uploaded, err := c.repo.PutSegment(ctx, timeline, s.id, s.options, segment.First, nil)
				must(c.t, err)
				cp.Segments = append(cp.Segments, uploaded)
			}
		}
		s.end.Chain, s.end.Through = s.id, c.clock()
		cp.Ends = append(cp.Ends, s.end)
	}
	if c.metaChanged || c.catalog.NeedsMeta() {
		index := uint64(len(c.metaTimes))
		meta, err := c.repo.PutMeta(ctx, timeline, index, ids, fmt.Append(nil, index))
		must(c.t, err)
		cursors, err := c.repo.PutCursors(ctx, timeline, index, fmt.Append(nil, "cursors ", index))
		must(c.t, err)
		cp.Meta, cp.Cursors = &meta, &cursors
	}
	return cp
}

func (c *cluster) commit(cp Checkpoint) {
	c.t.Helper()
	next, err := c.repo.Commit(c.t.Context(), c.catalog, cp)
	must(c.t, err)
	if c.catalog = next; cp.Meta != nil {
		c.metaTimes, c.metaChanged = append(c.metaTimes, cp.Meta.Time), false
	}
}

// ship lets a second pass, runs a round, and returns its time.
func (c *cluster) ship() time.Time {
	c.t.Helper()
	c.now = c.now.Add(time.Second)
	c.commit(c.upload())
	return c.now
}

func (c *cluster) expire(policy Policy) *Expiry {
	c.t.Helper()
	e, err := c.repo.Expire(c.t.Context(), c.catalog, policy)
	must(c.t, err)
	c.commit(Checkpoint{Expiry: e})
	return e
}

func (c *cluster) verify(all bool) *Verification {
	c.t.Helper()
	v, err := c.repo.Verify(c.t.Context(), c.catalog, VerifyOptions{All: all})
	must(c.t, err)
	c.commit(Checkpoint{Verification: v})
	return v
}

// idle runs a round every interval for a duration, with the maintenance that is due.
func (c *cluster) idle(duration, interval time.Duration, policy Policy) {
	c.t.Helper()
	for range duration / interval {
		c.now = c.now.Add(interval - time.Second)
		if c.ship(); c.catalog.VerificationDue(c.clock()) {
			c.verify(false)
		}
		if c.catalog.ExpiryDue(c.clock()) {
			c.expire(policy)
		}
	}
}

func (c *cluster) plan(target Target) *Plan {
	c.t.Helper()
	p, err := c.catalog.Plan(target)
	must(c.t, err)
	return p
}

// readLog returns the entries that a plan restores for a shard, by index, and the last index.
func readLog(t testing.TB, repo *Repository, p ShardPlan) (log map[uint64]seglog.Entry, last uint64, err error) {
	log = map[uint64]seglog.Entry{}
	collect := func(e seglog.Entry) error {
		e.Data = bytes.Clone(e.Data)
		log[e.Index] = e
		return nil
	}
	scratch := seglog.Options{FS: crashfs.New(1), Dir: "/", Shard: uint64(p.Chain.Shard)}
	for i, file := range p.Files {
		if i > 0 && file.First != last+1 || file.Generation >= p.tailStart() {
			t.Fatalf("file %s does not fit into a log whose files end before entry %d", file.Key, p.tailStart())
		}
		if err := repo.visitSegment(t.Context(), Source{Span: file.Span, Object: file.Object}, scratch, collect); err != nil {
			return nil, 0, err
		}
		last = file.Last
	}
	err = repo.ReadTail(t.Context(), p, scratch.FS, "/", func(e seglog.Entry) error {
		if last++; e.Index != last {
			t.Fatalf("the tail has entry %d instead of %d", e.Index, last)
		}
		return collect(e)
	})
	return log, last, err
}

// restore reads a plan, checks that each log is a prefix of the model, and returns each shard's last offset. Entries
// may be missing only if the restored files contain the removal record that deleted them.
func (c *cluster) restore(p *Plan) (offsets []uint64) {
	c.t.Helper()
	offsets = make([]uint64, len(c.shards))
	for _, shard := range p.Shards {
		s := c.shards[shard.Chain.Shard-1]
		log, last, err := readLog(c.t, c.repo, shard)
		must(c.t, err)
		begin := uint64(1)
		for removal, retained := range s.trims {
			if removal < shard.tailStart() {
				begin = max(begin, retained)
			}
		}
		if len(shard.Files) > 0 && shard.Files[0].First != begin {
			c.t.Fatalf("shard %d starts at entry %d, want %d", s.id.Shard, shard.Files[0].First, begin)
		}
		for _, want := range s.entries[begin-1 : last] {
			got, found := log[want.Index]
			removal, erased := s.removed[want.Index]
			if !bytes.Equal(got.Data, want.Data) && (found || !erased || removal >= shard.tailStart()) {
				c.t.Fatalf("entry %d of shard %d differs or is missing", want.Index, s.id.Shard)
			}
		}
		offsets[s.id.Shard-1] = End{}.Advance(s.entries[:last]).Offset
	}
	for _, state := range []*Meta{&p.Meta, p.NextMeta, &p.NewestMeta} {
		if state != nil {
			content, err := c.repo.ReadAll(c.t.Context(), state.Object)
			if must(c.t, err); string(content) != fmt.Sprint(state.Index) {
				c.t.Fatalf("meta state %d has the content %q", state.Index, content)
			}
		}
	}
	return offsets
}

// offsetsAt returns each shard's last offset that was recorded at or before t.
func (c *cluster) offsetsAt(t time.Time) []uint64 {
	offsets := make([]uint64, len(c.shards))
	for i, s := range c.shards {
		for _, e := range s.entries {
			if p, ok := preludeOf(e); ok && p.Recorded <= nanos(t) {
				offsets[i] = p.FirstOffset
			}
		}
	}
	return offsets
}

var endOfTime = time.Unix(0, math.MaxInt64)

func (c *cluster) wantOffsets(target Target, want ...uint64) *Plan {
	c.t.Helper()
	p := c.plan(target)
	if got := c.restore(p); !slices.Equal(got, want) {
		c.t.Fatalf("restoring %+v yields the offsets %v, want %v", target, got, want)
	}
	return p
}

// checkTime restores a time and compares the logs and the meta state with the model.
func (c *cluster) checkTime(t time.Time) {
	c.t.Helper()
	p := c.wantOffsets(Target{Time: t}, c.offsetsAt(t)...)
	if i := int(p.Meta.Index); c.metaTimes[i].After(t) || i+1 < len(c.metaTimes) && !c.metaTimes[i+1].After(t) {
		c.t.Fatalf("meta state %d is not the last one before %s", i, t)
	}
	if p.Cursors != nil && p.Cursors.Time.After(t) {
		c.t.Fatalf("the cursors are newer than %s", t)
	}
}

// holders returns the keys of the stored objects whose content includes one of the strings.
func (c *cluster) holders(texts ...string) []string {
	found := map[string]bool{}
	for _, key := range c.store.Keys() {
		stored, err := c.store.Get(c.t.Context(), key)
		must(c.t, err)
		content, _ := c.repo.decode(nil, stored) // the descriptor and the key hold no events
		if slices.ContainsFunc(texts, func(text string) bool { return bytes.Contains(content, []byte(text)) }) {
			found[key] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// keys returns the stored keys that contain text.
func (c *cluster) keys(text string) []string {
	return slices.DeleteFunc(c.store.Keys(), func(key string) bool { return !strings.Contains(key, text) })
}

// fail injects a fault into the next n requests of a kind whose key contains text.
func (c *cluster) fail(op memstore.Op, text string, n int, fault memstore.Fault) {
	c.store.Inject(func(o memstore.Op, key string) memstore.Fault {
		if o != op || !strings.Contains(key, text) || n == 0 {
			return memstore.Fault{}
		}
		n--
		return fault
	})
}

func inRanges(ranges []Range, t time.Time) bool {
	return slices.ContainsFunc(ranges, func(r Range) bool { return !t.Before(r.From) && !t.After(r.To) })
}
