// Code generated from github.com/gesta-db/gesta/client/entitytest as it was released. DO NOT EDIT.

package api

import (
	client "github.com/gesta-db/gesta/client"
	entitytest "github.com/gesta-db/gesta/client/entitytest"
	testing "testing"
	time "time"
)

func _[S any, C any, E any]() {
	var _ func(w *entitytest.World, d *client.Entity[S, C, E]) *entitytest.Kind[S, C, E] = entitytest.Add[S, C, E]
}

func _[S any, C any, E any](v *entitytest.Answer[S, C, E]) {
	var _ *entitytest.Case[S, C, E] = &v.Case
	var _ func(*entitytest.Answer[S, C, E], ...client.Action) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Actions
	var _ func(*entitytest.Answer[S, C, E]) entitytest.Case[S, C, E] = (*entitytest.Answer[S, C, E]).And
	var _ func(*entitytest.Answer[S, C, E], string) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Cancels
	var _ func(*entitytest.Answer[S, C, E]) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Deletes
	var _ func(*entitytest.Answer[S, C, E], string) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Rejects
	var _ func(*entitytest.Answer[S, C, E], any) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Replies
	var _ func(*entitytest.Answer[S, C, E]) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Retries
	var _ func(*entitytest.Answer[S, C, E], string, string, string, any) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Sends
	var _ func(*entitytest.Answer[S, C, E], string, time.Duration, string, any) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).SetsTimer
	var _ func(*entitytest.Answer[S, C, E], S) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).State
	var _ func(*entitytest.Answer[S, C, E], ...E) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Then
	var _ func(*entitytest.Answer[S, C, E]) []client.Event = (*entitytest.Answer[S, C, E]).Written
}

func _[S any, C any, E any](v *entitytest.Case[S, C, E]) {
	var _ func(entitytest.Case[S, C, E], client.About) entitytest.Case[S, C, E] = entitytest.Case[S, C, E].Asked
	var _ func(entitytest.Case[S, C, E], ...E) entitytest.Case[S, C, E] = entitytest.Case[S, C, E].Given
	var _ func(entitytest.Case[S, C, E]) S = entitytest.Case[S, C, E].State
	var _ func(entitytest.Case[S, C, E], C) *entitytest.Answer[S, C, E] = entitytest.Case[S, C, E].When
}

func _[S any, C any, E any]() {
	var _ func(t testing.TB, d *client.Entity[S, C, E]) entitytest.Case[S, C, E] = entitytest.For[S, C, E]
}

func _[S any, C any, E any](v *entitytest.Kind[S, C, E]) {
	var _ func(*entitytest.Kind[S, C, E], string, C) client.Command = (*entitytest.Kind[S, C, E]).Command
	var _ func(*entitytest.Kind[S, C, E], string, string) = (*entitytest.Kind[S, C, E]).DeliverCancelled
	var _ func(*entitytest.Kind[S, C, E], string) []E = (*entitytest.Kind[S, C, E]).Events
	var _ func(*entitytest.Kind[S, C, E]) = (*entitytest.Kind[S, C, E]).Pause
	var _ func(*entitytest.Kind[S, C, E]) = (*entitytest.Kind[S, C, E]).Resume
	var _ func(*entitytest.Kind[S, C, E], string) S = (*entitytest.Kind[S, C, E]).State
	var _ func(*entitytest.Kind[S, C, E], string) []entitytest.Timer = (*entitytest.Kind[S, C, E]).Timers
	var _ func(*entitytest.Kind[S, C, E], string, C) *entitytest.Answer[S, C, E] = (*entitytest.Kind[S, C, E]).When
}

func _() { var _ func(t testing.TB) *entitytest.World = entitytest.NewWorld }

func _(v *entitytest.Timer) {
	var _ *string = &v.Name
	var _ *time.Time = &v.At
	var _ *string = &v.Kind
	var _ *string = &v.Key
	var _ *string = &v.Command
	_ = *v == *v
}

func _(v *entitytest.World) {
	var _ func(*entitytest.World, time.Duration) = (*entitytest.World).Advance
	var _ func(*entitytest.World) []client.ActionFailure = (*entitytest.World).Failures
	var _ func(*entitytest.World) time.Time = (*entitytest.World).Now
	var _ func(*entitytest.World, ...client.Command) (client.TransactionResult, error) = (*entitytest.World).Transact
}
