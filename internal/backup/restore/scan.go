package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

// logScan decodes consecutive entries of a shard, checks that their offsets continue each other, and collects what the
// restore needs to know about them.
type logScan struct {
	decoder   shard.EntryDecoder
	compacted bool         // events may be missing between the entries
	erasures  *erasureScan // receives every entry
	table     *index.Draft // if not nil, receives every entry

	topics  map[string]uint64 // the last offset of each topic
	removal *event.Removal    // the newest removal record
	removed uint64            // the entry of removal
}

// newLogScan returns a scan whose first entry may have any offset.
func newLogScan(number uint32, erasures *erasureScan) *logScan {
	return &logScan{decoder: shard.EntryDecoder{Shard: number, Compacted: true}, erasures: erasures, topics: map[string]uint64{}}
}

// add examines the next entry.
func (s *logScan) add(e seglog.Entry) error {
	if e.Type != seglog.TypeRecords || len(e.Data) == 0 {
		return nil
	}
	f := &s.decoder
	if err := f.Decode(e); err != nil {
		return fmt.Errorf("shard %d: %w", f.Shard, err)
	}
	f.Compacted = s.compacted
	for i := range f.Events {
		if topic := f.Events[i].Topic; i+1 == len(f.Events) || !bytes.Equal(topic, f.Events[i+1].Topic) {
			s.topics[string(topic)] = f.Events[i].Offset
		}
	}
	if f.Removal != nil {
		s.removal, s.removed = f.Removal, e.Index
	}
	if s.table != nil {
		f.AddToDraft(s.table)
	}
	return s.erasures.add(e, f)
}

// addFile verifies a downloaded copy of a sealed segment, and examines its entries.
func (s *logScan) addFile(ctx context.Context, segment repository.Segment, fsys vfs.FS, path string) error {
	s.compacted = segment.Generation > 0
	o := seglog.Options{FS: fsys, Dir: filepath.Dir(path), Shard: uint64(segment.Chain.Shard)}
	found, err := seglog.VisitSealed(o, segment.First, filepath.Base(path), func(e seglog.Entry) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return s.add(e)
	})
	if err == nil && !matches(found, segment) {
		err = errs.New(errs.Corrupt, "object %s is not the segment that the catalog describes", segment.Key)
	}
	return err
}

// matches reports whether a file is a copy of a segment in the repository.
func matches(file seglog.Segment, segment repository.Segment) bool {
	return file.Last == segment.Last && file.Generation == segment.Generation && file.Digest == [32]byte(segment.Digest)
}

// download durably stores an object in a new file, and reports the bytes as they arrive.
func (p *Plan) download(ctx context.Context, o repository.Object, fsys vfs.FS, path string, arrived func(bytes int64)) error {
	file, err := fsys.Create(path)
	if err != nil {
		return err
	}
	var at int64
	err = p.repo.Read(ctx, o, 0, func(b []byte) error {
		n, err := file.WriteAt(b, at)
		at += int64(n)
		arrived(int64(n))
		return err
	})
	if err != nil {
		_ = file.Close()
		return err
	}
	return errors.Join(file.SyncData(), file.Close())
}
