package compatcmd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/admin/importspan"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/journal"
)

// entityLog is the destination of a Chief of State import. It implements journal.Log on the server's topic for Chief of
// State entities.
type entityLog struct {
	server  *client.Client
	span    *importspan.Recorder
	spanErr error // also fails all later appends, which must not overtake the failed one
}

// Newest implements journal.Log.
func (l *entityLog) Newest(ctx context.Context) (entity string, revision uint64, ours bool, err error) {
	r := l.server.Read(ctx, client.TopicScope(chiefofstate.Topic), client.ReadOptions{Backwards: true, Limit: 1})
	defer r.Close()
	e, err := r.Next()
	if errors.Is(err, io.EOF) || client.CodeOf(err) == client.CodeNotFound {
		return "", 0, true, nil
	}
	if err != nil {
		return "", 0, false, err
	}
	return e.Key, e.Revision, e.ID == journal.EventID(e.Key, e.Revision), nil
}

// Revision implements journal.Log.
func (l *entityLog) Revision(ctx context.Context, entity string) (uint64, error) {
	head, err := l.server.Head(ctx, chiefofstate.Topic, entity)
	return head.Revision, err
}

// Append implements journal.Log.
func (l *entityLog) Append(ctx context.Context, rows []*journal.Row) (wait func() error) {
	a := client.Append{Topic: chiefofstate.Topic, Key: rows[0].Entity, Expect: client.Revision(rows[0].Revision - 1)}
	if rows[0].First {
		a.Expect, a.FirstRevision = client.None(), rows[0].Revision
	}
	for _, r := range rows {
		state, err := codec.EncodeState(r.GetResultingState(), r.GetMeta())
		if err != nil {
			return func() error { return err }
		}
		e := codec.EncodeEvent(journal.EventID(r.Entity, r.Revision), r.GetEvent(), r.GetMeta())
		a.Events = append(a.Events, client.Event{
			ID: e.GetId(), Type: e.GetType(), ContentType: e.GetContentType(), Data: e.GetData(), Time: e.GetTime().AsTime(), Metadata: e.GetMetadata(),
		})
		a.States = append(a.States, client.EntityState{Type: state.Type, ContentType: state.ContentType,
			Data: state.Data})
	}
	earliest := slices.MinFunc(a.Events, func(x, y client.Event) int { return x.Time.Compare(y.Time) }).Time
	if l.spanErr == nil {
		l.spanErr = l.span.BeforeWrite(ctx, earliest)
	}
	if l.spanErr != nil {
		return func() error { return l.spanErr }
	}
	sent := l.server.Start(ctx, []client.Append{a})
	return func() error {
		_, err := sent.Wait(ctx)
		return cmp.Or(err, l.span.AfterWrite(ctx, earliest, command.ImportOutcome(err)))
	}
}

// Entities implements journal.Log.
func (l *entityLog) Entities(ctx context.Context) iter.Seq2[journal.Entity, error] {
	return func(yield func(journal.Entity, error) bool) {
		for s, err := range l.server.Streams(ctx, chiefofstate.Topic, "") {
			if client.CodeOf(err) == client.CodeNotFound || !yield(journal.Entity{ID: s.Key, Revision: s.Revision},
				err) {
				return
			}
		}
	}
}

// Events implements journal.Log.
func (l *entityLog) Events(ctx context.Context) (int64, error) {
	t, err := l.server.Topic(ctx, chiefofstate.Topic)
	if client.CodeOf(err) == client.CodeNotFound {
		return 0, nil
	}
	return int64(t.Events), err
}

// State implements journal.Log.
func (l *entityLog) State(ctx context.Context, entity string, revision uint64) (*cospb.StateWrapper, error) {
	options := client.ReadOptions{From: strconv.FormatUint(revision, 10), Limit: 1, WithStates: true}
	r := l.server.Read(ctx, client.StreamScope(chiefofstate.Topic, entity), options)
	defer r.Close()
	e, err := r.Next()
	if err != nil {
		return nil, err
	}
	if e.Revision != revision || e.State == nil {
		return nil, errs.New(errs.Corrupt, "cannot verify the import: snapshot not found on the server for revision %d of entity %q", revision, entity)
	}
	return codec.DecodeState(e.State.Data)
}
