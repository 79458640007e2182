package transport

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"sync"
)

// maxLoggedKeys limits the number of keys that a dedupLogger remembers.
const maxLoggedKeys = 1024

// dedupLogger logs a message once per key instead of on every retry.
type dedupLogger struct {
	log    *slog.Logger
	mu     sync.Mutex
	logged map[string]bool
}

// warn is like logAt with the warning level.
func (o *dedupLogger) warn(key, text string, args ...any) {
	o.logAt(slog.LevelWarn, key, text, args...)
}

// logAt logs a message, unless one with the same key has been logged and not forgotten.
func (o *dedupLogger) logAt(level slog.Level, key, text string, args ...any) {
	o.mu.Lock()
	known := o.logged[key]
	if !known {
		if len(o.logged) >= maxLoggedKeys || o.logged == nil {
			o.logged = map[string]bool{}
		}
		o.logged[key] = true
	}
	o.mu.Unlock()
	if !known {
		o.log.Log(context.Background(), level, text, args...)
	}
}

// peerLogFields returns the log fields for a peer, whose node ID may not be known yet.
func peerLogFields(node string, incarnation uint64) []any {
	fields := []any{"incarnation", hex(incarnation)}
	if node == "" {
		return fields
	}
	return append([]any{"node", node}, fields...)
}

// forget allows messages whose keys have the given prefix to be logged again.
func (o *dedupLogger) forget(key string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.logged, func(k string, _ bool) bool { return strings.HasPrefix(k, key) })
}
