// Code generated from github.com/gesta-db/gesta/api/position as it was released. DO NOT EDIT.

package api

import (
	position "github.com/gesta-db/gesta/api/position"
)

var _ *error = &position.ErrMalformed

var _ *error = &position.ErrSeveral

var _ *error = &position.ErrVersion

func _(v *position.List) {
	*v = position.List(([]position.Position)(*v))
	var _ func(position.List, []byte) []byte = position.List.Append
	var _ func(position.List, uint32) (position.Position, bool) = position.List.In
	var _ func(position.List) string = position.List.String
}

const _ = position.MaxShards

var _ = map[bool]string{false: `the value of position.MaxShards changed`, position.MaxShards == 255: ``}

func _() { var _ func(token string) (position.Position, error) = position.Parse }

func _() { var _ func(token string) (position.List, error) = position.ParseList }

func _(v *position.Position) {
	var _ *uint32 = &v.Shard
	var _ *uint64 = &v.History
	var _ *uint64 = &v.Offset
	_ = *v == *v
	var _ func(position.Position, []byte) []byte = position.Position.Append
	var _ func(position.Position, []byte, position.List) []byte = position.Position.AppendAmong
	var _ func(position.Position, position.Position) (order int, ok bool) = position.Position.Compare
	var _ func(position.Position) string = position.Position.String
}
