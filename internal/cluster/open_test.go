package cluster

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/vfs"
)

// slowPeers is a network on which the answers of peers are long in coming.
type slowPeers struct {
	Alone
	asked, response chan struct{}
}

func (s slowPeers) Call(context.Context, uint64, string, []byte) ([]byte, error) {
	select {
	case s.asked <- struct{}{}:
	default:
	}
	<-s.response
	return nil, errors.New("nobody knows")
}

// damagedLog makes a shard's folder that lacks its first segment.
func damagedLog(t *testing.T, dir string) {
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

// TestMendBesideTheRest has a damaged shard whose peers take their time: the node goes on opening others, and says of the damaged one neither that it is lost nor that it has none.
func TestMendBesideTheRest(t *testing.T) {
	dir, net := t.TempDir(), slowPeers{asked: make(chan struct{}, 1), response: make(chan struct{})}
	damagedLog(t, dir)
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
	h.openShards()
	if !h.isClaimed(1) || h.Stopped(1) != nil {
		t.Fatalf("the node waited until the shard was mended, or not: %v", h.Stopped(1))
	}
	<-net.asked
	if _, err := h.handleSurvivorInfo(t.Context(), []byte(`{"shard":1}`)); errs.CodeOf(err) != errs.Unavailable {
		t.Errorf("asked for what it holds of the shard, the node says %v", err)
	}
	close(net.response)
	h.running.Wait()
	if errs.CodeOf(h.Stopped(1)) != errs.Corrupt || h.isClaimed(1) {
		t.Errorf("nobody could help, and the shard's replica is stopped because of %v", h.Stopped(1))
	}
	h.stop()
}
