package replica

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// CheckFiles returns an error unless the directory of a replica has a hard state and a segment. It reads neither.
func CheckFiles(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if err != nil {
		return err
	}
	if !slices.Contains(names, stateName) {
		return fmt.Errorf("%s is missing", filepath.Join(dir, stateName))
	}
	for _, name := range names {
		if _, ok := seglog.ParseName(name); ok {
			return nil
		}
	}
	return fmt.Errorf("the segment files in %s are missing", dir)
}
