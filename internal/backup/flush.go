package backup

import (
	"context"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// maxFlushWait limits how long Flush waits for a slow store.
const maxFlushWait = 10 * time.Second

// Flush waits until the backups contain every write that was acknowledged before the call. Call it before a deletion
// that rewrites files at once, so that the moment before the deletion can be restored.
//
// A backup must not block the cluster, so Flush skips one that is paused or failing, and gives up after maxFlushWait or
// half of the time that ctx has left.
func (s *Server) Flush(ctx context.Context) {
	wait := maxFlushWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var flushed sync.WaitGroup
	for _, one := range s.all() {
		flushed.Go(func() {
			if state := one.fetchStatus(ctx).GetState(); state != Running && state != Uploading {
				return
			}
			q := &gestav1.CreateRestorePointRequest{Name: one.resource.Name, Point: flushPoint}
			if _, err := methodCreatePoint.Send(ctx, s.leader(coordinatorShard), q); err != nil {
				one.log.Warn("the backup did not catch up before a deletion; the last seconds before it may not be restorable", "error", err)
			}
		})
	}
	flushed.Wait()
}

// flushPoint is the name of a restore point that is awaited but not stored. It is not valid in the API.
const flushPoint = ""
