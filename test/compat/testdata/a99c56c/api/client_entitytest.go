// Code generated from github.com/gesta-db/gesta/client/entitytest as it was released. DO NOT EDIT.

package api

import (
	client "github.com/gesta-db/gesta/client"
	entitytest "github.com/gesta-db/gesta/client/entitytest"
	testing "testing"
)

func _[S any, C any, E any](v *entitytest.Answer[S, C, E]) {
	var _ *entitytest.Case[S, C, E] = &v.Case
	var _ func(*entitytest.Answer[S, C, E]) entitytest.Case[S, C, E] = (*entitytest.Answer[S, C, E]).And
	var _ func(*entitytest.Answer[S, C, E]) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Deletes
	var _ func(*entitytest.Answer[S, C, E], string) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Rejects
	var _ func(*entitytest.Answer[S, C, E], any) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Replies
	var _ func(*entitytest.Answer[S, C, E]) *entitytest.Answer[S, C, E] = (*entitytest.Answer[S, C, E]).Retries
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
