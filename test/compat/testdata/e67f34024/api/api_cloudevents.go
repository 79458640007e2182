// Code generated from github.com/gesta-db/gesta/api/cloudevents as it was released. DO NOT EDIT.

package api

import (
	cloudevents "github.com/gesta-db/gesta/api/cloudevents"
	eventwire "github.com/gesta-db/gesta/api/eventwire"
	iter "iter"
	time "time"
)

func _() { var _ func(dst []byte, r *eventwire.Recorded) ([]byte, error) = cloudevents.AppendJSON }

func _() {
	var _ func(dst []byte, r *eventwire.Recorded) ([]byte, error) = cloudevents.AppendJSONWithCaller
}

func _(v *cloudevents.Attribute) {
	var _ *string = &v.Name
	var _ *string = &v.Value
	_ = *v == *v
}

func _() {
	var _ func(dst []cloudevents.Attribute, r *eventwire.Recorded) ([]cloudevents.Attribute, error) = cloudevents.Attributes
}

func _() {
	var _ func(buf []byte, r *eventwire.Recorded, each func(name string, value []byte)) ([]byte, error) = cloudevents.EachAttribute
}

var _ *error = &cloudevents.ErrMalformed

func _() { var _ func(r *eventwire.Recorded) ([]byte, error) = cloudevents.MarshalJSON }

func _() {
	var _ func(all iter.Seq2[string, string], data []byte) (_ eventwire.Recorded, _ error) = cloudevents.ParseAttributes
}

func _() { var _ func(line []byte) (key string, e eventwire.Event, err error) = cloudevents.ParseJSON }

func _() { var _ func(line []byte) (eventwire.Recorded, error) = cloudevents.ParseRecorded }

func _() { var _ func(text string) (time.Time, error) = cloudevents.ParseTime }
