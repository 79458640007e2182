package entity

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// An import asks whether the attached builds could load its events before it appends them. A declared type cannot decide
// that. A build may read more than it declares, as Go reads null for a string, or less, because it has validators. The
// type only selects the events that a handler must fold.

// proposalTimeout limits the time for which the folds of one proposal wait behind commands.
const proposalTimeout = time.Minute

// EventSelector selects the proposed events that a handler must fold.
type EventSelector struct {
	started    []*profile
	migrations func() Migrations
	trusted    []string
}

// EventSelector returns the selector for a kind, or nil if no started build is attached to any node. For the event types
// in trusted, it selects only the data that the declared type rejects.
func (d *Dispatcher) EventSelector(kind string, trusted []string) *EventSelector {
	profiles := slices.Clone(d.core.directory.fleet(kind).profiles)
	started := slices.DeleteFunc(profiles, func(p *profile) bool { return !p.Started })
	if len(started) == 0 {
		return nil
	}
	return &EventSelector{started, d.cfg.Migrations, trusted}
}

// Selects reports whether a started build declares the type and version of an encoded event, directly or through a
// migration, and may be unable to read its data.
func (s *EventSelector) Selects(key string, encoded []byte) bool {
	_, typ, _ := eventwire.ViewEvent(encoded) // migrate reports the error
	isTrusted := slices.Contains(s.trusted, string(typ))
	for _, p := range s.started {
		migrated, err := s.migrate(p, key, encoded)
		if err != nil {
			return true
		}
		if fit, isDoubtful := p.eventFit(migrated); fit == declared.Rejects || isDoubtful && !isTrusted {
			return true
		}
	}
	return false
}

// migrate returns an encoded event as the build with profile p would receive it.
func (s *EventSelector) migrate(p *profile, key string, encoded []byte) ([]byte, error) {
	reader := KindConfig{Events: p.Events, Ignored: p.Ignored}
	_, typ, err := eventwire.ViewEvent(encoded)
	if err != nil || s.migrations == nil || reader.accepts(typ, eventwire.ViewVersion(encoded)) {
		return encoded, err
	}
	var v eventwire.View
	recorded := eventwire.AppendRecorded(nil, encoded, 0, 1, []byte(p.Kind), []byte(key), 0)
	if err := eventwire.ViewRecorded(recorded, &v); err != nil {
		return nil, err
	}
	_, err = s.migrations().MigrateFor(recorded, &v, reader.accepts)
	return v.Event, err
}

// eventFit checks an encoded event against its declared type. An event that the build does not declare fits.
func (p *profile) eventFit(encoded []byte) (fit declared.Fit, isDoubtful bool) {
	_, name, _ := eventwire.ViewEvent(encoded) // a malformed event has no name, and so no type
	version, contentType, data := eventwire.ViewPayload(encoded)
	var t *declared.Type
	if p.Types != nil {
		t = p.Types.Events[string(name)][version]
	}
	switch {
	case t == nil:
		return declared.Fits, slices.Contains(p.Events[string(name)].Versions, version)
	case !isJSON(string(contentType)):
		return t.CheckProtobuf(data), !t.IsMessage()
	case len(data) == 0:
		return t.CheckWithDoubt([]byte("{}"))
	}
	return t.CheckWithDoubt(data)
}

// BuildID identifies the processes of a kind that have the same declaration and build version.
type BuildID struct {
	Profile uint64 `json:"profile"`
	Version string `json:"version"`
}

func (p *process) buildID() BuildID { return BuildID{p.Profile, p.Build} }

// BuildNodes returns one node for each attached build of a kind. It prefers this node, which is 0.
func (d *Dispatcher) BuildNodes(kind string) map[BuildID]uint64 {
	nodes := map[BuildID]uint64{}
	for _, p := range d.core.directory.fleet(kind).processes {
		if _, listed := nodes[p.buildID()]; !listed || p.node == localNode {
			nodes[p.buildID()] = p.node
		}
	}
	return nodes
}

// Proposal asks a build to fold events that have not been appended. Its JSON form is part of the peer protocol.
type Proposal struct {
	Build BuildID `json:"build"`
	Kind  string  `json:"kind"`
	Key   string  `json:"key"`
	// Events has the valid encodings of the events, as they would be stored.
	Events [][]byte `json:"events"`
	// FollowsDeletion is set if the events follow a proposed tombstone, rather than the stored stream.
	FollowsDeletion bool `json:"follows_deletion,omitempty"`
}

// FoldProposal has a handler on this node fold the proposed events after the stored stream. It returns why the handler
// cannot, or "". It writes nothing, and affects no session or cached state.
func (d *Dispatcher) FoldProposal(ctx context.Context, p *Proposal) (failure string, err error) {
	ctx, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	b := askLoop(d, func(c *Core) *binding { return c.responsiveHandler(p.Kind, p.Build) })
	if b == nil {
		return "", errs.New(errs.Unavailable, "a handler of entity kind %s has left or does not respond; retry", p.Kind)
	}
	stored, err := d.log.Load(ctx, event.LoadSpec{
		Topic: []byte(p.Kind), Key: []byte(p.Key), Accept: b.conf.States, Barrier: true,
		MaxBytes: 1, // only the head is needed
	})
	if code := errs.CodeOf(err); err != nil && code != errs.Trimmed && code != errs.NotFound {
		return "", err
	}
	if head := stored.Head.Revision; head > 0 && !p.FollowsDeletion {
		failure, err = d.foldAfter(ctx, b, p.Key, head, p.Events)
		if failure == "" {
			return "", err
		}
		// The stored stream may be the cause. Suppose that it has an event for a later build, or that it was deleted.
		// Even an event that this build reads would then fail, so the events are folded by themselves instead.
		storedFailure, err := d.foldAfter(ctx, b, p.Key, head, nil)
		if storedFailure == "" {
			return failure, err
		}
	}
	return d.foldAfter(ctx, b, p.Key, 0, p.Events)
}

// responsiveHandler returns a local handler of a build that accepts tasks, or nil.
func (c *Core) responsiveHandler(kind string, build BuildID) *binding {
	if k := c.entities.kinds[kind]; k != nil {
		for _, b := range k.bindings {
			if b.process.buildID() == build && !b.attachment.draining && !b.attachment.unresponsive {
				return b
			}
		}
	}
	return nil
}

// foldAfter has handler b fold encoded events after a revision of an entity, or after the initial state if that is 0.
// It returns why the entity could not be loaded, or "".
func (d *Dispatcher) foldAfter(ctx context.Context, b *binding, key string, revision uint64, events [][]byte) (string, error) {
	l := &LoadRequest{binding: b}
	topic, now := []byte(b.conf.Name), d.clock.Now().UnixNano()
	for i, encoded := range events {
		recorded := eventwire.AppendRecorded(nil, encoded, 0, revision+uint64(i)+1, topic, []byte(key), now)
		l.Result.Events = append(l.Result.Events, recorded)
	}
	if err := d.migrate(l); err != nil {
		return errs.As(errors.Unwrap(err)).Message, nil // without the advice for a command
	}
	if unreadable := b.conf.unreadableVersions(l.Result.Events); unreadable != nil {
		return "the handler does not declare " + formatVersions(unreadable), nil
	}
	outcome, err := d.foldOn(ctx, b, key, &fold{revision: revision, maxBase: revision, proposed: l.Result.Events})
	if err == nil && outcome.State == nil {
		return "the handler cannot read the stored events", nil
	}
	if err == nil || errs.CodeOf(err) == errs.TooLarge { // an entity works even if its state is too large to return
		return "", nil
	}
	e := errs.As(err)
	reason := e.Details["reason"]
	if e.Code == errs.Gone || e.Code == errs.Trimmed || reason == "handler_failed" || reason == ReasonUnreadable {
		return e.Message, nil
	}
	return "", err
}
