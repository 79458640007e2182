package shard

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/vfs"
)

// What removals name is taken out of this replica's files beside the loop, a segment at a time. Readers do not notice: they have not been given it since the
// removal's entry. File and index table are exchanged as one, while nobody reads them. A crash in between leaves a table that is not of the file's
// generation, and is built anew at the next start.

// compactDir is the folder in a shard's folder where a segment is written anew.
const compactDir = "compact"

// due is what a removal lists of a segment whose file still has it.
type due struct {
	segment seglog.Segment
	removal uint64
	list    *event.List
}

// compactable says which segment is compacted next. Its removal, and with it all for whose sake something goes, is sealed here: what
// is not sealed can be cut away, and then the events before it would be gone as well. Worth decides whether a list is reason enough.
func compactable(log *seglog.Log, l *lost, worth func(seglog.Segment, *event.List) bool) (due, bool) {
	if len(l.hidden) == 0 {
		return due{}, false
	}
	sealed := log.Behind(0)
	for i := range l.hidden {
		list := &l.hidden[i]
		removal := l.due(list.Segment)
		if s, ok := log.Segment(list.Segment); ok && removal > s.Generation && removal < sealed && worth(s, list) {
			return due{segment: s, removal: removal, list: list}, true
		}
	}
	return due{}, false
}

// compacting is the work on segments, one after the other.
type compacting struct {
	log    *seglog.Log
	ix     *index.Index
	fs     vfs.FS
	dir    string
	shard  uint64
	lost   *losses
	tail   *tail
	pace   func(bytes int) error
	locked func(func() error) error // runs what nobody may read beside
}

// run leaves out of a segment what a list names. It gives what the file has now.
func (c *compacting) run(d due) (made seglog.Segment, err error) {
	in := filepath.Join(c.dir, compactDir)
	if err := c.fs.MkdirAll(in); err != nil {
		return made, storing(err, in)
	}
	after := d.segment
	after.Generation = d.removal
	f := &filing{filed: c.table(after.First), of: after}
	w := &remains{shard: c.shard, gone: &d.list.Gone, whole: d.segment.Generation == 0}
	made, err = c.log.Compact(seglog.Compaction{First: after.First, Generation: d.removal, To: in, Pace: c.pace, Keep: func(e seglog.Entry) ([]byte, error) {
		left, err := w.keep(e)
		if err == nil {
			err = f.take(e, left)
		}
		return left, err
	}})
	if filed := f.end(); err == nil {
		err = filed
	}
	if err != nil {
		return made, err
	}
	if err := c.exchange(made, in); err != nil || !d.list.Erase {
		return made, err
	}
	return made, dropUseless(seglog.Options{FS: c.fs, Dir: c.dir, Shard: c.shard}) // another copy, fetched when this replica was behind
}

// exchange puts a file in its segment's place, together with its index table, which is written already.
func (c *compacting) exchange(made seglog.Segment, in string) error {
	r, err := c.ix.Verify(made.First, IndexFile(c.dir, made.First))
	if err != nil {
		return err
	}
	c.ix.Settle()
	before := filepath.Join(in, beforeDir)
	defer func() { _ = c.fs.RemoveAll(before) }()
	if err := errors.Join(c.fs.RemoveAll(before), c.fs.MkdirAll(before)); err != nil {
		return storing(err, before)
	}
	err = c.fs.Link(filepath.Join(c.dir, made.Name), filepath.Join(before, made.Name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // then it is being repaired
		return storing(err, before)
	}
	return c.locked(func() error {
		if err := c.log.Replace(made.First, in); err != nil {
			return err
		}
		if err := c.ix.Exchange(r); err != nil {
			return c.takeBack(made, before, err)
		}
		c.tail.drop(made.Last + 1)
		c.lost.done(made.First, made.Generation)
		return nil
	})
}

// beforeDir is where a segment's old file has another name until its index table is exchanged too.
const beforeDir = "before"

// takeBack puts the old file in its place again: the index would not take the table of the new one, for which there was no space.
func (c *compacting) takeBack(made seglog.Segment, before string, why error) error {
	if err := c.log.Replace(made.First, before); err != nil {
		return errs.New(errs.Corrupt, "index no longer matches segment %s: %w (%v)", made.Name, why, err).With("file", IndexFile(c.dir, made.First)).With("offset", "0")
	}
	return why
}

// remains gives what is left of entries.
type remains struct {
	shard  uint64
	gone   *event.Offsets
	whole  bool // nothing was left out before: events follow each other
	data   []byte
	commit []record
	next   uint64 // the offset of the next event, as far as nothing was left out before
}

// record is one of a commit.
type record struct {
	kind    event.Kind
	raw     []byte // header included
	payload []byte
	gone    bool
}

func (r *remains) keep(e seglog.Entry) ([]byte, error) {
	if e.Type != seglog.TypeRecords || len(e.Data) == 0 {
		return e.Data, nil
	}
	return r.leave(e)
}

// leave takes out of an entry's data what is gone; nothing is left when all of its events are.
func (r *remains) leave(e seglog.Entry) ([]byte, error) {
	p, err := preludeOf(e)
	if err != nil {
		return nil, err
	}
	n := uint64(0)
	for i := range uint64(p.Events) {
		if r.gone.Has(p.FirstOffset + i) {
			n++
		}
	}
	if n == 0 {
		return e.Data, nil
	}
	if n == uint64(p.Events) {
		return nil, nil
	}
	w := seglog.WalkRecords(e.Data)
	w.Next()
	r.data = append(r.data[:0], e.Data[:seglog.RecordHeader+len(w.Payload())]...)
	r.commit, r.next = r.commit[:0], p.FirstOffset
	for w.Next() {
		if err := r.add(&w, e.Data); err != nil {
			return nil, err
		}
		if event.Kind(w.Kind()).Ends() {
			if err := r.endCommit(e.Index); err != nil {
				return nil, err
			}
		}
	}
	return r.data, w.Err()
}

func (r *remains) add(w *seglog.Records, data []byte) error {
	end := int(w.Off()) + seglog.RecordHeader + len(w.Payload())
	rec := record{kind: event.Kind(w.Kind()), raw: data[w.Off():end], payload: w.Payload()}
	if rec.kind.Base() == event.KindEvent {
		offset := r.next
		if !r.whole {
			v, err := viewOf(rec.payload)
			if err != nil {
				return err
			}
			offset = v.Offset
		}
		rec.gone, r.next = r.gone.Has(offset), offset+1
	}
	r.commit = append(r.commit, rec)
	return nil
}

// endCommit writes what is left of a commit. A command and its reply go with any of its events: what it was answered cannot be told any more. A state goes
// with the event that it is the state after.
func (r *remains) endCommit(index uint64) (err error) {
	defer func() { r.commit = r.commit[:0] }()
	some, last := false, -1
	for i := range r.commit {
		some = some || r.commit[i].gone
	}
	for i := range r.commit {
		rec := &r.commit[i]
		switch rec.kind.Base() {
		case event.KindCommand, event.KindReply:
			rec.gone = some
		case event.KindState:
			if rec.gone, err = r.goneAt(rec); err != nil {
				return err
			}
		}
		if !rec.gone {
			last = i
		}
	}
	for i := range r.commit {
		switch rec := &r.commit[i]; {
		case rec.gone:
		case i == last && !rec.kind.Ends():
			r.data = seglog.AppendRecord(r.data, r.shard, index, byte(rec.kind|event.EndOfCommit), rec.payload)
		default:
			r.data = append(r.data, rec.raw...)
		}
	}
	return nil
}

// goneAt reports whether the event is gone that a state is the state after.
func (r *remains) goneAt(state *record) (bool, error) {
	c, err := event.DecodeCarried(state.payload)
	if err != nil {
		return false, err
	}
	for i := range r.commit {
		e := &r.commit[i]
		if !e.gone || e.kind.Base() != event.KindEvent {
			continue
		}
		v, err := viewOf(e.payload)
		if err != nil {
			return false, err
		}
		if v.Revision == c.Revision && bytes.Equal(v.Topic, c.Topic) && bytes.Equal(v.Key, c.Key) {
			return true, nil
		}
	}
	return false, nil
}

// freeable reports whether whole segments at the log's beginning can be removed: a removal that says so is sealed, so that whoever gets the log has it, or there
// is no space for anything else. What a crash has left of segments that were removed can be always.
func freeable(log *seglog.Log, l *lost, full bool) bool {
	return l.Entry > 0 && (l.Entry <= log.First() || l.since < log.Behind(0) || full)
}

// free removes the segments that are gone whole, the tables beside them, and then what the index has of them, which locked runs.
func free(log *seglog.Log, ix *index.Index, dir string, before uint64, locked func(func() error) error) error {
	if err := log.Trim(before); err != nil {
		return err
	}
	tables := ix.FS()
	names, err := tables.List(dir)
	if err != nil {
		return storing(err, dir)
	}
	for _, name := range names {
		number, is := strings.CutSuffix(name, tableExt)
		if first, ok := seglog.ParseName(number + segmentExt(name)); !is || !ok || first >= before {
			continue
		}
		if err := tables.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return storing(err, dir)
		}
	}
	ix.Settle()
	return locked(ix.Free)
}
