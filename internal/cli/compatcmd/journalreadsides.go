package compatcmd

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/journal"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/readside"
	"github.com/gesta-db/gesta/internal/resource"
)

// readSideImport recreates a journal's read sides as subscriptions with equivalent checkpoints.
type readSideImport struct {
	server    *client.Client
	tags      int
	defined   []readside.Definition
	positions map[journal.Position]string // cache of positions in the Gesta log
}

// importOne creates the subscription for a read side and restores its checkpoints. Its failure policy is suspended,
// because that policy had no effect in Chief of State.
func (r *readSideImport) importOne(ctx context.Context, side *journal.ReadSide) error {
	spec := r.spec(side.Name)
	disabled := spec.Disabled
	spec.Disabled = true // deliver nothing until every checkpoint is set
	if err := r.apply(ctx, side.Name, spec); err != nil {
		return err
	}
	if err := r.server.ResumeWithoutPolicy(ctx, side.Name); err != nil {
		return err
	}
	for tag, location := range side.Positions {
		if err := r.setCheckpoint(ctx, side.Name, uint32(tag), location); err != nil {
			return err
		}
		if !side.Paused[tag] {
			continue
		}
		if err := r.server.PauseLane(ctx, side.Name, uint32(tag)); err != nil {
			return err
		}
	}
	if disabled {
		return nil
	}
	spec.Disabled = false
	return r.apply(ctx, side.Name, spec)
}

// spec returns the subscription that replaces the named read side. If the environment does not define the read side,
// the subscription gets a placeholder handler address. "gesta as chief-of-state" later sets the real one.
func (r *readSideImport) spec(name string) *resource.Subscription {
	if i := slices.IndexFunc(r.defined, func(d readside.Definition) bool { return d.ID == name }); i >= 0 {
		spec := r.defined[i].Spec(r.tags)
		spec.StartPaused = false // the paused state is imported from the journal
		return spec
	}
	return (&readside.Definition{ID: name, Handler: chiefofstate.Handler{Host: "undefined.invalid",
		Port: 1}}).Spec(r.tags)
}

// apply creates or updates the subscription for a read side, even if its handler is unreachable.
func (r *readSideImport) apply(ctx context.Context, name string, spec *resource.Subscription) error {
	text, err := json.Marshal(struct {
		Kind string `json:"kind"`
		Name string `json:"name"`
		*resource.Subscription
	}{resource.KindSubscription, name, spec})
	if err == nil {
		_, _, err = r.server.Apply(ctx, []client.Declarations{{Name: "read side " + name, Text: text}}, client.Force())
	}
	return err
}

// setCheckpoint sets the checkpoint of a tag's lane to just after an event.
func (r *readSideImport) setCheckpoint(ctx context.Context, name string, tag uint32, at journal.Position) error {
	from := "start"
	if at.Revision > 0 {
		position, err := r.position(ctx, at)
		if err != nil {
			return err
		}
		from = "pos:" + position
	}
	_, err := r.server.RestartSubscription(ctx, name, client.SubscriptionRestart{From: from, Lane: &tag})
	return err
}

// position returns the log position of an event. Results are cached, because read sides that are caught up share the
// same positions.
func (r *readSideImport) position(ctx context.Context, at journal.Position) (string, error) {
	if known := r.positions[at]; known != "" {
		return known, nil
	}
	e := r.server.Read(ctx, client.StreamScope(chiefofstate.Topic, at.Entity),
		client.ReadOptions{From: strconv.FormatUint(at.Revision, 10), Limit: 1})
	defer e.Close()
	if _, err := e.Next(); err != nil {
		return "", err
	}
	r.positions[at] = e.Position()
	return r.positions[at], nil
}
