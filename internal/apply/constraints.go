package apply

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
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

// checkConstraintExpression compiles the expression in a field of a unique constraint.
func checkConstraintExpression(field, text string) error {
	_, err := constraint.CompileExpression(field, text)
	return err
}

// changesConstraint reports whether an effect creates or edits a unique constraint.
func changesConstraint(e *resource.Effect) bool {
	return e.New.Kind == resource.KindUnique && (e.Action == resource.Created || e.Action == resource.Changed)
}

// tryConstraints rejects a constraint that cannot be evaluated on a sample of entities, since it would fail their
// commands. It warns if none of them claims a value, because has() hides a misspelled field.
func (s *Server) tryConstraints(ctx context.Context, all []*resource.Declaration, effects []resource.Effect,
	resp []*gestav1.ResourceEffect, force bool) error {
	var problems resource.Problems
	for i, d := range all {
		if force || !changesConstraint(&effects[i]) {
			continue
		}
		sample, err := s.trySet(ctx, d.Body.(*resource.Unique).Topic, constraint.NewSet(effects[i].New))
		if err != nil {
			problems.Add(d.Problem("", "%s. The commands of an existing entity would fail; pass --force to apply it anyway",
				errs.As(err).Message))
		} else if sample.entities > 0 && sample.values == 0 {
			resp[i].Notes = append(resp[i].Notes, "warning: none of the latest entities claims a value; "+
				"compare the field names in value and where with the output of gesta state")
		}
	}
	return problems.Err()
}

// claimSample counts the entities on which constraints were evaluated, and the values that they claim.
type claimSample struct{ entities, values int }

// trySet evaluates constraints on the entities that have changed last. It skips those whose states are unavailable,
// which the backfill reports.
func (s *Server) trySet(ctx context.Context, topic string, set *constraint.Set) (sample claimSample, failure error) {
	if s.StateAfter == nil || !s.handlerEvidence(topic).certain {
		return sample, nil
	}
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	seen := map[string]bool{}
	newest := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(topic), From: event.Point{Kind: event.End}, Backwards: true, Limit: evidenceEvents,
	}
	_, _ = s.findEvent(ctx, newest, func(v *eventwire.View) (done bool) {
		key := string(v.Key)
		if seen[key] {
			return false
		}
		seen[key] = true
		if state, err := s.StateAfter(ctx, topic, key, v.Revision, nil); err == nil && state != nil {
			claims, err := set.Claims(v.Key, &state.Payload)
			if err != nil {
				failure = err
				return true
			}
			sample.entities++
			sample.values += len(claims.Values)
		}
		return len(seen) == sampledEntities
	})
	return sample, failure
}

// awaitConstraints waits until the changed constraints are enforced, and adds a note to those that are not valid yet.
func (s *Server) awaitConstraints(ctx context.Context, effects []resource.Effect, resp []*gestav1.ResourceEffect) {
	ctx, cancel := context.WithTimeout(ctx, constraintTimeout)
	defer cancel()
	for i := range effects {
		if !changesConstraint(&effects[i]) || s.ConstraintStatus == nil {
			continue
		}
		r := &effects[i].New
		status := s.ConstraintStatus(ctx, r)
		for isStarting(status) && retry.Sleep(ctx, constraintPollInterval) == nil {
			status = s.ConstraintStatus(ctx, r)
		}
		switch status.GetState() {
		case constraint.Valid:
		case constraint.Violated:
			resp[i].Notes = append(resp[i].Notes, "warning: existing entities share a value; see gesta unique describe "+r.Name)
		default:
			resp[i].Notes = append(resp[i].Notes, fmt.Sprintf("the values of existing entities are being recorded, "+
				"which needs a handler; to wait for that, run: gesta unique wait %s", r.Name))
		}
	}
}

// isStarting reports whether a constraint's backfill has neither made progress nor failed.
func isStarting(s *gestav1.ConstraintStatus) bool {
	isIdle := s.GetState() == constraint.Building && s.GetCheckedEntities() == 0 && s.GetReason() == ""
	return isIdle || s.GetState() == constraint.Unknown
}

// constraintsOf returns the kind and name of each unique constraint of a topic.
func (s *Server) constraintsOf(topic string) (names []string) {
	all, _, _ := s.store.Resources(resource.KindUnique)
	for _, r := range all {
		if resource.ManagedTopic(r.Kind, r.Version().Spec) == topic {
			names = append(names, r.Kind+" "+r.Name)
		}
	}
	return names
}
