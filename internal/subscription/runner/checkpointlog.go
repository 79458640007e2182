package runner

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// Log provides access to a shard on its leader, for one Raft term.
type Log interface {
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error)
	Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error)
	Append(ctx context.Context, commit *event.Commit) (event.Outcome, error)
}

// checkpointLog stores a checkpoint in the shard's log, as a stream of a system topic that is folded like an entity.
// Each event holds a delta, and every snapshotInterval events a commit also holds the full checkpoint.
type checkpointLog struct {
	log       Log
	key       string
	revision  uint64                  // of the stream, as last read or written
	last      subscription.Checkpoint // the checkpoint at that revision
	changes   int                     // number of deltas since the last full checkpoint
	noBarrier bool                    // read the leader's local state without a barrier
}

const (
	checkpointDeltaType = "cursor.moved"
	checkpointFullType  = "cursor"
	// checkpointRewriteType is the type of an event that repeats a checkpoint, so that retention can delete earlier
	// events.
	checkpointRewriteType = "cursor.carried"
	snapshotInterval      = 100
	// loadBytes is the size of one read of a checkpoint stream.
	loadBytes = 1 << 20
)

// checkpointsOf returns the stream that stores a lane's checkpoint in its shard.
func checkpointsOf(log Log, l subscription.Lane) *checkpointLog {
	return &checkpointLog{log: log, key: fmt.Sprintf("%s/%d", l.Subscription, l.Number)}
}

// LoadCheckpoint reads a lane's checkpoint from the log. It returns the zero value if there is none.
func LoadCheckpoint(ctx context.Context, log Log, l subscription.Lane) (subscription.Checkpoint, error) {
	at, _, err := checkpointsOf(log, l).load(ctx)
	return at, err
}

// loadOr is like load, but returns a checkpoint at start if there is none.
func (k *checkpointLog) loadOr(ctx context.Context, start position.Position) (at subscription.Checkpoint, found bool, err error) {
	if at, found, err = k.load(ctx); !found {
		at.Position = start
	}
	return at, found, err
}

// replace writes a checkpoint after the newest one. It serves for the copy of a TxSink's checkpoint.
func (k *checkpointLog) replace(ctx context.Context, at subscription.Checkpoint) error {
	if _, _, err := k.load(ctx); err != nil {
		return err
	}
	return k.write(ctx, at)
}

// commit returns the commit that appends an event after the known revision. full is a full checkpoint, or nil.
func (k *checkpointLog) commit(typ string, data, full []byte) *event.Commit {
	e := event.Event{ID: rand.Text(), Type: typ, ContentType: "application/json", Data: data}
	var snapshot *event.State
	if full != nil {
		snapshot = &event.State{Version: 1}
		snapshot.Type, snapshot.ContentType, snapshot.Data = checkpointFullType, e.ContentType, full
	}
	c := event.NewSystem(event.Cursors, k.key, event.Expect{Kind: event.Exact, Revision: k.revision}, &e, snapshot)
	c.FreesSpace = true // the write releases delivered events for deletion
	return c
}

// load reads the checkpoint. found is false if there is none yet.
func (k *checkpointLog) load(ctx context.Context) (at subscription.Checkpoint, found bool, err error) {
	spec := event.LoadSpec{Topic: []byte(event.Cursors), Key: []byte(k.key), MaxBytes: loadBytes, Barrier: !k.noBarrier,
		Accept: event.SnapshotSelector{Type: checkpointFullType, Versions: []uint32{1}}}
	k.changes, at = 0, subscription.Checkpoint{}
	for more := true; more; {
		l, err := k.log.Load(ctx, spec)
		if errs.CodeOf(err) == errs.Trimmed && spec.After > 0 { // a full checkpoint has been written in the meantime
			k.changes, at, spec.After = 0, subscription.Checkpoint{}, 0
			continue
		}
		if err != nil {
			return at, false, err
		}
		if l.Snapshot != nil {
			if err := at.Apply(l.Snapshot.Data); err != nil {
				return at, false, err
			}
		}
		for _, recorded := range l.Events {
			var r eventwire.Recorded
			if err := eventwire.DecodeRecorded(recorded, &r); err != nil {
				return at, false, err
			}
			if err := at.Apply(r.Data); err != nil {
				return at, false, err
			}
			k.changes++
		}
		k.revision, spec.After, more = l.Revision, l.Revision, l.More
	}
	k.last = at.Clone()
	return at, k.revision > 0, nil
}

// write appends a checkpoint after the last known one. It retries with the same event ID: indefinitely after an unknown
// outcome, and for a limited time after a rejection. It returns ErrCheckpointConflict if another worker has written a
// checkpoint.
func (k *checkpointLog) write(ctx context.Context, c subscription.Checkpoint) error {
	var full []byte
	if k.revision == 0 || k.changes >= snapshotInterval {
		full = c.Encode()
	}
	commit := k.commit(checkpointDeltaType, c.EncodeDelta(&k.last), full)
	began, inDoubt := time.Now(), false
	for wait := lane.TransientBackoff; ; wait = min(2*wait, time.Second) {
		_, err := k.log.Append(ctx, commit)
		switch errs.CodeOf(err) {
		case errs.UnknownOutcome, errs.Busy, errs.NoSpace, errs.Unavailable:
			inDoubt = inDoubt || errs.CodeOf(err) == errs.UnknownOutcome
			if !inDoubt && time.Since(began) > lane.CheckpointInterval || retry.Sleep(ctx, wait) != nil {
				return err
			}
			continue
		case errs.Conflict:
			if !k.skipRewrites(ctx) {
				return subscription.ErrCheckpointConflict
			}
			commit.Streams[0].Expect.Revision = k.revision
			continue
		}
		if err == nil {
			k.revision++
			k.last = c
			if k.changes++; full != nil {
				k.changes = 0
			}
		}
		return err
	}
}

// skipRewrites reports whether all events after the known checkpoint were written by RewriteCheckpoint. If so, it
// advances the known revision past them.
func (k *checkpointLog) skipRewrites(ctx context.Context) bool {
	l, err := k.log.Load(ctx, event.LoadSpec{Topic: []byte(event.Cursors), Key: []byte(k.key), After: k.revision, MaxBytes: loadBytes, Barrier: true})
	if err != nil || l.More || len(l.Events) == 0 {
		return false
	}
	for _, recorded := range l.Events {
		var v eventwire.View
		if eventwire.ViewRecorded(recorded, &v) != nil || string(v.Type) != checkpointRewriteType {
			return false
		}
	}
	k.revision = l.Revision
	return true
}

// RewriteCheckpoint appends a full copy of the checkpoint in a stream, so that retention can delete the stream's
// earlier events. The lane's worker is not affected.
func RewriteCheckpoint(ctx context.Context, log Log, key string) error {
	k := checkpointLog{log: log, key: key}
	at, found, err := k.load(ctx)
	if err != nil || !found {
		return err
	}
	data := at.Encode()
	_, err = log.Append(ctx, k.commit(checkpointRewriteType, data, data))
	return err
}
