package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/constraint"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	minReadyPollInterval = 5 * time.Millisecond
	maxReadyPollInterval = 250 * time.Millisecond
	// A start reports what it waits for after firstReportDelay, and then every reportInterval.
	firstReportDelay = time.Second
	reportInterval   = 5 * time.Second
	// existingStallLimit is how long a start waits for a stalled view or constraint that it has not introduced. The
	// stall may end when the build attaches, but must not keep an application from restarting.
	existingStallLimit = 10 * time.Second
	// failingConstraintLimit is how long a pending constraint may fail for some entities, and thus for their commands.
	failingConstraintLimit = 5 * time.Second
)

// obstacle is a handler, table or constraint that is not ready.
type obstacle struct {
	subject, reason string
	// isStalled is set while it cannot advance. progress changes whenever it does.
	isStalled bool
	progress  float64
	// isNew is set if a stall fails the start.
	isNew bool
	// failing is set for a pending constraint that fails for some entities. failedKeys has those that the caller may read.
	failing    *resource.Resource
	failedKeys []string
}

// stall records since when an obstacle has been stalled at some progress.
type stall struct {
	since    time.Time
	progress float64
}

// buildWait waits until a build is ready.
type buildWait struct {
	plan *buildPlan
	// lastAttach has each kind's Deployment.LastAttach from before the process could attach.
	lastAttach map[string]uint64
	stalls     map[string]stall // by subject
	warnings   []string         // of the latest poll
}

func newBuildWait(p *buildPlan) *buildWait {
	w := &buildWait{plan: p, lastAttach: map[string]uint64{}}
	for _, k := range p.kinds() {
		w.lastAttach[k.Name] = p.Runtime.Deployment(k.Name).LastAttach
	}
	return w
}

// run polls until no obstacle remains, and reports the progress to send.
func (w *buildWait) run(ctx context.Context, send func(*gestav1.StartBuildResponse) error) error {
	backoff := retry.Backoff{Min: minReadyPollInterval, Max: maxReadyPollInterval}
	nextReport := time.Now().Add(firstReportDelay)
	for {
		pending, err := w.poll(ctx)
		if err != nil || len(pending) == 0 {
			return err
		}
		if time.Now().After(nextReport) {
			nextReport = time.Now().Add(reportInterval)
			if err := send(&gestav1.StartBuildResponse{WaitingFor: pending[0].subject + ": " + pending[0].reason}); err != nil {
				return err
			}
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
}

// poll returns the obstacles that the start still waits for.
func (w *buildWait) poll(ctx context.Context) ([]obstacle, error) {
	w.warnings = nil
	if handlers := w.handlers(); len(handlers) > 0 { // an attachment can restart tables and backfills
		return w.trackStalls(ctx, handlers)
	}
	tables, err := w.tables(ctx)
	if err != nil {
		return nil, err
	}
	return w.trackStalls(ctx, slices.Concat(tables, w.constraints(ctx)))
}

// trackStalls returns the obstacles that have not been stalled for too long. The others cause an error or a warning.
func (w *buildWait) trackStalls(ctx context.Context, all []obstacle) (pending []obstacle, err error) {
	earlier := w.stalls
	w.stalls = map[string]stall{}
	for _, o := range all {
		if !o.isStalled {
			pending = append(pending, o)
			continue
		}
		s, wasStalled := earlier[o.subject]
		if !wasStalled || s.progress != o.progress {
			s = stall{since: time.Now(), progress: o.progress}
		}
		w.stalls[o.subject] = s
		message := o.subject + " is stalled: " + o.reason
		switch elapsed := time.Since(s.since); {
		case o.isNew && elapsed >= w.plan.StallThreshold, o.failing != nil && elapsed >= failingConstraintLimit:
			lines := append([]string{message}, w.plan.withdrawConstraints(ctx, all)...)
			return nil, errs.New(errs.Invalid, "service %s cannot become ready, because %s",
				w.plan.hello.Service, strings.Join(lines, "\n")).With("reason", "stalled")
		case !o.isNew && elapsed >= min(existingStallLimit, w.plan.StallThreshold):
			w.warnings = append(w.warnings, message)
		default:
			pending = append(pending, o)
		}
	}
	return pending, nil
}

// handlers returns the served kinds that have no handler with the build's state version. On a node that refolds, only a
// new attachment counts, but a process that repeats its call may have attached already.
func (w *buildWait) handlers() (all []obstacle) {
	p := w.plan
	if !p.declaration.GetServes() {
		return nil
	}
	for _, k := range p.kinds() {
		d := p.Runtime.Deployment(k.Name)
		awaitsRefold := p.Refold && !p.isReconnecting && d.LastAttach == w.lastAttach[k.Name]
		isMissing := !slices.Contains(d.StateVersions, k.StateVersion)
		if awaitsRefold || isMissing {
			all = append(all, obstacle{
				subject: "the handler of " + k.Name, reason: "it has not attached", isStalled: true,
				isNew: isMissing && p.resumed == nil,
			})
		} else if d.IsCheckingFold {
			all = append(all, obstacle{subject: "the handler of " + k.Name, reason: "it is computing a sample of states"})
		}
	}
	return all
}

// tables returns the tables on live nodes that do not answer queries yet. A view is new until a process has become ready
// with it.
func (w *buildWait) tables(ctx context.Context) (all []obstacle, err error) {
	p := w.plan
	names := p.tables()
	if len(names) == 0 || p.ViewProgress == nil {
		return nil, nil
	}
	for _, status := range p.ViewProgress(ctx, names) {
		if status.State == "ready" || p.IsDown(status.Node) {
			continue
		}
		name := describeResource(resource.KindView, status.View)
		r, exists := p.server.store.Resource(resource.KindView, status.View)
		if !exists {
			return nil, errs.New(errs.Unavailable, "%s was deleted during the start; retry to create it again", name)
		}
		all = append(all, obstacle{
			subject: name + " on node " + status.Node, reason: status.Reason,
			isStalled: status.State == "stalled", progress: status.BuildProgress, isNew: r.Use.State() < resource.UseStopped,
		})
	}
	return all, nil
}

// constraints returns the build's constraints that do not cover all entities yet, and warns about duplicates.
func (w *buildWait) constraints(ctx context.Context) (all []obstacle) {
	p := w.plan
	for _, d := range p.files {
		if d.Kind != resource.KindUnique || !p.declaration.GetServes() {
			continue
		}
		r, exists := p.server.store.Resource(d.Kind, d.Name)
		if !exists || !p.maySeeTypes(ctx, topicOf(&r)) {
			continue
		}
		name := describeResource(d.Kind, d.Name)
		switch status := p.ConstraintStatus(ctx, &r); status.State {
		case constraint.Valid:
		case constraint.Violated:
			w.warnings = append(w.warnings, name+": existing entities share a value; see gesta unique describe "+d.Name)
		default:
			own := p.ownConstraint(d.Name)
			o := obstacle{
				subject: name, reason: cmp.Or(status.Reason, fmt.Sprintf("%d entities are checked", status.CheckedEntities)),
				isStalled: status.Reason != "", progress: float64(status.CheckedEntities),
				isNew: own != nil && own.Pending != "",
			}
			if o.isNew && own.Change == r.Version().Change && status.FailedEntities > 0 {
				o.failing, o.failedKeys = &r, status.FailedKeys
			}
			all = append(all, o)
		}
	}
	return all
}
