package cluster

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

// slowPeers is a transport whose peers respond only when the test allows it.
type slowPeers struct {
	NoPeers
	called, response chan struct{}
}

func (s slowPeers) Call(context.Context, uint64, string, []byte) ([]byte, error) {
	select {
	case s.called <- struct{}{}:
	default:
	}
	<-s.response
	return nil, errors.New("no response")
}

// corruptLog creates a shard directory that lacks its first segment.
func corruptLog(t *testing.T, dir string) {
	t.Helper()
	log, _, err := seglog.Open(seglog.Options{FS: vfs.OS(), Dir: dir, Shard: 1, SegmentBytes: 4 << 10})
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); len(log.Segments()) < 3; i++ {
		if err := log.Append([]seglog.Entry{{Index: i, Term: 1, Data: seglog.AppendRecord(nil, 1, i, 2, make([]byte, 1000))}}, i); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(log.Close(), os.Remove(filepath.Join(dir, seglog.Name(1)))); err != nil {
		t.Fatal(err)
	}
}

// TestRepairRunsInBackground opens a corrupt shard whose peers are slow. The node must not block, and must report the
// replica as neither stopped nor absent.
func TestRepairRunsInBackground(t *testing.T) {
	dir, net := t.TempDir(), slowPeers{called: make(chan struct{}, 1), response: make(chan struct{})}
	corruptLog(t, dir)
	h := New(Options{
		Transport: net, Logger: slog.New(slog.DiscardHandler), Clock: clock.System(), Identity: Identity{Replica: 1, Groups: []uint32{1}},
		Shard: func(number uint32) shard.Options {
			return shard.Options{Config: shard.Config{Number: number, Replica: 1, Limits: limits.Default(), Logger: slog.New(slog.DiscardHandler)}, FS: vfs.OS(), Dir: dir, IndexDir: t.TempDir()}
		},
	})
	h.meta = openMeta(t, 1)
	if err := h.meta.PutShard(t.Context(), meta.Shard{Number: 1, Initial: []uint64{1, 2}, Replicas: []uint64{1, 2}, Factor: 2}, 0); err != nil {
		t.Fatal(err)
	}
	h.manager.openShards()
	if !h.isClaimed(1) || h.Stopped(1) != nil {
		t.Fatalf("openShards waited for the repair: %v", h.Stopped(1))
	}
	<-net.called
	if _, err := h.rescuer.handleSurvivorInfo(t.Context(), shardRequest{1}); errs.CodeOf(err) != errs.Unavailable {
		t.Errorf("survivor query during the repair returned %v, want unavailable", err)
	}
	close(net.response)
	h.life.running.Wait()
	if errs.CodeOf(h.Stopped(1)) != errs.Corrupt || h.isClaimed(1) {
		t.Errorf("after the failed repair, the stop reason is %v, want corrupt", h.Stopped(1))
	}
	h.life.stop()
}
