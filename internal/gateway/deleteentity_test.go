package gateway_test

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// racingShard is a log in which an earlier attempt of a deletion commits just after the first lookup.
type racingShard struct {
	*gatewaytest.Shard
	lookups int
}

func (o *racingShard) Lookup(_ context.Context, looks []*event.Lookup) error {
	if o.lookups++; o.lookups > 1 {
		looks[0].Results = []event.CommandResult{{Outcome: event.Outcome{Duplicate: true}, Digest: event.RequestDigest(event.Tombstone, &event.Payload{})}}
	}
	return nil
}

func (*racingShard) Load(context.Context, event.LoadSpec) (event.LoadResult, error) {
	return event.LoadResult{Deleted: true}, nil
}

// A retry returns the outcome of its first attempt, even if that attempt commits while the retry is in flight.
func TestDeletionRetryFindsFirstAttempt(t *testing.T) {
	for name, d := range map[string]gateway.Deletion{
		"gone": {Kind: "a", Key: "k"}, "conflict": {Kind: "a", Key: "k", HasExpected: true, Expected: 9},
	} {
		l, topics, log := limits.Default(), gatewaytest.NewTopics("a"), &racingShard{Shard: gatewaytest.NewShard()}
		f := gateway.New(gateway.Options{Log: gatewaytest.Log(topics, log), Topics: topics, Limits: &l, Entities: &gateway.EntityOptions{}})
		defer f.CloseEntities()
		if _, _, err := f.Append(t.Context(), anonymous, gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"})); err != nil {
			t.Fatal(err)
		}
		if _, err := f.DeleteEntity(t.Context(), anonymous, &d); string(errs.CodeOf(err)) != name {
			t.Errorf("without an id: %v, want %s", err, name)
		}
		d.ID = "end"
		if o, err := f.DeleteEntity(t.Context(), anonymous, &d); err != nil || !o.Duplicate {
			t.Errorf("%s: %+v %v", name, o, err)
		}
	}
}

// liveShard is a log whose entities have not been deleted.
type liveShard struct{ *gatewaytest.Shard }

func (liveShard) Load(context.Context, event.LoadSpec) (event.LoadResult, error) {
	return event.LoadResult{}, nil
}

// Deleting an entity requires the Execute permission, but not Append.
func TestDeletionRequiresExecute(t *testing.T) {
	l, topics, log := limits.Default(), gatewaytest.NewTopics("a"), liveShard{gatewaytest.NewShard()}
	guard := gatewaytest.NewEnforcingGuard(authz.Rule{Name: "commands", Subjects: []string{"token:commands"}, Actions: []authz.Action{authz.Execute}, Topics: []string{"a"}},
		authz.Rule{Name: "appends", Subjects: []string{"token:appends"}, Actions: []authz.Action{authz.Append}, Topics: []string{"a"}})
	f := gateway.New(gateway.Options{Log: gatewaytest.Log(topics, log), Topics: topics, Limits: &l, Authorizer: guard, Entities: &gateway.EntityOptions{}})
	defer f.CloseEntities()
	as := func(name string) gateway.Caller { return gateway.Caller{Identity: authz.NewIdentity("token:" + name)} }
	if _, _, err := f.Append(t.Context(), as("appends"), gatewaytest.Commit(event.Expect{}, [2]string{"a", "k"})); err != nil {
		t.Fatal(err)
	}
	if _, err := f.DeleteEntity(t.Context(), as("appends"), &gateway.Deletion{Kind: "a", Key: "k"}); errs.CodeOf(err) != errs.Forbidden {
		t.Errorf("caller with only Append: %v", err)
	}
	if _, err := f.DeleteEntity(t.Context(), as("commands"), &gateway.Deletion{Kind: "a", Key: "k"}); err != nil {
		t.Errorf("caller with Execute: %v", err)
	}
}
