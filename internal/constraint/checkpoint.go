package constraint

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/claim"
)

// checkpoint is the progress of a topic's backfill. It is stored as JSON. Its slices and maps are never modified.
type checkpoint struct {
	// Set and Basis identify the constraints and the states of the current pass. Basis is empty until a handler attaches.
	Set   uint64 `json:"set"`
	Basis string `json:"basis,omitempty"`
	// Built lists the versions of the constraints for which a pass on this basis is complete.
	Built []string `json:"built,omitempty"`
	// After is the last key that the pass has checked, unless it has reached the end.
	After   string `json:"after,omitempty"`
	AtEnd   bool   `json:"at_end,omitempty"`
	Checked uint64 `json:"checked,omitempty"`
	// Failed lists the checked keys whose values could not be computed.
	Failed []string `json:"failed,omitempty"`
	// Resolved has, by constraint.prefix, a position up to which the shared claims have no duplicates left.
	Resolved map[string]position.Position `json:"resolved,omitempty"`
}

// int64TextSuffix ends the basis if the claims may depend on the text of a 64-bit integer, which was only a number in
// release 0.5. A checkpoint of that release lacks it, so the affected constraints are built again.
const int64TextSuffix = ", int64 text"

// isComplete reports whether the pass has recorded the values of all entities.
func (c checkpoint) isComplete() bool { return c.AtEnd && len(c.Failed) == 0 }

// toward returns the part of the progress that remains valid for a set and a basis, which is empty if it is unknown.
func (c checkpoint) toward(set *Set, basis string) checkpoint {
	basis = cmp.Or(basis, c.Basis)
	isNewBasis := c.Basis != "" && c.Basis != basis
	switch {
	case isNewBasis && strings.TrimSuffix(c.Basis, int64TextSuffix) != strings.TrimSuffix(basis, int64TextSuffix):
		c = checkpoint{}
	case isNewBasis, c.Set != set.identity():
		var built []string
		for _, u := range set.all() {
			hasNewMeaning := isNewBasis && u.mayUseInt64Text
			if slices.Contains(c.Built, u.version) && !hasNewMeaning {
				built = append(built, u.version)
			}
		}
		c = checkpoint{Built: built}
	}
	c.Set = set.identity()
	c.Basis = basis
	return c
}

// versions returns the versions of the constraints.
func (s *Set) versions() (all []string) {
	for _, c := range s.all() {
		all = append(all, c.version)
	}
	return all
}

// loadCheckpoint returns a topic's stored checkpoint, which is zero if there is none, and the history of the log.
func loadCheckpoint(ctx context.Context, log Log, topic string) (c checkpoint, history uint64, err error) {
	spec := event.LoadSpec{Topic: []byte(event.Unique), Key: []byte(claim.CheckpointPrefix + topic)}
	head, at, err := log.Head(ctx, spec.Topic, spec.Key)
	if err != nil || head.Revision == 0 {
		return c, at.History, err
	}
	spec.After = head.Revision - 1
	loaded, err := log.Load(ctx, spec)
	if err != nil {
		return c, 0, err
	}
	var r eventwire.Recorded
	if len(loaded.Events) == 0 || eventwire.DecodeRecorded(loaded.Events[0], &r) != nil || json.Unmarshal(r.Data, &c) != nil {
		return c, 0, errs.New(errs.Corrupt, "cannot decode the checkpoint of the unique constraints of topic %s", topic)
	}
	return c, at.History, nil
}

// save stores the checkpoint of a topic.
func (c checkpoint) save(ctx context.Context, log Log, topic string) error {
	data, err := json.Marshal(c)
	if err != nil {
		return err
	}
	e := &event.Event{ID: rand.Text(), Type: "checkpoint", Data: data}
	_, err = log.Append(ctx, event.NewSystem(event.Unique, claim.CheckpointPrefix+topic, event.Expect{}, e, nil))
	return err
}
