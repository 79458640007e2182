package index

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// VerifyTable verifies all block checksums of an index table, either next to a segment or in the index directory. If fs
// is nil, the real file system is used. Corruption is reported as errs.Corrupt with the file name.
func VerifyTable(fs vfs.FS, file string) error {
	if fs == nil {
		fs = vfs.Default
	}
	var damage error
	if isMergedFile(file) {
		damage = verifyMerged(fs, file)
	} else {
		f, err := fs.Open(file)
		if err != nil {
			return err
		}
		damage = verifyBlocks(f)
	}
	if err := damage; err != nil {
		return errs.New(errs.Corrupt, "index table %s is corrupt (%v); delete this file and the index directory, and the next start rebuilds them", file, err).
			With("file", file).With("offset", "0")
	}
	return nil
}

// verifyMerged verifies the checksums of a merged table's footer, lines and buckets.
func verifyMerged(fs vfs.FS, file string) error {
	m, err := openMerged(fs, file)
	if err != nil {
		return err
	}
	defer m.file.Close()
	for next := m.buckets(); ; {
		if _, err := next(); err != nil {
			return notEOF(err)
		}
	}
}

// verifyBlocks verifies and closes f. It recovers from panics, which Pebble's reader can raise for bytes that no
// checksum covers.
func verifyBlocks(f vfs.File) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, readerOptions())
	if err != nil {
		return err // NewReader has closed the file
	}
	defer r.Close()
	return r.ValidateBlockChecksums()
}
