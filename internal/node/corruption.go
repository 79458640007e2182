package node

import (
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/gesta-db/gesta/internal/base/errs"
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

func (l *corruptionLog) report(err error) {
	e := errs.As(err)
	if !l.markSeen(e.Details["file"] + ":" + e.Details["offset"]) {
		return
	}
	l.count.Inc()
	l.log.Error("detected log corruption; corrupt data is not served and intact data remains available. Run gesta check for a full report and restore the file from a backup",
		"file", e.Details["file"], "offset", e.Details["offset"], "error", err)
}

func (l *corruptionLog) markSeen(location string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen[location] || len(l.seen) == maxCorruptLocations {
		return false
	}
	if l.seen == nil {
		l.seen = map[string]bool{}
	}
	l.seen[location] = true
	return true
}
