package node

import (
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gesta-db/gesta/internal/errs"
)

// maxCorruptLocations limits how many corrupt locations are remembered and logged. That many are ample evidence of a
// failing disk.
const maxCorruptLocations = 1000

// corruptionLog logs corruption that requests encounter. It logs each location once, however many readers hit it.
type corruptionLog struct {
	log   *slog.Logger
	count prometheus.Counter

	mu   sync.Mutex
	seen map[string]bool
}

func (d *corruptionLog) report(err error) {
	e := errs.As(err)
	if !d.markSeen(e.Details["file"] + ":" + e.Details["offset"]) {
		return
	}
	d.count.Inc()
	d.log.Error("detected log corruption; corrupt data is not served and intact data remains available. Run gesta check for a full report and restore the file from a backup",
		"file", e.Details["file"], "offset", e.Details["offset"], "error", err)
}

func (d *corruptionLog) markSeen(place string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.seen[place] || len(d.seen) == maxCorruptLocations {
		return false
	}
	if d.seen == nil {
		d.seen = map[string]bool{}
	}
	d.seen[place] = true
	return true
}
