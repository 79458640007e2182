package retention

import (
	"io"
	"math"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testkit"
)

// testCompression returns the policy of the fixtures; see testkit.IsPacked.
func testCompression() *shard.Compression {
	if !testkit.IsPacked() {
		return nil
	}
	return &shard.Compression{Cutoff: func() time.Time { return noon.AddDate(100, 0, 0) }, Enabled: func() bool { return true }}
}

// readUnpacked returns the decompressed content of a file.
func readUnpacked(path string) ([]byte, error) {
	f, err := seglog.OpenFile(vfs.OS(), path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt64))
}
