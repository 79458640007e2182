package apply

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/constraint"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// sampledEntities is the number of existing entities on which a changed constraint is tried.
	sampledEntities = 20
	// constraintTimeout limits how long a request waits for its constraints to take effect.
	constraintTimeout      = 5 * time.Second
	constraintPollInterval = 10 * time.Millisecond
)

// uniqueChecker is the checker of unique constraints.
type uniqueChecker struct {
	baseChecker
	log        LogReader
	entities   entityFinder
	stateAfter stateFunc
	status     func(ctx context.Context, r *resource.Resource) *gestav1.ConstraintStatus
}

// extraPermissions returns the permission of a handler, because a constraint rejects commands.
func (*uniqueChecker) extraPermissions() []authz.Action { return []authz.Action{authz.Serve} }

func (*uniqueChecker) errForbidden(r *resource.Resource, v *resource.Version) error {
	return errs.New(errs.Forbidden, "version %d of unique constraint %s requires manage_views and serve on its topic; "+
		"use another name, or ask an admin", v.Change, r.Name).With("constraint", r.Name)
}

func (*uniqueChecker) delete(ctx context.Context, d *deletion) error { return d.deleteChecked(ctx) }

// tryConstraints rejects a constraint that cannot be evaluated on a sample of entities, since it would fail their
// commands. It warns if none of them claims a value, because has() hides a misspelled field.
func (uc *uniqueChecker) tryConstraints(ctx context.Context, p *plan) error {
	var problems resource.Problems
	limit := sampledEntities
	if p.started { // a refusal, unlike a withdrawal, does not affect the running builds
		limit = evidenceEvents
	}
	for c, u := range modified[*resource.Unique](p) {
		if p.force || p.refold || c.Action == resource.Renamed {
			continue
		}
		sample, err := uc.trySet(ctx, u.Topic, constraint.NewSet(c.New), limit)
		if err != nil {
			remedy := "pass --force to apply it anyway"
			if p.started {
				remedy = "a constraint must also accept the states of the previous build"
			}
			problems.Add(c.Problem("", "%s. The commands of an existing entity would fail; %s", errs.As(err).Message, remedy))
		} else if sample.entities > 0 && sample.values == 0 {
			c.note("warning: none of the latest entities claims a value; " +
				"compare the field names in value and where with the output of gesta state")
		}
	}
	return problems.Err()
}

// claimSample counts the entities on which constraints were evaluated, and the values that they claim.
type claimSample struct{ entities, values int }

// trySet evaluates constraints on the entities that have changed last. It skips those whose states are unavailable,
// which the backfill reports.
func (uc *uniqueChecker) trySet(
	ctx context.Context, topic string, set *constraint.Set, limit int,
) (sample claimSample, failure error) {
	if uc.stateAfter == nil || !uc.entities.handlerEvidence(topic).certain {
		return sample, nil
	}
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	seen := map[string]bool{}
	newest := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(topic), From: event.Point{Kind: event.End}, Backwards: true, Limit: evidenceEvents,
	}
	_, _ = findEvent(ctx, uc.log, newest, func(v *eventwire.View) (done bool) {
		key := string(v.Key)
		if seen[key] {
			return false
		}
		seen[key] = true
		if state, err := uc.stateAfter(ctx, topic, key, v.Revision, nil); err == nil && state != nil {
			claims, err := set.Claims(v.Key, &state.Payload)
			if err != nil {
				failure = err
				return true
			}
			sample.entities++
			sample.values += len(claims.Values)
		}
		return len(seen) == limit
	})
	return sample, failure
}

// awaitConstraints waits until the changed constraints are enforced, and adds a note to those that are not valid yet.
func (uc *uniqueChecker) awaitConstraints(ctx context.Context, p *plan) {
	ctx, cancel := context.WithTimeout(ctx, constraintTimeout)
	defer cancel()
	for c := range modified[*resource.Unique](p) {
		if c.Action == resource.Renamed || uc.status == nil || p.started { // a start waits after its handlers attach
			continue
		}
		r := &c.New
		status := uc.status(ctx, r)
		for isStarting(status) && retry.Sleep(ctx, constraintPollInterval) == nil {
			status = uc.status(ctx, r)
		}
		switch status.GetState() {
		case constraint.Valid:
		case constraint.Violated:
			c.note("warning: existing entities share a value; see gesta unique describe " + r.Name)
		default:
			c.note(fmt.Sprintf("the values of existing entities are being recorded, "+
				"which needs a handler; to wait for that, run: gesta unique wait %s", r.Name))
		}
	}
}

// isStarting reports whether a constraint's backfill has neither made progress nor failed.
func isStarting(s *gestav1.ConstraintStatus) bool {
	isIdle := s.GetState() == constraint.Building && s.GetCheckedEntities() == 0 && s.GetReason() == ""
	return isIdle || s.GetState() == constraint.Unknown
}
