package entitycmd

import (
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

// EntitiesCmd is "gesta entities".
type EntitiesCmd struct {
	List   entitiesListCmd   `cmd:"" name:"list" help:"List entity kinds, their attached handlers and their commands."`
	Verify entitiesVerifyCmd `cmd:"" name:"verify" help:"Compare each entity's latest snapshot with the state replayed from its events."`

	Rehearse entitiesRehearseCmd `cmd:"" name:"rehearse" help:"Test a candidate build of your handlers against the stored history, before you deploy it."`
}

type entitiesVerifyCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	Entity string                `arg:"" name:"kind[/key]" help:"Entity kind or a single entity, for example account or account/ann."`
	Prefix string                `name:"prefix" placeholder:"PREFIX" help:"Verify only entities whose key starts with this prefix."`
	Limit  command.PositiveCount `name:"limit" placeholder:"N" help:"Maximum number of entities to verify."`
}

// Help returns the detailed help for gesta entities verify.
func (entitiesVerifyCmd) Help() string {
	return `Some commits include a snapshot of the entity's state, so that loading the entity does not replay every event. This command has the
attached handler rebuild the state from all events and compares it with the snapshot. Run it before you enable snapshot-based retention
(keep: {state: ...}), which deletes the events that a snapshot covers. The exit code is 1 if any snapshot differs.

Each entity gets one of these results:

    same             the snapshot matches the replayed state
    differs          the fold function changed or is not deterministic; increase the state version
    other version    the snapshot has a different state version than the handler
    no state         the entity has no snapshot yet
    events are gone  the events were deleted, so only the snapshot remains
    not replayed     the current state is readable, and the handler never receives old events, as in Chief of State

Protobuf maps can be encoded in any order. If the state has one, register its message with "gesta schemas register" first.

Examples:

    gesta entities verify account
    gesta entities verify account/ann`
}

// The possible results of verifying an entity's snapshot.
const (
	stateSame         = "same"
	stateDiffers      = "differs"
	stateOtherVersion = "other version"
	stateNone         = "no state"
	stateOnlySnapshot = "events are gone"
	stateNotReplayed  = "not replayed"
)

// verifyJSON is the JSON output for one entity of gesta entities verify.
type verifyJSON struct {
	Kind     string `json:"kind"`
	Key      string `json:"key"`
	Revision uint64 `json:"revision,omitempty"`
	Result   string `json:"result"`
}

// Run verifies one entity, or all entities of a kind.
func (c *entitiesVerifyCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	l := command.NewListing(a, c.OutputFlag, uint64(c.Limit), "entities", display.Column{Title: "key", Min: 16}, display.Column{Title: "revision", Right: true}, display.Column{Title: "state", Min: 15})
	differ := 0
	kind, key, single := strings.Cut(c.Entity, "/")
	descriptors := sync.OnceValue(func() []*schema.Set { return findDescriptors(a.Ctx, server, kind) })
	one := func(kind, key string) (more bool, err error) {
		v, err := verifyEntity(a, server, kind, key, descriptors)
		if err != nil {
			return false, err
		}
		if v.Result == stateDiffers {
			differ++
		}
		return l.Add(v, key, revisionText(v.Revision), v.Result)
	}
	if single {
		_, err = one(kind, key)
	} else {
		err = a.TopicHint(server, kind, eachStream(a.Ctx, server, kind, c.Prefix, one))
	}
	if err != nil {
		return err
	}
	if err := l.End(c.Prefix, "no entities found"); err != nil || differ == 0 {
		return err
	}
	return &client.Error{Code: client.CodeInternal, Message: display.Number(uint64(differ)) + " of the snapshots did not match the replayed state; increase the handler's state version"}
}

// eachStream calls one for each stream of a kind whose key has a prefix, until it returns false or an error.
func eachStream(ctx context.Context, server *client.Client, kind, prefix string, one func(kind, key string) (bool, error)) error {
	for s, err := range server.Streams(ctx, kind, prefix) {
		if err != nil {
			return err
		}
		if more, err := one(kind, s.Key); !more || err != nil {
			return err
		}
	}
	return nil
}

// verifyEntity compares an entity's latest snapshot with the state replayed from its events.
func verifyEntity(a *command.App, server *client.Client, kind, key string, descriptors func() []*schema.Set) (verifyJSON, error) {
	v := verifyJSON{Kind: kind, Key: key, Result: stateNone}
	stored, err := latestSnapshot(a, server, kind, key)
	if stored == nil || err != nil {
		return v, err
	}
	v.Revision = stored.Revision
	snapshot := event.Payload{ContentType: stored.State.ContentType, Type: stored.State.Type, Data: stored.State.Data}
	defer a.ExplainHandlerWait(server, kind)()
	made, err := server.State(a.Ctx, kind, key, client.AtRevision(stored.Revision), client.FromEvents())
	remote, isRemote := errors.AsType[*client.Error](err)
	switch {
	case isRemote && remote.Details["reason"] == entity.ReasonFoldsOnce:
		v.Result = stateNotReplayed
		_, err = server.State(a.Ctx, kind, key) // fails if the newest event lacks a readable state
		if client.CodeOf(err) != client.CodeGone {
			return v, err
		}
	case client.CodeOf(err) == client.CodeTrimmed:
		v.Result = stateOnlySnapshot
	case err != nil:
		return v, err
	case made.Type != stored.State.Type || made.Version != stored.State.Version:
		v.Result = stateOtherVersion
	case matchesSnapshot(snapshot, event.Payload{ContentType: made.ContentType, Data: made.Data}, descriptors):
		v.Result = stateSame
	default:
		v.Result = stateDiffers
	}
	return v, nil
}

// latestSnapshot returns an entity's latest event that has a snapshot, or nil if there is none.
func latestSnapshot(a *command.App, server *client.Client, kind, key string) (*client.Recorded, error) {
	r := server.Read(a.Ctx, client.StreamScope(kind, key), client.ReadOptions{Backwards: true, WithStates: true})
	defer r.Close()
	for e, err := range r.All() {
		if err != nil || e.State != nil {
			return e, err
		}
	}
	return nil, nil
}

func revisionText(n uint64) string {
	if n == 0 {
		return "-"
	}
	return display.Number(n)
}
