package shard

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// intentName is the name of the intent file in a shard's directory.
//
// An installation changes many files, so it starts by writing an intent file that describes the target state of the
// directory. Until that file has its final name, the directory is unchanged. From then on the only possible outcome is
// the target state, and any open of the directory completes the installation first. Every step is idempotent, and the
// intent file is deleted last. Its format is:
//
//	crc32c of the rest u32 | lost index u64 | manifest
const intentName = "install"

// Install replaces the log of a closed shard with the previously fetched segments of a manifest. It returns false and
// changes nothing if the log already contains them. The next open brings the index up to date. It returns errs.Corrupt
// if the existing log does not open (call Repair and retry), errs.Unavailable if a segment was not fetched, or a disk
// error.
//
// Entries beyond the manifest are discarded too. The log lacks the manifest's last entry, which is committed, so
// nothing after the point of divergence was or can ever be committed; see package replica.
func Install(cfg Config, fsys vfs.FS, dir string, m Manifest) (bool, error) {
	if len(m.Segments) == 0 {
		return false, errs.New(errs.Invalid, "cannot install segments from another replica: the manifest for shard %d lists no segments", m.Shard)
	}
	if err := finishInstall(cfg, fsys, dir); err != nil {
		return false, err
	}
	held, lost, err := logCovers(cfg, fsys, dir, m)
	if err != nil || held {
		return false, err
	}
	return true, install(cfg, fsys, dir, m, lost)
}

// install replaces the log in dir with a manifest's segments, whatever it contains. Each segment must be in the log or
// already fetched. lost is the highest entry index that the replica may have acknowledged and lost, or 0; the new log
// keeps it.
func install(cfg Config, fsys vfs.FS, dir string, m Manifest, lost uint64) error {
	f := FetchOptions{FS: fsys, Dir: dir, Manifest: m}
	in := filepath.Join(dir, incomingDir)
	kept, fetched := map[string]bool{}, []string{}
	for i := range m.Segments {
		p := &m.Segments[i]
		if f.hasSegment(in, p) {
			fetched = append(fetched, filepath.Base(IndexFile(dir, p.First)))
			continue
		}
		if !f.hasSegment(dir, p) {
			return errs.New(errs.Unavailable, "segment %s is missing; fetch it again", seglog.Name(p.First))
		}
		kept[filepath.Base(IndexFile(dir, p.First))] = true
	}
	if err := changeTables(fsys, dir, kept, fetched); err != nil {
		return err
	}
	if err := writeIntent(fsys, dir, lost, m); err != nil {
		return err
	}
	return finishInstall(cfg, fsys, dir)
}

// logCovers reports as held whether the log in dir already contains the manifest's last entry, since it may have grown
// after the offer. lost is the highest entry index that the replica may have acknowledged and lost, or 0.
func logCovers(cfg Config, fsys vfs.FS, dir string, m Manifest) (held bool, lost uint64, err error) {
	disk, err := replica.OpenDisk(logOptions(cfg, fsys, dir, nil), nil)
	if err != nil {
		return false, 0, err
	}
	held, lost = disk.HasEntry(m.Index, m.Term), disk.RestrictionIndex()
	return held, lost, disk.Close()
}

// changeTables deletes the index tables in dir except those named in kept, and moves those named in fetched there from
// the incoming directory. The next open ingests them, and rebuilds any that are missing or corrupt. This is safe before
// the intent file is written: if a local segment with a fetched table is sealed, it has the same content, and if it is
// sealed later, it gets its own table.
func changeTables(fsys vfs.FS, dir string, kept map[string]bool, fetched []string) error {
	names, err := fsys.List(dir)
	if err != nil {
		return diskError(err, dir)
	}
	for _, name := range names {
		if strings.HasSuffix(name, tableExt) && !kept[name] {
			if err := fsys.Remove(filepath.Join(dir, name)); err != nil {
				return diskError(err, dir)
			}
		}
	}
	for _, name := range fetched {
		err := fsys.Rename(filepath.Join(dir, incomingDir, name), filepath.Join(dir, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return diskError(err, dir)
		}
	}
	return diskError(fsys.SyncDir(dir), dir)
}

// writeIntent atomically creates the intent file, which commits the directory to installing m; see intentName.
func writeIntent(fsys vfs.FS, dir string, lost uint64, m Manifest) error {
	b := binary.LittleEndian.AppendUint64(make([]byte, 4), lost)
	b = append(b, m.Encode()...)
	binary.LittleEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	path := filepath.Join(dir, intentName)
	return diskError(vfs.Replace(fsys, path, b), path)
}

// readIntent returns the contents of the intent file in dir. found is false if no installation is in progress.
func readIntent(fsys vfs.FS, dir string) (lost uint64, m Manifest, found bool, err error) {
	path := filepath.Join(dir, intentName)
	f, err := fsys.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, m, false, nil
	}
	if err != nil {
		return 0, m, false, diskError(err, path)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return 0, m, false, diskError(err, path)
	}
	b := make([]byte, size)
	if n, err := f.ReadAt(b, 0); n < len(b) {
		return 0, m, false, diskError(err, path)
	}
	if len(b) < 12 || binary.LittleEndian.Uint32(b) != crc32.Checksum(b[4:], castagnoli) {
		return 0, m, false, errs.New(errs.Corrupt, "%s is corrupt, so the interrupted installation of segments from another replica cannot be completed; %w", path, replica.ErrLostState).With("file", path).With("offset", "0")
	}
	m, err = DecodeManifest(b[12:])
	return binary.LittleEndian.Uint64(b[4:]), m, err == nil, err
}

// Installing reports whether dir has an unfinished Install of fetched segments, which the next Open completes.
// intentPath is the path of the file that records the installation.
func Installing(fsys vfs.FS, dir string) (intentPath string, ok bool) {
	intentPath = filepath.Join(dir, intentName)
	_, err := fsys.Stat(intentPath)
	return intentPath, err == nil
}

// finishInstall completes the installation described by the intent file, if there is one. It must run before anything
// else opens the directory.
func finishInstall(cfg Config, fsys vfs.FS, dir string) error {
	lost, m, found, err := readIntent(fsys, dir)
	if err != nil {
		return err
	}
	in := filepath.Join(dir, incomingDir)
	if !found {
		return dropObsoleteFetches(logOptions(cfg, fsys, dir, nil))
	}
	err = replica.Install(logOptions(cfg, fsys, dir, nil), replica.Installation{
		Assembly: seglog.Assembly{Segments: m.firstIndexes(), From: in, Index: m.Index, Term: m.Term, MaxLostIndex: lost, Idle: m.Index == 0},
		Conf:     m.Conf, ConfIndex: m.ConfIndex,
	})
	if err != nil {
		return err
	}
	if err := errors.Join(fsys.Remove(filepath.Join(dir, intentName)), fsys.SyncDir(dir)); err != nil {
		return diskError(err, dir)
	}
	return diskError(fsys.RemoveAll(in), in) // the next Fetch deletes any leftovers of a crash
}

// dropObsoleteFetches deletes the files fetched for an offer that was never installed, once the log has sealed the same
// segments itself.
func dropObsoleteFetches(log seglog.Options) error {
	in := filepath.Join(log.Dir, incomingDir)
	names, err := log.FS.List(in)
	if err != nil {
		return nil // nothing was fetched
	}
	for _, name := range names {
		number, _, _ := strings.Cut(name, ".")
		first, ok := seglog.ParseName(number + ".seg")
		if !ok {
			continue
		}
		own, err := seglog.Describe(log, first)
		if err != nil {
			continue
		}
		fetched := log
		fetched.Dir = in
		if remote, err := seglog.Describe(fetched, first); err == nil && remote.Generation > own.Generation {
			continue // the fetched copy is of a newer generation
		}
		if err := log.FS.Remove(filepath.Join(in, name)); err != nil {
			return diskError(err, in)
		}
	}
	return nil
}
