package committed

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/subscription"
)

// The values of workerState and phase.
const (
	workerRunning    = "running"
	workerRecovering = "recovering"
	workerParked     = "parked"

	phasePending   = "pending"
	phaseSnapshot  = "snapshot"
	phaseStreaming = "streaming"
)

type ingestableStatus struct {
	WorkerState        string          `json:"workerState"`
	Phase              string          `json:"phase"`
	SnapshotProgress   []tableProgress `json:"snapshotProgress"`
	Position           string          `json:"position"`
	Lag                uint64          `json:"lag"`
	LagUnit            string          `json:"lagUnit"`
	CaughtUp           bool            `json:"caughtUp"`
	ReSnapshotRequired bool            `json:"reSnapshotRequired"`
	Message            string          `json:"message,omitempty"`
}

type tableProgress struct {
	Table    string `json:"table"`
	Topic    string `json:"topic"`
	Complete bool   `json:"complete"`
}

func getIngestableStatus(r *request) (any, error) { return r.confirmedStatus(r.ctx, r.id()) }

// catchUpTimeout is how long a status request waits for an ingestable to reach the end of its database's log.
const catchUpTimeout = 2 * time.Second

// confirmedStatus is like ingestableStatus, but confirms CaughtUp with the database. A source's own lag is only a
// periodic sample, and MySQL has none in bytes.
func (s *session) confirmedStatus(ctx context.Context, id string) (*ingestableStatus, error) {
	status, err := s.ingestableStatus(ctx, id)
	if err != nil || !status.CaughtUp {
		return status, err
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if s.AwaitStreamed(ctx, nameOf(id)) != nil {
		status.CaughtUp = false
		status.Lag = 1
	}
	return status, nil
}

func (s *session) ingestableStatus(ctx context.Context, id string) (*ingestableStatus, error) {
	e, err := s.find(ctx, document.KindIngestable, id, "not_found")
	if err != nil {
		return nil, err
	}
	source, err := s.sourceStatus(ctx, id)
	if err != nil {
		return nil, err
	}
	status := ingestableStatusOf(e.current().Ingestable, source)
	if s.runsNoWorkers(ctx) || s.Settings.SafeMode && source.GetPhase() == "" {
		status.WorkerState, status.Message = workerParked, safeModeMessage
	}
	sweeps, err := s.pendingSweeps(ctx, e.current().Inherited)
	status.CaughtUp = status.CaughtUp && len(sweeps) == 0
	return status, err
}

// sourceStatus returns the status of an ingestable's source, or nil.
func (s *session) sourceStatus(ctx context.Context, id string) (*gestav1.SourceStatus, error) {
	list, err := s.sources().ListSources(ctx, &gestav1.ListSourcesRequest{Name: nameOf(id)})
	if len(list.GetSources()) == 0 {
		return nil, err
	}
	return list.GetSources()[0], nil
}

const safeModeMessage = "COMMITTED_SAFE_MODE is set"

// runsNoWorkers reports whether this node would run the ingestables and syncables if it were not in safe mode.
func (s *session) runsNoWorkers(ctx context.Context) bool {
	return s.Settings.SafeMode && s.isLeader(ctx)
}

func ingestableStatusOf(in *document.Ingestable, source *gestav1.SourceStatus) *ingestableStatus {
	status := &ingestableStatus{
		WorkerState: workerRunning, Phase: phaseSnapshot, Position: source.GetPosition(), Lag: source.GetLagBytes(), LagUnit: "bytes",
		Message: cmp.Or(source.GetReason(), strings.Join(source.GetWarnings(), "; ")),
	}
	switch source.GetState() {
	case "retrying":
		status.WorkerState = workerRecovering
	case "stopped", "paused":
		status.WorkerState, status.ReSnapshotRequired = workerParked, wiretext.NeedsResync(source.GetReason())
	}
	switch {
	case source.GetPhase() == "":
		status.Phase = phasePending
	case source.GetPhase() == "streaming" && !slices.ContainsFunc(source.GetTables(), isUnfinished):
		status.Phase = phaseStreaming
	}
	for _, topic := range in.Topics {
		for _, table := range topic.Rows.Tables {
			unfinished := slices.ContainsFunc(source.GetTables(), func(t *gestav1.TableSnapshot) bool {
				return isUnfinished(t) && isSnapshotOf(t, table)
			})
			status.SnapshotProgress = append(status.SnapshotProgress, tableProgress{table, topic.Rows.Topic, status.Phase != phasePending && !unfinished})
		}
	}
	status.CaughtUp = status.WorkerState == workerRunning && status.Phase == phaseStreaming && status.Lag == 0
	return status
}

func isSnapshotOf(t *gestav1.TableSnapshot, table string) bool {
	return strings.HasSuffix(strings.ToLower("."+t.GetTable()), strings.ToLower("."+table))
}

func isUnfinished(t *gestav1.TableSnapshot) bool { return t.GetState() != "done" }

// stuckAfter is how long a failing commit must have waited before its syncable counts as stuck.
const stuckAfter = 30 * time.Second

type syncableStatus struct {
	WorkerState     string `json:"workerState"`
	Stuck           bool   `json:"stuck"`
	CheckpointIndex uint64 `json:"checkpointIndex"`
	HeadIndex       uint64 `json:"headIndex"`
	Lag             uint64 `json:"lag"`
	CaughtUp        bool   `json:"caughtUp"`
	DeadLetters     int    `json:"deadLetters"`
	OwnerNode       uint64 `json:"ownerNode"`

	AcknowledgedDeadLetters int     `json:"acknowledgedDeadLetters"`
	LastDeadLetterIndex     uint64  `json:"lastDeadLetterIndex,omitempty"`
	ReadPosition            *uint64 `json:"readPosition,omitempty"`
	// These are set only if the syncable is stuck or parked.
	Index   uint64    `json:"index,omitempty"`
	Since   time.Time `json:"since,omitzero"`
	Message string    `json:"message,omitempty"`
}

// lane returns a syncable and the status of its only lane.
func (r *request) lane(id string) (entry, *gestav1.SubscriptionLane, error) {
	e, err := r.find(r.ctx, document.KindSyncable, id, "not_found")
	if err != nil {
		return e, nil, err
	}
	idle := &gestav1.SubscriptionLane{State: subscription.Stopped, Reason: safeModeMessage}
	if r.runsNoWorkers(r.ctx) {
		return e, idle, nil
	}
	list, err := r.subscriptions().ListSubscriptions(r.ctx, &gestav1.ListSubscriptionsRequest{Name: nameOf(e.id)})
	if err != nil {
		return e, nil, err
	}
	if len(list.GetLanes()) == 0 {
		return e, nil, errs.New(errs.NoLeader, "no node runs the syncable; retry")
	}
	if r.Settings.SafeMode && list.GetLanes()[0].GetPosition() == "" { // no node has reported it
		return e, idle, nil
	}
	return e, list.GetLanes()[0], nil
}

func (r *request) subscriptions() gestav1.SubscriptionsClient {
	return gestav1.NewSubscriptionsClient(r.admin)
}

func getSyncableStatus(r *request) (any, error) {
	status, err := r.syncableStatus(r.id())
	if wanted, _ := strconv.ParseBool(r.http.URL.Query().Get("readPosition")); wanted && err == nil {
		status.ReadPosition = &status.CheckpointIndex
	}
	return status, err
}

func (r *request) syncableStatus(id string) (*syncableStatus, error) {
	e, lane, err := r.lane(id)
	if err != nil {
		return nil, err
	}
	v := e.current()
	// The lane's own lag is only an upper bound, so look for the first commit after its checkpoint.
	checkpoint, _ := position.Parse(lane.GetPosition()) // zero if it is not known yet
	pending, err := r.firstCommitEnd(v.Delivery().Topics, checkpoint)
	status := syncableStatusOf(lane, &pending, time.Now())
	status.OwnerNode = nodeNumber(r.leader(r.ctx))
	return status, cmp.Or(err, r.countDeadLetters(e, lane, status))
}

func isParked(lane *gestav1.SubscriptionLane) bool {
	return lane.GetState() == subscription.Stopped || lane.GetState() == subscription.Paused
}

// firstCommitEnd returns the last entity of the first commit that the types have after a position. Its offset is 0 if
// there is none.
func (r *request) firstCommitEnd(types []string, after position.Position) (first eventwire.Recorded, err error) {
	for _, id := range types {
		spec := entitiesAfter(nameOf(id), after)
		spec.Commits = true
		var end eventwire.Recorded
		err = errors.Join(err, r.scan(r.ctx, spec, func(e *eventwire.Recorded, _ position.Position) bool {
			end = *e
			return !e.EndsCommit
		}))
		// The parts of one commit have the same time.
		if end.Offset != 0 && (first.Offset == 0 || end.RecordedTime.Before(first.RecordedTime) ||
			end.RecordedTime.Equal(first.RecordedTime) && end.Offset > first.Offset) {
			first = end
		}
	}
	return first, err
}

// syncableStatusOf describes a lane. pending is the last event of its first undelivered commit, or has the offset 0.
func syncableStatusOf(lane *gestav1.SubscriptionLane, pending *eventwire.Recorded, now time.Time) *syncableStatus {
	status := &syncableStatus{
		WorkerState: workerRunning, CheckpointIndex: lane.GetOffset(), HeadIndex: max(lane.GetHead(), lane.GetOffset(), pending.Offset),
		CaughtUp: pending.Offset == 0,
	}
	if status.CaughtUp {
		status.CheckpointIndex = status.HeadIndex
	} else {
		status.Lag = max(lane.GetLag(), 1)
	}
	switch {
	case isParked(lane):
		status.WorkerState = workerParked
	case lane.GetState() == subscription.Retrying:
		status.Stuck = !status.CaughtUp && now.Sub(pending.RecordedTime) >= stuckAfter
	}
	if status.Stuck || status.WorkerState == workerParked {
		status.Index, status.Since, status.Message = pending.Offset, pending.RecordedTime, inSyncableTerms(lane.GetReason())
	}
	return status
}
