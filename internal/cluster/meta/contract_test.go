package meta_test

import (
	"context"
	"log/slog"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// cursorAdapter adapts the cursor API to the gateway's types.
type cursorAdapter struct{ *meta.Meta }

func (n cursorAdapter) Cursor(name string) (gatewaytest.Cursor, bool) {
	c, ok := n.Meta.Cursor(name)
	return gatewaytest.Cursor(c), ok
}

func (n cursorAdapter) Cursors(prefix, after string, limit int) (list []gatewaytest.Cursor, more bool) {
	found, more := n.Meta.Cursors(prefix, after, limit)
	for _, c := range found {
		list = append(list, gatewaytest.Cursor(c))
	}
	return list, more
}

func (n cursorAdapter) SetCursor(ctx context.Context, name, position, owner string, expect *string) (gatewaytest.Cursor, error) {
	c, err := n.Meta.SetCursor(ctx, name, position, owner, expect)
	return gatewaytest.Cursor(c), err
}

func openOn(t *testing.T, disk *crashfs.FS) *meta.Meta {
	t.Helper()
	m, err := meta.Open(meta.Options{FS: disk, Dir: "meta", Replica: 1, Voters: []uint64{1}, MaxTopics: 10, Clock: clock.System(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// Acknowledged changes survive a power failure.
func TestCursorContract(t *testing.T) {
	disk := crashfs.New(1)
	m := openOn(t, disk)
	gatewaytest.CursorsContract(t, cursorAdapter{m})
	before, _ := m.Cursors("", "", 10)
	cut := disk.CrashKeepSynced()
	_ = m.Close() // its disk has crashed

	m = openOn(t, cut)
	defer func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	}()
	after, more := m.Cursors("", "", 10)
	if len(before) != 2 || !slices.Equal(before, after) || more {
		t.Errorf("before the power failure %v, after it %v %v", before, after, more)
	}
}
