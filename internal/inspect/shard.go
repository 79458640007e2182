package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

// checker replays one shard's log and compares the index with it.
type checker struct {
	o       Options
	all     *Report
	shard   Shard
	dir     string
	decoder shard.EntryDecoder
	heads   map[string]head
	// indexed is the last offset of the ingested segments. A running node indexes later events in memory.
	index   *index.Index
	indexed uint64
	last    uint64 // index of the previous entry
	stopped bool   // replay stopped at corruption, because later offsets and revisions cannot be checked
	gaps    *gaps  // nil if nothing was removed
	missing uint64 // the highest missing offset
}

// head is the last event of a stream seen so far.
type head struct{ revision, offset uint64 }

func newChecker(o Options, all *Report, number uint32) *checker {
	c := &checker{o: o, all: all, dir: ShardDir(o.Dir, ShardsDir, number), heads: map[string]head{}}
	c.shard.Number, c.decoder.Shard = number, number
	return c
}

func (c *checker) check() error {
	if note, ok := shard.Installing(c.o.FS, c.dir); ok {
		c.report(Finding{File: note, Doubtful: true, Message: "the node stopped while installing segments from a peer; start it to finish the installation, then check again"})
		c.all.Shards = append(c.all.Shards, c.shard)
		return nil
	}
	if err := c.openIndex(); err != nil {
		return err
	}
	if c.index != nil {
		defer c.index.Close()
	}
	log := seglog.Options{FS: c.o.FS, Dir: c.dir, Shard: uint64(c.shard.Number), SegmentBytes: 1 << 26}
	if err := c.findGaps(log); err != nil {
		return err
	}
	report, err := seglog.Verify(log, c.entry)
	if err != nil {
		return err
	}
	c.all.addCorruption(report.Corruptions)
	if len(report.Segments) == 0 && len(report.Corruptions) == 0 {
		c.report(Finding{File: c.dir, Message: "directory contains no log segments; " + replica.LostStateRemedy})
	}
	c.all.add(replica.VerifyState(c.o.FS, c.dir), c.dir)
	c.all.add(replica.VerifyRunHistory(c.o.FS, c.dir), c.dir)
	c.compareHeads()
	if err := c.tables(); err != nil {
		return err
	}
	c.shard.Segments, c.shard.Entries, c.shard.Bytes = len(report.Segments), report.Entries, report.Bytes
	for _, s := range report.Segments {
		if s.Sealed {
			c.shard.Sealed++
		}
	}
	c.shard.Streams = len(c.heads)
	c.all.Shards = append(c.all.Shards, c.shard)
	return nil
}

func (c *checker) findGaps(log seglog.Options) error {
	gaps, why, err := findGaps(log)
	if why != "" {
		c.report(Finding{File: c.dir, Message: why + "; " + replica.LostStateRemedy})
	}
	c.gaps, c.decoder.Compacted = gaps, gaps != nil
	if gaps != nil {
		c.last = gaps.trimmed
	}
	return err
}

// openIndex opens the shard's index if it exists. A missing index is not a problem, because the node rebuilds it.
func (c *checker) openIndex() error {
	dir := ShardDir(c.o.Dir, IndexDir, c.shard.Number)
	if _, err := c.o.FS.Stat(dir); err != nil {
		return nil
	}
	ix, err := index.Open(index.Options{Dir: dir, BlockCacheBytes: 64 << 20, HeadsCacheBytes: 16 << 20, ReadOnly: true})
	if err != nil {
		c.report(Finding{File: dir, Message: fmt.Sprintf("cannot open the index (%v); delete the index directory, and the next start rebuilds it", err)})
		return nil
	}
	c.index = ix
	for _, m := range ix.Ingested() {
		c.indexed = max(c.indexed, m.LastOffset)
	}
	return nil
}

// tables verifies the checksums of the index tables, both next to the segments and in the index directory.
func (c *checker) tables() error {
	indexDir := ShardDir(c.o.Dir, IndexDir, c.shard.Number)
	for _, in := range []struct{ dir, ext string }{{c.dir, ".idx"}, {indexDir, ".sst"}, {indexDir, ".merged"}, {indexDir, ".tags"}, {indexDir, ".postings"}} {
		names, err := c.o.FS.List(in.dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, name := range names {
			if filepath.Ext(name) == in.ext {
				c.all.add(index.VerifyTable(nil, filepath.Join(in.dir, name)), in.dir)
			}
		}
	}
	return nil
}

func (c *checker) report(f Finding) { c.all.Findings = append(c.all.Findings, f) }

// entry is called for every intact entry, in order.
func (c *checker) entry(e seglog.Entry, segment string, pos int64) error {
	if c.o.Progress != nil {
		c.shard.Bytes += int64(len(e.Data))
		c.o.Progress(c.shard.Number, c.shard.Bytes)
	}
	// After a gap, which is already reported as corruption, offsets and revisions cannot be checked.
	skips := e.Index != c.last+1 && (c.gaps == nil || !c.gaps.allCompacted(c.last+1, e.Index-1))
	c.stopped = c.stopped || skips
	c.last = e.Index
	if c.stopped || e.Type != seglog.TypeRecords || len(e.Data) == 0 {
		return nil
	}
	if err := c.decoder.Decode(e); err != nil {
		c.stopped = true
		c.report(Finding{File: segment, Offset: pos, Message: errs.As(err).Message})
		return nil
	}
	if c.gaps != nil {
		c.gaps.enter(segment)
	}
	for i := range c.decoder.Events {
		c.event(&c.decoder.Events[i], segment, pos)
	}
	return nil
}

func (c *checker) event(e *index.Event, segment string, pos int64) {
	if c.gaps != nil {
		c.checkOffset(e.Offset, segment, pos)
	}
	if c.shard.FirstOffset == 0 {
		c.shard.FirstOffset = e.Offset
	}
	c.shard.LastOffset = e.Offset
	c.shard.Events++
	stream := string(e.Topic) + "\x00" + string(e.Key)
	before, known := c.heads[stream]
	if !known && slices.Contains(c.decoder.StreamStarts, e.Offset) {
		before.revision = e.Revision - 1
	}
	removed := c.missing > before.offset && e.Revision > before.revision
	if due := before.revision + 1; e.Revision != due && !removed {
		c.report(Finding{File: segment, Offset: pos, Message: fmt.Sprintf("stream %s/%s has revision %d, expected %d", e.Topic, e.Key, e.Revision, due)})
	}
	c.heads[stream] = head{e.Revision, e.Offset}
	if c.index == nil || e.Offset > c.indexed {
		return
	}
	c.shard.Indexed++
	if loc, err := c.index.Locate(e.Offset); err != nil || loc != e.Loc {
		c.report(Finding{File: ShardDir(c.o.Dir, IndexDir, c.shard.Number), Message: "index has a wrong entry for offset " + strconv.FormatUint(e.Offset, 10) + "; delete the index directory, and the next start rebuilds it"})
		c.indexed = 0 // the index must be rebuilt, so further mismatches are irrelevant
	}
}

// checkOffset checks that removal records explain any gap between an event's offset and the previous one.
func (c *checker) checkOffset(offset uint64, segment string, pos int64) {
	due := c.shard.LastOffset + 1
	if offset == due {
		return
	}
	c.missing = offset - 1
	if at := due + c.gaps.explained(due, offset); at < offset {
		c.report(Finding{File: segment, Offset: pos, Message: fmt.Sprintf("events before offset %d are missing from the log (the gap starts at offset %d), and no removal record accounts for them", offset, at)})
	}
}

// compareHeads compares the head of every stream with the index, if the index covers the whole log.
func (c *checker) compareHeads() {
	if c.index == nil || c.stopped || c.indexed != c.shard.LastOffset {
		return
	}
	for stream, want := range c.heads {
		topic, key, _ := strings.Cut(stream, "\x00")
		h, _, err := c.index.Head([]byte(topic), []byte(key))
		if err != nil || h.Revision != want.revision {
			c.report(Finding{File: ShardDir(c.o.Dir, IndexDir, c.shard.Number), Message: fmt.Sprintf("stream %s/%s ends at revision %d in the index but at %d in the log; delete the index directory, and the next start rebuilds it", topic, key, h.Revision, want.revision)})
			return
		}
	}
}
