package inspect

import (
	"io"
	"io/fs"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// denied is a file system on which the directory belongs to another user.
type denied struct{ vfs.FS }

func (denied) List(string) ([]string, error) { return nil, nil }

func (denied) Lock(string) (io.Closer, error) { return nil, fs.ErrPermission }

func TestPermissionDeniedIsNotReportedAsInUse(t *testing.T) {
	if _, err := Check(Options{FS: denied{vfs.OS()}, Dir: "data"}); err == nil || strings.Contains(err.Error(), "in use") || !strings.Contains(err.Error(), "permission denied for") {
		t.Error(err)
	}
}
