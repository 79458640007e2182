// Code generated from github.com/gesta-db/gesta/api/eventwire as it was released. DO NOT EDIT.

package api

import (
	eventwire "github.com/gesta-db/gesta/api/eventwire"
	time "time"
)

func _() { var _ func(b []byte, e *eventwire.Event) error = eventwire.AliasEvent }

func _() { var _ func(b []byte, r *eventwire.Recorded) error = eventwire.AliasRecorded }

func _() { var _ func(recorded []byte) []byte = eventwire.AppendBegins }

func _() { var _ func(recorded []byte, c eventwire.Caller) []byte = eventwire.AppendCaller }

func _() { var _ func(recorded []byte) []byte = eventwire.AppendEndsCommit }

func _() { var _ func(dst []byte, e *eventwire.Event) []byte = eventwire.AppendEvent }

func _() {
	var _ func(dst []byte, event []byte, offset uint64, revision uint64, topic []byte, key []byte, recorded int64) []byte = eventwire.AppendRecorded
}

func _() { var _ func(recorded []byte, s *eventwire.State) []byte = eventwire.AppendState }

const _ = eventwire.AttributeTypes

var _ = map[bool]string{false: `the value of eventwire.AttributeTypes changed`, eventwire.AttributeTypes == "attribute_types": ``}

func _(v *eventwire.Caller) {
	var _ *string = &v.Subject
	var _ *string = &v.Via
	_ = *v == *v
	var _ func(eventwire.Caller) bool = eventwire.Caller.IsZero
}

func _() { var _ func(s string) string = eventwire.CheckTraceparent }

const _ = eventwire.Cluster

var _ = map[bool]string{false: `the value of eventwire.Cluster changed`, eventwire.Cluster == "gesta-cluster": ``}

func _() { var _ func(b []byte, e *eventwire.Event) error = eventwire.DecodeEvent }

func _() { var _ func(b []byte, r *eventwire.Recorded) error = eventwire.DecodeRecorded }

const _ = eventwire.EndsCommitSize

var _ = map[bool]string{false: `the value of eventwire.EndsCommitSize changed`, eventwire.EndsCommitSize == 2: ``}

var _ *error = &eventwire.ErrMalformed

func _(v *eventwire.Event) {
	var _ *string = &v.ID
	var _ *string = &v.Type
	var _ *uint32 = &v.SchemaVersion
	var _ *string = &v.ContentType
	var _ *[]byte = &v.Data
	var _ *time.Time = &v.Time
	var _ *string = &v.Source
	var _ *map[string]string = &v.Metadata
	var _ *[]string = &v.Tags
}

const _ = eventwire.Failover

var _ = map[bool]string{false: `the value of eventwire.Failover changed`, eventwire.Failover == "gesta-failover": ``}

func _(v *eventwire.Recorded) {
	var _ *eventwire.Event = &v.Event
	var _ *uint64 = &v.Offset
	var _ *uint64 = &v.Revision
	var _ *string = &v.Topic
	var _ *string = &v.Key
	var _ *time.Time = &v.RecordedTime
	var _ *bool = &v.Begins
	var _ *bool = &v.EndsCommit
	var _ **eventwire.State = &v.State
	var _ *eventwire.Caller = &v.Caller
}

func _() { var _ func(c eventwire.Caller) int = eventwire.SizeCaller }

func _() { var _ func(e *eventwire.Event) int = eventwire.SizeEvent }

func _() {
	var _ func(event int, offset uint64, revision uint64, topic int, key int, recorded int64) int = eventwire.SizeRecorded
}

func _(v *eventwire.State) {
	var _ *string = &v.Type
	var _ *uint32 = &v.Version
	var _ *string = &v.ContentType
	var _ *[]byte = &v.Data
}

func _(v *eventwire.Tags) {
	var _ func(*eventwire.Tags) error = (*eventwire.Tags).Err
	var _ func(*eventwire.Tags) bool = (*eventwire.Tags).Next
	var _ func(*eventwire.Tags) []byte = (*eventwire.Tags).Tag
}

const _ = eventwire.Traceparent

var _ = map[bool]string{false: `the value of eventwire.Traceparent changed`, eventwire.Traceparent == "traceparent": ``}

const _ = eventwire.TraceparentSize

var _ = map[bool]string{false: `the value of eventwire.TraceparentSize changed`, eventwire.TraceparentSize == 55: ``}

func _(v *eventwire.View) {
	var _ *[]byte = &v.Event
	var _ *[]byte = &v.ID
	var _ *[]byte = &v.Type
	var _ *[]byte = &v.Topic
	var _ *[]byte = &v.Key
	var _ *uint64 = &v.Offset
	var _ *uint64 = &v.Revision
	var _ *int64 = &v.Recorded
	var _ *bool = &v.Begins
	var _ *bool = &v.EndsCommit
	var _ *[]byte = &v.EncodedCaller
	var _ *func(*eventwire.View) []byte = &v.JSON
	var _ func(*eventwire.View) eventwire.Caller = (*eventwire.View).Caller
}

func _() { var _ func(b []byte) (id []byte, typ []byte, err error) = eventwire.ViewEvent }

func _() {
	var _ func(b []byte) (version uint32, contentType []byte, data []byte) = eventwire.ViewPayload
}

func _() { var _ func(b []byte, v *eventwire.View) error = eventwire.ViewRecorded }

func _() { var _ func(b []byte) uint32 = eventwire.ViewVersion }

func _() { var _ func(event []byte) eventwire.Tags = eventwire.WalkTags }
