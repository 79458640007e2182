package transport

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"sync"
)

// maxLoggedKeys limits the number of keys that a dedupLogger remembers.
const mostRemembered = 1024

// dedupLogger logs a message once per key instead of on every retry.
type once struct {
	log  *slog.Logger
	mu   sync.Mutex
	said map[string]bool
}

func (o *once) warn(key, text string, args ...any) { o.say(slog.LevelWarn, key, text, args...) }

func (o *once) say(level slog.Level, key, text string, args ...any) {
	o.mu.Lock()
	known := o.said[key]
	if !known {
		if len(o.said) >= mostRemembered || o.said == nil {
			o.said = map[string]bool{}
		}
		o.said[key] = true
	}
	o.mu.Unlock()
	if !known {
		o.log.Log(context.Background(), level, text, args...)
	}
}

// peerLogFields returns the log fields for a peer, whose node ID may not be known yet.
func named(node string, incarnation uint64) []any {
	fields := []any{"incarnation", hex(incarnation)}
	if node == "" {
		return fields
	}
	return append([]any{"node", node}, fields...)
}

// forget allows messages whose keys have the given prefix to be logged again.
func (o *once) forget(key string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.said, func(k string, _ bool) bool { return strings.HasPrefix(k, key) })
}
