package testcluster

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

// packEverySegment makes a shard compress each segment as soon as it is sealed.
func packEverySegment(o *shard.Options) {
	o.Compression = &shard.Compression{
		Cutoff:  func() time.Time { return time.Now().AddDate(100, 0, 0) },
		Enabled: func() bool { return true },
	}
}

// ReadFile is like os.ReadFile, but decompresses a segment. Use it to search a data directory for erased data.
func ReadFile(path string) ([]byte, error) {
	if !strings.Contains(filepath.Base(path), ".seg") {
		return os.ReadFile(path)
	}
	f, err := seglog.OpenFile(vfs.OS(), path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	content := make([]byte, size)
	n, err := f.ReadAt(content, 0)
	if err == io.EOF { // sealing has truncated the file
		err = nil
	}
	return content[:n], err
}
