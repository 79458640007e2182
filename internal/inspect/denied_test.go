package inspect

import (
	"io"
	"io/fs"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// deniedFS is a file system on which the directory belongs to another user.
type deniedFS struct{ vfs.FS }

func (deniedFS) List(string) ([]string, error) { return nil, nil }

func (deniedFS) Lock(string) (io.Closer, error) { return nil, fs.ErrPermission }

func TestPermissionDeniedIsNotReportedAsInUse(t *testing.T) {
	if _, err := Check(Options{FS: deniedFS{vfs.OS()}, Dir: "data"}); err == nil || strings.Contains(err.Error(), "in use") || !strings.Contains(err.Error(), "permission denied for") {
		t.Error(err)
	}
}
