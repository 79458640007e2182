package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/health"
)

// maxVerificationAge is the age of the last verification at which a backup has missed its daily one.
const maxVerificationAge = 48 * time.Hour

// recordProgress updates the runner's progress after a round with the resulting status.
func (r *runner) recordProgress(st *gestav1.BackupStatus) {
	answered := true // every shipper has reported since the last progress
	for _, sent := range r.inFlight {
		answered = answered && sent.After(r.advanced)
	}
	switch state := st.GetState(); {
	case state == Retrying:
		r.progress.Fail(errors.New(st.GetReason()))
		return
	case state == Paused, state == Diverged, state == Running && len(r.inFlight) == 0:
		r.progress.Idle()
	case answered && (state == Running || state == Uploading && (st.GetPendingBytes() > 0 || r.c.behind())):
		r.progress.Advance()
	default:
		return
	}
	r.advanced = time.Now()
}

// currentStatus returns the status of the last round, corrected if the backup has hung since.
func (r *runner) currentStatus() *gestav1.BackupStatus {
	st := r.status.Load()
	if _, cause, stalled := r.progress.Stalled(); stalled && st.GetState() != Retrying && st.GetState() != Paused {
		st = proto.CloneOf(st)
		st.State, st.Reason = Retrying, cause
	}
	return st
}

// problems is the health check of a backup on the node of its coordinator.
func (r *runner) problems() []health.Problem {
	st, name := r.status.Load(), r.session.resource.Name
	switch st.GetState() {
	case Paused:
		cause := "the backup is paused, so nothing is uploaded"
		if r.session.resource.AutoPaused {
			cause = "the backup was paused by a restore, a recovery or --paused, so nothing is uploaded"
		}
		return []health.Problem{{Code: health.BackupPaused, Subject: name, Cause: cause, Remedy: "run gesta backup resume --backup " + name}}
	case Diverged:
		return []health.Problem{{
			Code: health.BackupStopped, Subject: name, Cause: "the backup has diverged: " + divergenceOf(st),
			Remedy: "stop the cluster that is a clone or an old copy, and run gesta backup resume --new-timeline --backup " + name + " on the other",
		}}
	}
	all := append(r.progress.Problems(health.BackupStalled, name), r.heartbeats.Problems(health.BackupStalled, name)...)
	report := func(applies bool, code health.Code, format string, args ...any) {
		if applies { // the next rounds may still upload or verify what is missing
			all = append(all, health.Problem{Code: code, Subject: name, Cause: fmt.Sprintf(format, args...), Transient: true})
		}
	}
	verified := r.session.resource.Versions[0].Time
	if st.GetVerified() != nil {
		verified = st.GetVerified().AsTime()
	}
	report(st.GetDamagedObjects() > 0, health.BackupCorrupt, "%d of the objects in %s are missing or corrupt, and have not been uploaded again", st.GetDamagedObjects(), st.GetLocation())
	report(st.GetGaps() > 0, health.BackupGap, "the restorable times have gaps (%d), because events were deleted before they were uploaded, or objects were lost", st.GetGaps())
	report(st.GetState() == Running && r.c.Now().Sub(verified) > maxVerificationAge, health.BackupUnverified, "no verification has finished since %s", verified.UTC().Format(time.RFC3339))
	if failure := r.expiryFailure.Load(); failure != nil {
		report(true, health.BackupExpiryFailing, "%s", *failure)
	}
	if cause := r.inflation.Load(); cause != nil && *cause != "" {
		all = append(all, health.Problem{Code: health.BackupInflated, Subject: name, Cause: *cause})
	}
	return all
}

// watchedStore reports a request that hangs as a problem of the node that has sent it.
type watchedStore struct {
	store   objects.Store
	session *session
}

// watch starts watching a request, and returns the function that ends that.
func (w watchedStore) watch(operation, key string) (done func()) {
	s := w.session
	progress := s.o.Health.NewProgress()
	progress.Working(fmt.Sprintf("waiting for the store at %s to %s %s", s.spec.To, operation, key))
	return s.o.Health.Register(func() []health.Problem {
		if s.ctx.Err() != nil { // a call to an unresponsive mount outlasts its session
			return nil
		}
		return progress.Problems(health.BackupStalled, s.resource.Name)
	})
}

// Put implements objects.Store.
func (w watchedStore) Put(ctx context.Context, key string, data []byte) error {
	defer w.watch("write", key)()
	return w.store.Put(ctx, key, data)
}

// Create implements objects.Store.
func (w watchedStore) Create(ctx context.Context, key string, data []byte) error {
	defer w.watch("write", key)()
	return w.store.Create(ctx, key, data)
}

// Get implements objects.Store.
func (w watchedStore) Get(ctx context.Context, key string) ([]byte, error) {
	defer w.watch("read", key)()
	return w.store.Get(ctx, key)
}

// List implements objects.Store.
func (w watchedStore) List(ctx context.Context, prefix, after string) ([]objects.Info, error) {
	defer w.watch("list", prefix)()
	return w.store.List(ctx, prefix, after)
}

// Delete implements objects.Store.
func (w watchedStore) Delete(ctx context.Context, key string) error {
	defer w.watch("delete", key)()
	return w.store.Delete(ctx, key)
}
