package transport

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"sync"
)

// mostRemembered bounds what is remembered of what was said.
const mostRemembered = 1024

// once logs what would else be logged with every attempt.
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

// named are the log's fields for a peer, which may not have told its name yet.
func named(node string, incarnation uint64) []any {
	fields := []any{"incarnation", hex(incarnation)}
	if node == "" {
		return fields
	}
	return append([]any{"node", node}, fields...)
}

// forget lets what begins with key be said again.
func (o *once) forget(key string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.said, func(k string, _ bool) bool { return strings.HasPrefix(k, key) })
}
