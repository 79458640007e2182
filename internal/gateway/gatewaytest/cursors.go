package gatewaytest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Cursor is an alias for tests that may not import package gateway.
type Cursor = gateway.Cursor

// Cursors is an in-memory gateway.Cursors.
type Cursors struct {
	mu   sync.Mutex
	all  map[string]Cursor
	fail error
}

// NewCursors returns an empty set of cursors.
func NewCursors() *Cursors { return &Cursors{all: map[string]Cursor{}} }

// Fail makes every change fail with err until Fail(nil) is called.
func (c *Cursors) Fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fail = err
}

// Cursor implements gateway.Cursors.
func (c *Cursors) Cursor(name string) (Cursor, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	found, ok := c.all[name]
	return found, ok
}

// Cursors implements gateway.Cursors.
func (c *Cursors) Cursors(prefix, after string, limit int) (list []Cursor, more bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(c.all)) {
		if strings.HasPrefix(name, prefix) && name > after {
			list = append(list, c.all[name])
		}
	}
	return list[:min(len(list), limit)], len(list) > limit
}

// SetCursor implements gateway.Cursors.
func (c *Cursors) SetCursor(_ context.Context, name, position, owner string, expect *string) (Cursor, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fail != nil {
		return Cursor{}, c.fail
	}
	if was := c.all[name].Position; expect != nil && was != *expect {
		return Cursor{}, errs.New(errs.Conflict, "cursor %s is at %q, expected %q", name, was, *expect).With("cursor", name).With("actual_position", was)
	}
	if was, ok := c.all[name]; ok {
		owner = was.Owner
	}
	c.all[name] = Cursor{Name: name, Position: position, Updated: time.Unix(1, 0), Owner: owner}
	return c.all[name], nil
}

// DeleteCursor implements gateway.Cursors.
func (c *Cursors) DeleteCursor(_ context.Context, name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fail != nil {
		return c.fail
	}
	if _, ok := c.all[name]; !ok {
		return errs.New(errs.NotFound, "cursor %s not found", name).With("cursor", name)
	}
	delete(c.all, name)
	return nil
}
