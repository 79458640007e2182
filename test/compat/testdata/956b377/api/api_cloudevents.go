// Code generated from github.com/gesta-db/gesta/api/cloudevents as it was released. DO NOT EDIT.

package api

import (
	cloudevents "github.com/gesta-db/gesta/api/cloudevents"
	eventwire "github.com/gesta-db/gesta/api/eventwire"
)

func _() { var _ func(dst []byte, r *eventwire.Recorded) ([]byte, error) = cloudevents.AppendJSON }

var _ *error = &cloudevents.ErrMalformed

func _() { var _ func(r *eventwire.Recorded) ([]byte, error) = cloudevents.MarshalJSON }

func _() { var _ func(line []byte) (key string, e eventwire.Event, err error) = cloudevents.ParseJSON }
