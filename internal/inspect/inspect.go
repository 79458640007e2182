package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// The layout of a data directory.
const (
	ShardsDir = "shards"
	IndexDir  = "index"
	MetaDir   = "meta"
	LockFile  = "lock"
)

// ShardDir returns the path of a shard's log or index directory. kind is ShardsDir or IndexDir.
func ShardDir(dir, kind string, number uint32) string {
	return filepath.Join(dir, kind, fmt.Sprintf("%04d", number))
}

// Finding describes one problem.
type Finding struct {
	File    string `json:"file"`
	Offset  int64  `json:"offset"`
	Message string `json:"message"`
	// Doubtful marks a problem that the node resolves at its next start: a possibly torn last batch, which it truncates
	// and reports, or an interrupted segment installation.
	Doubtful bool `json:"doubtful,omitempty"`
}

// Shard summarizes the contents of one shard.
type Shard struct {
	Number      uint32 `json:"shard"`
	Segments    int    `json:"segments"`
	Sealed      int    `json:"sealed"`
	Entries     uint64 `json:"entries"`
	Events      uint64 `json:"events"`
	Streams     int    `json:"streams"`
	FirstOffset uint64 `json:"first_offset"`
	LastOffset  uint64 `json:"last_offset"`
	Bytes       int64  `json:"bytes"`
	// Indexed counts the events whose index entries were checked. A running node indexes the rest in memory.
	Indexed uint64 `json:"indexed"`
}

// Report describes the contents and problems of a data directory.
type Report struct {
	Dir      string    `json:"dir"`
	Shards   []Shard   `json:"shards"`
	Topics   int       `json:"topics"`
	Findings []Finding `json:"findings"`
}

// Intact reports whether there is no corruption. Doubtful findings do not count.
func (r *Report) Intact() bool {
	for _, f := range r.Findings {
		if !f.Doubtful {
			return false
		}
	}
	return true
}

// Options configures Check.
type Options struct {
	FS  vfs.FS
	Dir string
	// Progress, if not nil, is called with the number of bytes read so far from a shard's log.
	Progress func(shard uint32, bytes int64)
}

// withPermissionHint adds the remedy to a permission error.
func withPermissionHint(dir string, err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return errs.New(errs.Invalid, "permission denied for %s; run this command as the node's user (%w)", dir, err)
	}
	return err
}

// Check checks a data directory. An error means that the directory could not be read; corruption appears only in the
// report.
func Check(o Options) (Report, error) {
	r := Report{Dir: o.Dir, Findings: []Finding{}}
	names, err := o.FS.List(filepath.Join(o.Dir, ShardsDir))
	if errors.Is(err, fs.ErrNotExist) {
		return r, errs.New(errs.NotFound, "%s is not a data directory: it has no %q subdirectory; pass the directory given to gesta serve --data", o.Dir, ShardsDir)
	}
	if err != nil {
		return r, withPermissionHint(o.Dir, err)
	}
	lock, err := o.FS.Lock(filepath.Join(o.Dir, LockFile))
	if errors.Is(err, fs.ErrPermission) {
		return r, withPermissionHint(o.Dir, err)
	}
	if err != nil {
		return r, errs.New(errs.Unavailable, "%s is in use; stop the node first, or check a copy (%w)", o.Dir, err)
	}
	defer lock.Close()
	shards := 0
	for _, name := range names {
		number, err := strconv.ParseUint(name, 10, 32)
		if err != nil {
			continue
		}
		shards++
		c := newChecker(o, &r, uint32(number))
		if err := c.check(); err != nil {
			return r, err
		}
	}
	// A node in a cluster may have no shards.
	if dir := filepath.Join(o.Dir, ShardsDir); shards == 0 && !replica.HasPeers(o.FS, filepath.Join(o.Dir, MetaDir)) {
		r.Findings = append(r.Findings, Finding{File: dir, Message: "directory contains no shards; " + replica.LostStateRemedy})
	}
	return r, r.meta(o)
}

// meta checks the meta group's directory.
func (r *Report) meta(o Options) error {
	dir, before := filepath.Join(o.Dir, MetaDir), len(r.Findings)
	n, corruptions, err := meta.Verify(o.FS, dir)
	r.Topics = n
	r.addCorruption(corruptions)
	r.add(err, dir)
	remedy := "; this file belongs to the meta group and has no other replica, so restore its directory from the latest intact backup"
	if replica.HasPeers(o.FS, dir) {
		remedy = "; this file belongs to the meta group, so start the node to repair it from the other members"
	}
	for i := range r.Findings[before:] {
		if f := &r.Findings[before+i]; !f.Doubtful && f.File != dir {
			f.Message += remedy
		}
	}
	r.add(replica.VerifyState(o.FS, dir), dir)
	r.add(replica.VerifyRunHistory(o.FS, dir), dir)
	return nil
}

func (r *Report) addCorruption(ds []seglog.Corruption) {
	for _, d := range ds {
		r.Findings = append(r.Findings, Finding{File: d.File, Offset: d.Offset, Message: d.Reason, Doubtful: d.MaybeTorn})
	}
}

// add converts an error to a finding about the file that it names, or else about dir.
func (r *Report) add(err error, dir string) {
	if err == nil {
		return
	}
	e := errs.As(err)
	offset, _ := strconv.ParseInt(e.Details["offset"], 10, 64)
	r.Findings = append(r.Findings, Finding{File: cmp.Or(e.Details["file"], dir), Offset: offset, Message: e.Message})
}
