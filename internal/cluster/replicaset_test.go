package cluster

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
)

func TestDirectoryClaimIsExclusive(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	rs := replicaSet{life: &lifecycle{ctx: ctx}, claimed: map[uint32]bool{}}
	if !rs.claim(1) || !rs.claim(2) {
		t.Fatal("cannot claim free directories")
	}
	if rs.claim(1) {
		t.Error("claimed a directory twice")
	}
	rs.unclaim(1)
	if !rs.claim(1) {
		t.Error("cannot claim a released directory")
	}
	stop()
	if rs.claim(3) {
		t.Error("claimed a directory while the host is closing")
	}
}

func TestFailedOpenIsRetriedAfterDelay(t *testing.T) {
	now, failure := clock.NewManual(time.Unix(1000, 0)), errors.New("disk failure")
	rs := replicaSet{o: &Options{Clock: now, Logger: slog.New(slog.DiscardHandler)}, stopped: map[uint32]openFailure{}}
	rs.recordStopped(1, failure)
	now.Advance(openRetryInterval)
	if rs.mayOpen(1) || !errors.Is(rs.Stopped(1), failure) {
		t.Errorf("during the delay: may open %t, stop reason %v; want false, %v", rs.mayOpen(1), rs.Stopped(1), failure)
	}
	now.Advance(time.Nanosecond)
	if !rs.mayOpen(1) {
		t.Error("the replica is not retried after the delay")
	}
	rs.recordStopped(1, nil)
	if err := rs.Stopped(1); err != nil {
		t.Errorf("after a successful open, the stop reason is %v", err)
	}
}
