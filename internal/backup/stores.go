package backup

import (
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Stores opens the object stores of backups.
type Stores struct {
	FS vfs.FS
	// MinFreeDisk is the free space below which the node rejects appends.
	MinFreeDisk uint64
	// OpenS3 is nil if the binary has no S3 support.
	OpenS3 func(*resource.BackupS3) (objects.Store, error)
}

// Open returns the store at a location.
func (s Stores) Open(at resource.BackupLocation) (objects.Store, error) {
	switch {
	case at.S3 == nil:
		dir := objects.NewDirectory(s.FS, at.Directory)
		dir.Reserve = 2 * s.MinFreeDisk // on the data volume, the backup must stop before appends do
		return dir, nil
	case s.OpenS3 == nil:
		return nil, errs.New(errs.Invalid, "this binary was built without S3 support; back up to a directory")
	}
	return s.OpenS3(at.S3)
}
