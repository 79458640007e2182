package entity

import (
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Constraints is one version of a kind's unique constraints. The runtime only evaluates them; the shard enforces them.
type Constraints interface {
	// Claims returns the unique values of an entity with a state. The error does not quote the state.
	Claims(key []byte, state *event.Payload) (*event.Claims, error)
}

// addClaims adds the entity's unique values after a decision to its write. A tombstone needs none.
func (cb *commitBuilder) addClaims(conf *KindConfig, d *Decision, w *write) error {
	if w.cmd.constraints == nil || d.Delete {
		return nil
	}
	if d.State == nil {
		return invalidField("state", "is missing, but was requested because kind %s has a unique constraint", conf.Name)
	}
	state := payloadAsJSON(conf.Schema, conf.stateForCaller(d.State).Payload, true)
	if cb.cfg.Descriptors != nil && !isJSON(state.ContentType) {
		state = cb.cfg.Descriptors.PayloadAsJSON(conf.Name, state, true)
	}
	claims, err := w.cmd.constraints.Claims(w.append[0].Key, &state)
	w.append[0].Claims = claims
	return err
}

// commitError converts the error of a commit into the error for the caller.
func commitError(err error) error {
	if !event.IsNotUnique(err) {
		return mapSchemaViolation(err)
	}
	// The details name the rejected entity, which the caller could mistake for the holder.
	rejection := *errs.As(err)
	rejection.Details = maps.Clone(rejection.Details)
	delete(rejection.Details, "topic")
	delete(rejection.Details, "key")
	return &rejection
}

// commitError is like the function commitError, but attributes a violation to its entity's last command with events.
func (tx *transaction) commitError(err error) error {
	if event.IsNotUnique(err) {
		details := errs.As(err).Details
		for i, c := range slices.Backward(tx.Commands) {
			if c.Kind == details["topic"] && c.Key == details["key"] && tx.results[i].Events > 0 {
				return tx.CommandError(i, commitError(err))
			}
		}
	}
	return commitError(err)
}
