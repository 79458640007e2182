// Code generated from github.com/gesta-db/gesta/client/conformance as it was released. DO NOT EDIT.

package api

import (
	context "context"
	conformance "github.com/gesta-db/gesta/client/conformance"
	time "time"
)

func _() { var _ func() (*conformance.Server, error) = conformance.New }

func _() { var _ func(name string, text string) (conformance.Script, error) = conformance.Parse }

func _(v *conformance.Script) {
	var _ *string = &v.Name
}

func _() { var _ func() ([]conformance.Script, error) = conformance.Scripts }

func _(v *conformance.Server) {
	var _ *time.Duration = &v.Patience
	_ = *v == *v
	var _ func(*conformance.Server) string = (*conformance.Server).Addr
	var _ func(*conformance.Server) = (*conformance.Server).Close
	var _ func(*conformance.Server, context.Context, conformance.Script) error = (*conformance.Server).Play
}
