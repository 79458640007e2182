package gateway_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

func TestInMemoryCursorsContract(t *testing.T) {
	gatewaytest.CursorsContract(t, gatewaytest.NewCursors())
}

// fixtureWithCursors opens a gateway over a shard with the given number of events.
func fixtureWithCursors(t *testing.T, o gateway.Options, events int) fixture {
	t.Helper()
	o.Cursors = gatewaytest.NewCursors()
	f := open(t, o, "a")
	for range events {
		if _, _, err := f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"})); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

// token returns the position token for an offset of the in-memory shard.
func token(offset uint64) string {
	return position.Position{Shard: gateway.FirstShard, History: gatewaytest.History, Offset: offset}.String()
}

func TestSetCursor(t *testing.T) {
	f := fixtureWithCursors(t, gateway.Options{}, 2)
	nowhere, first, second := "", token(1), token(2)
	if _, err := f.GetCursor(t.Context(), anonymous, "billing"); errs.CodeOf(err) != errs.NotFound || errs.As(err).Details["cursor"] != "billing" {
		t.Fatal(err)
	}
	if _, _, err := f.SetCursor(t.Context(), anonymous, "billing", first, &nowhere); err != nil {
		t.Fatal(err)
	}
	_, _, err := f.SetCursor(t.Context(), anonymous, "billing", second, &nowhere)
	if e := errs.As(err); e == nil || e.Code != errs.Conflict || e.Details["actual_position"] != first {
		t.Fatal(err)
	}
	// A cursor can be moved backward to reread events.
	for _, to := range []string{second, first, token(0)} {
		if c, _, err := f.SetCursor(t.Context(), anonymous, "billing", to, nil); err != nil || c.Position != to {
			t.Fatal(c, err)
		}
		if c, err := f.GetCursor(t.Context(), anonymous, "billing"); err != nil || c.Position != to {
			t.Fatal(c, err)
		}
	}
	if err := f.DeleteCursor(t.Context(), anonymous, "billing"); err != nil {
		t.Fatal(err)
	}
	if err := f.DeleteCursor(t.Context(), anonymous, "billing"); errs.CodeOf(err) != errs.NotFound {
		t.Fatal(err)
	}
}

func TestCursorNames(t *testing.T) {
	f := fixtureWithCursors(t, gateway.Options{}, 1)
	for name, want := range map[string]errs.Code{
		"": errs.Invalid, "..": errs.Invalid, "Billing": errs.Invalid, "a/b": errs.Invalid, "ä": errs.Invalid, "a b": errs.Invalid,
		strings.Repeat("x", 129): errs.TooLarge, strings.Repeat("x", 128): "", "a.b_c-9": "",
	} {
		_, _, set := f.SetCursor(t.Context(), anonymous, name, token(1), nil)
		_, get := f.GetCursor(t.Context(), anonymous, name)
		forget := f.DeleteCursor(t.Context(), anonymous, name)
		for call, err := range map[string]error{"set": set, "get": get, "delete": forget} {
			if want == "" && err != nil {
				t.Errorf("%s %q: %v", call, name, err)
			}
			if want != "" && (errs.CodeOf(err) != want || errs.As(err).Details["field"] != "name") {
				t.Errorf("%s %q: %v, want %s for the name field", call, name, err, want)
			}
		}
	}
}

// A cursor cannot be set to a position from which no read could resume.
func TestCursorPositions(t *testing.T) {
	f := fixtureWithCursors(t, gateway.Options{}, 3)
	other := position.Position{Shard: gateway.FirstShard, History: gatewaytest.History + 1, Offset: 1}
	elsewhere := position.Position{Shard: gateway.FirstShard + 1, History: gatewaytest.History, Offset: 1}
	mistyped := []byte(token(3))
	mistyped[len(mistyped)-1] ^= 1
	for name, at := range map[string]string{
		"empty": "", "no position": "start", "mistyped": string(mistyped), "another history": other.String(), "another shard": elsewhere.String(), "beyond the end": token(4),
	} {
		_, _, err := f.SetCursor(t.Context(), anonymous, "c", at, nil)
		if e := errs.As(err); err == nil || e.Code != errs.Invalid || e.Details["field"] != "position" {
			t.Errorf("%s: %v", name, err)
		}
		if _, ok := f.cursors.Cursor("c"); ok {
			t.Fatalf("%s was kept", name)
		}
	}
	for _, offset := range []uint64{0, 3} {
		if _, _, err := f.SetCursor(t.Context(), anonymous, "c", token(offset), nil); err != nil {
			t.Errorf("offset %d: %v", offset, err)
		}
	}
}

func TestCursorPagination(t *testing.T) {
	f := fixtureWithCursors(t, gateway.Options{}, 1)
	for _, name := range []string{"b", "ac", "ab", "a"} {
		if _, _, err := f.SetCursor(t.Context(), anonymous, name, token(1), nil); err != nil {
			t.Fatal(err)
		}
	}
	list, more, err := f.ListCursors(anonymous, "a", "a", 1)
	if err != nil || len(list) != 1 || list[0].Name != "ab" || !more {
		t.Errorf("%v %v %v", list, more, err)
	}
	if list, more, err := f.ListCursors(anonymous, "", "", 0); err != nil || len(list) != 4 || more {
		t.Errorf("%v %v %v", list, more, err)
	}
	if _, _, err := f.ListCursors(anonymous, "", "", gateway.MaxPageSize+1); errs.CodeOf(err) != errs.TooLarge {
		t.Error(err)
	}
}

// While the disk is full or the node is draining, cursors can be read but not changed.
func TestCursorChangesRejectedWhenFullOrDraining(t *testing.T) {
	f := fixtureWithCursors(t, gateway.Options{}, 2)
	set := func() error { _, _, err := f.SetCursor(t.Context(), anonymous, "c", token(2), nil); return err }
	if err := set(); err != nil {
		t.Fatal(err)
	}
	refused := func(want errs.Code) {
		t.Helper()
		if err := set(); errs.CodeOf(err) != want {
			t.Errorf("set: %v, want %s", err, want)
		}
		if err := f.DeleteCursor(t.Context(), anonymous, "c"); errs.CodeOf(err) != want {
			t.Errorf("delete: %v, want %s", err, want)
		}
		if _, err := f.GetCursor(t.Context(), anonymous, "c"); err != nil {
			t.Error(err)
		}
		if _, _, err := f.ListCursors(anonymous, "", "", 0); err != nil {
			t.Error(err)
		}
	}
	f.RejectAppends(errs.New(errs.NoSpace, "full"))
	refused(errs.NoSpace)
	f.RejectAppends(nil)
	if err := set(); err != nil {
		t.Fatal(err)
	}
	f.Drain()
	refused(errs.Unavailable)
}

func TestCursorsAreAuthorized(t *testing.T) {
	caller := gateway.Caller{Name: "eve"}
	for action, calls := range map[gateway.Action][]func(context.Context, fixture) error{
		authz.UseCursors: {
			func(ctx context.Context, f fixture) error { _, err := f.GetCursor(ctx, caller, "c"); return err },
			func(_ context.Context, f fixture) error { _, _, err := f.ListCursors(caller, "", "", 0); return err },
			func(ctx context.Context, f fixture) error {
				_, _, err := f.SetCursor(ctx, caller, "c", token(1), nil)
				return err
			},
			func(ctx context.Context, f fixture) error { return f.DeleteCursor(ctx, caller, "c") },
		},
	} {
		for i, call := range calls {
			f := fixtureWithCursors(t, gateway.Options{Authorizer: denier{action: action}}, 1)
			if _, err := f.cursors.SetCursor(t.Context(), "c", token(0), "", nil); err != nil {
				t.Fatal(err)
			}
			if err := call(t.Context(), f); errs.CodeOf(err) != errs.Forbidden {
				t.Errorf("action %d, call %d: %v", action, i, err)
			}
			if c, ok := f.cursors.Cursor("c"); !ok || c.Position != token(0) {
				t.Errorf("action %d, call %d: a forbidden call changed %+v", action, i, c)
			}
			if err := call(t.Context(), fixtureWithCursor(t)); err != nil {
				t.Errorf("action %d, call %d, allowed: %v", action, i, err)
			}
		}
	}
}

// fixtureWithCursor returns a fixture with one cursor and no access control.
func fixtureWithCursor(t *testing.T) fixture {
	t.Helper()
	f := fixtureWithCursors(t, gateway.Options{}, 1)
	if _, err := f.cursors.SetCursor(t.Context(), "c", token(0), "", nil); err != nil {
		t.Fatal(err)
	}
	return f
}

// Errors from the cursor store reach the caller with their codes.
func TestCursorStoreErrors(t *testing.T) {
	broken, cursors := errs.New(errs.UnknownOutcome, "perhaps"), gatewaytest.NewCursors()
	f := open(t, gateway.Options{Cursors: cursors})
	if _, err := cursors.SetCursor(t.Context(), "c", token(0), "", nil); err != nil {
		t.Fatal(err)
	}
	cursors.Fail(broken)
	if _, _, err := f.SetCursor(t.Context(), anonymous, "c", token(0), nil); !errors.Is(err, broken) {
		t.Error(err)
	}
	if err := f.DeleteCursor(t.Context(), anonymous, "c"); !errors.Is(err, broken) {
		t.Error(err)
	}
}

// laggingTopics receives changes only when it is refreshed.
type laggingTopics struct {
	known
	refresh func() error
}

func (l *laggingTopics) Refresh(context.Context) error { return l.refresh() }

// A lagging node never reports a cursor as missing or returns a stale position, which would cause duplicate processing.
func TestCursorReadsAreNotStale(t *testing.T) {
	l, cursors, topics := limits.Default(), gatewaytest.NewCursors(), &laggingTopics{known: gatewaytest.NewTopics()}
	g := fixture{Gateway: gateway.New(gateway.Options{Log: gatewaytest.Log(topics, gatewaytest.NewShard()), Topics: topics, Cursors: cursors, Limits: &l})}
	for _, now := range []string{token(1), token(2)} {
		topics.refresh = func() error { _, err := cursors.SetCursor(t.Context(), "c", now, "", nil); return err }
		if c, err := g.GetCursor(t.Context(), anonymous, "c"); err != nil || c.Position != now {
			t.Errorf("%+v %v, want it at %s", c, err, now)
		}
	}
	topics.refresh = func() error { return errs.New(errs.NoLeader, "no leader") }
	if _, err := g.GetCursor(t.Context(), anonymous, "c"); errs.CodeOf(err) != errs.NoLeader {
		t.Error(err)
	}
}
