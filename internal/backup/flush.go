package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// maxFlushWait limits how long a deletion waits for a slow store.
const maxFlushWait = 10 * time.Second

// flushPoint is the name of a restore point that is awaited but not stored. It is not valid in the API.
const flushPoint = ""

// halfOf returns a context that has half of the time that ctx has left.
func halfOf(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(deadline)/2)
	}
	return context.WithCancel(ctx)
}

// Flush waits until the time of the call is restorable. Call it before a deletion, so that the moment before it can be
// restored even if the store fails right afterwards.
//
// A backup must not block the cluster, so Flush skips one that is paused or failing, and gives up after maxFlushWait or
// half of the time that ctx has left.
func (s *Server) Flush(ctx context.Context) {
	ctx, cancelHalf := halfOf(ctx)
	defer cancelHalf()
	ctx, cancel := context.WithTimeout(ctx, maxFlushWait)
	defer cancel()
	var flushed sync.WaitGroup
	for _, one := range s.all() {
		flushed.Go(func() {
			if state := one.fetchStatus(ctx).GetState(); state != Running && state != Uploading {
				return
			}
			if err := one.flush(ctx); err != nil {
				one.log.Warn("the backup did not catch up before a deletion; the last seconds before it may not be restorable", "error", err)
			}
		})
	}
	flushed.Wait()
}

// flush waits until the time of the call is restorable.
func (s *session) flush(ctx context.Context) error {
	_, err := methodCreatePoint.Send(ctx, s.server.leader(coordinatorShard), &gestav1.CreateRestorePointRequest{Name: s.resource.Name, Point: flushPoint})
	return err
}

// drain waits until a restore to the latest state includes every write that was acknowledged before the call. Unlike
// flush, it need not wait for the watermarks, and it fails early if the backup is failing.
func (s *session) drain(ctx context.Context) error {
	_, err := methodDrain.Send(ctx, s.server.leader(coordinatorShard), &gestav1.ListBackupsRequest{Name: s.resource.Name})
	return err
}

// Drain uploads what is pending before the node stops. A follower needs it too, because the quorum may end with it. It
// uses at most half of the time that ctx has left. The error names each backup that may lack acknowledged writes.
func (s *Server) Drain(ctx context.Context) error {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	all := s.all()
	failures := make([]error, len(all))
	var drained sync.WaitGroup
	for i, one := range all {
		drained.Go(func() {
			if err := one.drain(ctx); err != nil {
				failures[i] = fmt.Errorf("backup %s: %w", one.resource.Name, err)
			}
		})
	}
	drained.Wait()
	return errors.Join(failures...)
}

// KeepLeading makes the logs of RunOnLeader available until Close. Call it before the shutdown of a node that has no
// successor, so that Drain also works after the last request has completed.
func (s *Server) KeepLeading() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keepLeading = true
}

// uploadHold is what one backup still needs of a log. Server.mu guards it.
type uploadHold struct {
	// released is the last entry that has been uploaded, or for which the log no longer waits.
	released uint64
	draining bool
}

// hold returns the backup's hold on the local replica of a shard. Server.mu must be held.
func (s *session) hold(shard uint32) *uploadHold {
	key := holdKey{s.resource.Name, shard}
	if s.server.holds[key] == nil {
		s.server.holds[key] = &uploadHold{}
	}
	return s.server.holds[key]
}

type holdKey struct {
	backup string
	shard  uint32
}

// Needs reports whether a backup has yet to upload the entries of a shard up to the given one, so that rewriting or
// deleting them now would leave a gap. That includes a follower's, because it may be the next leader. If so, it starts
// that upload. The entries up to committed are released when the upload ends, or after maxFlushWait. Needs does not block.
func (s *Server) Needs(shard uint32, entry, committed uint64) (needed bool) {
	sessions := s.all()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range sessions {
		hold := one.hold(shard)
		if one.resource.Paused || entry <= hold.released {
			continue
		}
		if needed = true; hold.draining {
			continue
		}
		hold.draining = true
		s.start(func() {
			one.awaitUpload(s.ctx)
			s.mu.Lock()
			defer s.mu.Unlock()
			hold.released, hold.draining = max(hold.released, entry, committed), false
		})
	}
	return needed
}

// awaitUpload drains the backup, and retries for up to maxFlushWait, as during an election. The status reports a failure,
// and the gap.
func (s *session) awaitUpload(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxFlushWait)
	defer cancel()
	for s.drain(ctx) != nil && s.fetchStatus(ctx).GetState() != Diverged {
		if retry.Sleep(ctx, retryInterval) != nil {
			return
		}
	}
}
